package tidy

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path"
	"slices"
	"strings"
)

// Module is the module path of this repository.
const Module = "github.com/solovip/solovip"

// Tree is the part of the repository that is checked.
type Tree struct {
	Go   []*Source
	Text []*File // all other text files: documents, units, scripts
	fset *token.FileSet
}

// File is a file in the tree.
type File struct {
	Path string // relative to the root, with slashes
	Text string
}

// Source is a parsed Go file.
type Source struct {
	File
	Dir  string // the folder of its package; "." for the root
	Test bool
	AST  *ast.File
}

// Finding is a place that breaks a rule.
type Finding struct {
	Path string
	Line int // 0: the whole file or folder
	Text string
}

// String returns the finding as file:line: text.
func (f Finding) String() string {
	if f.Line == 0 {
		return f.Path + ": " + f.Text
	}
	return fmt.Sprintf("%s:%d: %s", f.Path, f.Line, f.Text)
}

// Load reads a tree. It skips folders that are not part of the project's source: hidden ones except .ci and
// .github, build output, and test data.
func Load(root fs.FS) (*Tree, error) {
	t := &Tree{fset: token.NewFileSet()}
	err := fs.WalkDir(root, ".", func(p string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() {
			if leftOut(p) {
				return fs.SkipDir
			}
			return nil
		}
		return t.add(root, p)
	})
	if err != nil {
		return nil, fmt.Errorf("read tree: %w", err)
	}
	return t, nil
}

func leftOut(dir string) bool {
	name := path.Base(dir)
	if dir == "." || name == ".ci" || name == ".github" {
		return false
	}
	return strings.HasPrefix(name, ".") || slices.Contains([]string{"bin", "dist", "testdata"}, name)
}

func (t *Tree) add(root fs.FS, p string) error {
	isGo := path.Ext(p) == ".go"
	if !isGo && !isText(p) {
		return nil
	}
	b, err := fs.ReadFile(root, p)
	if err != nil {
		return err
	}
	file := File{Path: p, Text: string(b)}
	if !isGo {
		t.Text = append(t.Text, &file)
		return nil
	}
	parsed, err := parser.ParseFile(t.fset, p, b, parser.ParseComments|parser.SkipObjectResolution)
	if err != nil {
		return err
	}
	t.Go = append(t.Go, &Source{File: file, Dir: path.Dir(p), Test: strings.HasSuffix(p, "_test.go"), AST: parsed})
	return nil
}

// isText reports whether a file other than Go source is checked.
func isText(p string) bool {
	switch path.Ext(p) {
	case ".md", ".sh", ".service", ".conf", ".yml", ".yaml":
		return true
	}
	return slices.Contains([]string{"Makefile", "run"}, path.Base(p))
}

func (t *Tree) line(pos token.Pos) int { return t.fset.Position(pos).Line }

// files returns all files, including Go files, as text.
func (t *Tree) files() []*File {
	all := slices.Clone(t.Text)
	for _, s := range t.Go {
		all = append(all, &s.File)
	}
	return all
}

// Check is one rule.
type Check struct {
	Name string
	Run  func(*Tree) []Finding
}

// Checks returns all rules.
func Checks() []Check {
	return []Check{
		{"imports point downwards", importsPointDownwards},
		{"pure packages stay pure", pureStaysPure},
		{"node words nothing", nodeWordsNothing},
		{"messages use the manual's terms", messagesUseManualTerms},
		{"Go files are ASCII", goIsASCII},
		{"nothing is left for later", nothingLeftForLater},
		{"no path of a developer's machine", noDeveloperPaths},
		{"links lead somewhere", linksLeadSomewhere},
		{"tests that documents name are there", namedTestsAreThere},
		{"what is shipped is there", shippedIsThere},
	}
}
