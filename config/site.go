package config

import (
	"cmp"
	"io"
	"io/fs"
	"os"
	"slices"
	"strings"

	"github.com/solovip/solovip/config/syntax"
)

// Site is the configuration of a witness: the clusters that it serves.
type Site struct {
	*Config             // the rest of the configuration
	Clusters []*Cluster // the clusters without errors, in the order of the file
	// LeftOut are the errors that affect only one cluster block, or only the cluster blocks in one file.
	LeftOut []Finding
	// Sound is false if there are other errors.
	Sound bool
}

// LoadSite reads the configuration of a witness. It may have several cluster blocks. A mistake in one of them
// does not affect the others.
func LoadSite(path string, opt Options) (*Site, *Report) {
	s, report := loadSite(path, opt)
	if s.Sound || len(s.LeftOut) == 0 {
		return s, report
	}
	// A block without its } also contains everything after it. Without the files that have
	// errors, the rest may be valid.
	if opt.FS == nil {
		opt.FS = os.DirFS("/")
	}
	without := partialFS{FS: opt.FS}
	for _, f := range s.LeftOut {
		without.files = append(without.files, "/"+strings.TrimPrefix(f.Pos.File, "/"))
	}
	opt.FS = without
	if rest, _ := loadSite(path, opt); rest.Sound {
		rest.LeftOut = append(s.LeftOut, rest.LeftOut...)
		return rest, report
	}
	return s, report
}

// partialFS is a file system in which some files are empty.
type partialFS struct {
	fs.FS
	files []string
}

// Open implements fs.FS.
func (l partialFS) Open(name string) (fs.File, error) {
	f, err := l.FS.Open(name)
	if err == nil && slices.ContainsFunc(l.files, func(file string) bool { return strings.HasSuffix("/"+name, file) }) {
		return emptied{f}, nil
	}
	return f, err
}

// ReadDir implements fs.ReadDirFS, even if the embedded file system does not.
func (l partialFS) ReadDir(name string) ([]fs.DirEntry, error) { return fs.ReadDir(l.FS, name) }

// Stat implements fs.StatFS, even if the embedded file system does not.
func (l partialFS) Stat(name string) (fs.FileInfo, error) { return fs.Stat(l.FS, name) }

type emptied struct{ fs.File }

// Read implements fs.File.
func (emptied) Read([]byte) (int, error) { return 0, io.EOF }

func loadSite(path string, opt Options) (*Site, *Report) {
	l, tree := loadTree(path, opt)
	s := &Site{Config: l.cfg, Sound: true}
	unread := len(tree.Nodes) == 0 && l.Report.HasErrors() // a file beyond a limit has cost all clusters
	if unread {
		s.Sound = false
	}
	shared := map[string]bool{path: true} // files that affect every cluster
	for _, n := range tree.Nodes {
		if n.Keyword() == "witness" {
			shared[n.Pos().File] = true
		}
	}
	bad := map[syntax.Pos]bool{}
	clusters := slices.DeleteFunc(slices.Clone(tree.Nodes), func(n *syntax.Node) bool { return n.Keyword() != "cluster" })
	for _, f := range l.Report.Findings {
		if f.Severity != Error {
			continue
		}
		found := false
		for _, n := range clusters {
			if within(f, n) {
				found, bad[n.Pos()] = true, true
			}
		}
		if !found && (shared[f.Pos.File] || f.Pos.IsZero()) {
			s.Sound = false
			continue
		}
		s.LeftOut = append(s.LeftOut, f)
		for _, c := range l.clusters {
			if !found && c.block.File == f.Pos.File {
				bad[c.block] = true
			}
		}
	}
	for _, c := range l.clusters {
		if !bad[c.block] {
			s.Clusters = append(s.Clusters, c)
		}
	}
	return s, l.Report
}

// within reports whether a finding is about something inside a block.
func within(f Finding, b *syntax.Node) bool {
	if !f.Of.IsZero() {
		return f.Of == b.Pos()
	}
	from, to := b.Pos(), b.Close
	if to.IsZero() {
		to = b.Open // the block has no end
	}
	return f.Pos.File == from.File && before(from, f.Pos) && before(f.Pos, to)
}

// before reports whether position a is before b or equal to it, in the same file.
func before(a, b syntax.Pos) bool {
	return cmp.Or(cmp.Compare(a.Line, b.Line), cmp.Compare(a.Col, b.Col)) <= 0
}
