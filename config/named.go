package config

import (
	"cmp"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/solovip/solovip/config/syntax"
	"github.com/solovip/solovip/internal/host/own"
)

// Keepalived says how a program that runs under the name keepalived reads its file. Includes skip what keepalived skips.
type Keepalived struct {
	// Own is a directory whose files *.conf add solovip's own blocks: whoever writes the file knows nothing of those. Empty: none.
	Own       string
	Replaces  string // a file that the given one is going to replace: the files in Own do not include it. Empty: none
	Namespace string // replaces net_namespace; empty: it does not
	AllFiles  bool   // an included file that is missing is an error
	NoVRRP    bool   // leave out the instances
	NoBFD     bool   // leave out the BFD sessions
}

// complete removes from a parsed file what the command line leaves out, and adds the blocks of k.Own. A nil k changes nothing.
func (k *Keepalived) complete(tree *syntax.Tree, report *Report, how syntax.Options) {
	if k == nil {
		return
	}
	tree.Nodes = slices.DeleteFunc(tree.Nodes, func(n *syntax.Node) bool {
		word := n.Keyword()
		return k.NoVRRP && (word == "vrrp_instance" || word == "vrrp_sync_group" || word == "vrrp_script") || k.NoBFD && word == "bfd_instance"
	})
	if k.Own == "" || k.NoVRRP {
		return
	}
	files := cmp.Or[fs.FS](how.FS, os.DirFS("/"))
	entries, err := fs.ReadDir(files, strings.TrimPrefix(k.Own, "/"))
	if err != nil && !os.IsNotExist(err) {
		report.Add(Finding{
			Text:   "the configuration files in " + k.Own + " cannot be read: " + err.Error(),
			Remedy: "run this command as root",
		})
	}
	for _, e := range entries {
		if name := e.Name(); path.Ext(name) == ".conf" && name[0] != '.' {
			how.FS, how.Skips = partialFS{files, absolute(append([]string{k.Replaces}, report.Files()...), how.Dir)}, false // each file counts once
			addOwn(tree, report, path.Join(k.Own, name), how)
		}
	}
}

// absolute returns the absolute names of files. dir is as in Options.
func absolute(files []string, dir string) (all []string) {
	for _, name := range files {
		if name == "" {
			continue
		}
		if !filepath.IsAbs(name) {
			name, _ = filepath.Abs(filepath.Join(dir, name)) // the file was read, so there is a working directory
		}
		all = append(all, filepath.Clean(name))
	}
	return all
}

// addOwn adds solovip's own blocks of a file to the tree.
func addOwn(tree *syntax.Tree, report *Report, file string, how syntax.Options) {
	more, found := syntax.Parse(file, how)
	report.Join(found)
	tree.Unfinished, tree.Missing = cmp.Or(tree.Unfinished, more.Unfinished), cmp.Or(tree.Missing, more.Missing)
	for _, n := range more.Nodes {
		if !theirs(n) && n.Keyword() != "global_defs" { // a misspelled cluster block must not be lost
			tree.Nodes = append(tree.Nodes, n)
			continue
		}
		report.Add(Finding{ // without its place, or its line would be shown with any password in it
			Severity: Warning, Remedy: "move keepalived's blocks from that file into keepalived.conf, or remove them",
			Text: "when solovip runs under the name keepalived, " +
				"it reads only solovip's own blocks from this file, and ignores keepalived's blocks in it: " + n.Pos().File,
		})
	}
}

// finish applies what the command line overrides. A nil k changes nothing.
func (k *Keepalived) finish(cfg *Config) {
	if k == nil {
		return
	}
	cfg.Process.Network = k.network(cfg.Process.Network)
	cfg.Process.Permanent = cfg.Process.Permanent || cfg.Cluster == nil
}

// network returns the namespace of the daemon, given that of its file.
func (k *Keepalived) network(file own.Network) own.Network {
	if k == nil || k.Namespace == "" {
		return file
	}
	return own.Network{Name: k.Namespace}
}
