package reading

import (
	"math"
	"slices"

	"github.com/solovip/solovip/config/syntax"
)

// TrackFile is a track_file: the number in a file changes a weight or priority.
type TrackFile struct {
	Name      string
	Path      string
	Weight    int // a factor for the number; default 1
	Reverse   bool
	Init      *int       // init_file: the value to write if the file does not exist; nil: write none
	Overwrite bool       // init_file ... overwrite: write it at every start
	Pos       syntax.Pos `json:"-"`
}

// TrackFiles reads all track_file blocks, which were formerly called vrrp_track_file.
func (r *Reader) TrackFiles(nodes []*syntax.Node) []TrackFile {
	var all []TrackFile
	for _, keyword := range []string{"track_file", "vrrp_track_file"} {
		r.Each(nodes, keyword, func(block *syntax.Node) {
			name := block.Args()[0]
			if slices.ContainsFunc(all, func(f TrackFile) bool { return f.Name == name.Text }) {
				r.Advise(name, "rename one of the two, or remove it", "track_file %s is defined twice: the first one is used", quote(name.Text))
				return
			}
			if f := r.trackFile(block, name); f.Path != "" {
				all = append(all, f)
			}
		})
	}
	return all
}

// trackFile reads a track_file block. Without a path, it has no effect.
func (r *Reader) trackFile(block *syntax.Node, name syntax.Word) TrackFile {
	f := TrackFile{Name: name.Text, Weight: 1, Pos: name.Pos}
	for _, n := range r.Good(block) {
		switch n.Keyword() {
		case "file":
			f.Path = n.Args()[0].Text
		case "weight":
			r.Weight(n, math.MaxInt32, &f.Weight, &f.Reverse)
		case "init_file":
			r.initFile(n, &f)
		}
	}
	if f.Path == "" {
		r.Warn(name, `add this line to the block: file "/path/to/file"`,
			"track_file %s does not specify a file: keepalived ignores the block", quote(name.Text))
	}
	return f
}

// initFile reads init_file [VALUE] [overwrite].
func (r *Reader) initFile(n *syntax.Node, f *TrackFile) {
	zero := 0
	f.Init = &zero
	for _, w := range n.Args() {
		if w.Text == "overwrite" {
			f.Overwrite = true
		} else if v, ok := r.Number(syntax.Warning, "init_file", w, math.MinInt32, math.MaxInt32, "0 is used"); ok {
			f.Init = &v
		}
	}
}
