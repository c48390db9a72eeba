package tidy

import (
	"fmt"
	"go/ast"
	"go/token"
	"iter"
	"path"
	"slices"
	"strings"
	"unicode/utf8"
)

// The limits. Whatever exceeds one should be split.
const (
	functionLines = 70 // without comments and empty lines
	typeMethods   = 40
	typeFields    = 20
)

// large begins the line in a type's comment that explains why the type exceeds the limits.
const large = "Large: "

func onePackageComment(t *Tree) []Finding {
	var found []Finding
	for _, dir := range t.Dirs() {
		has, sources := false, false
		for _, s := range t.Go {
			if s.Dir != dir || s.Test {
				continue
			}
			sources = true
			if s.AST.Doc == nil {
				continue
			}
			name := path.Base(s.Path)
			start := "Package " + s.AST.Name.Name + " "
			if s.AST.Name.Name == "main" {
				start = "Command " + path.Base(dir) + " "
			}
			switch {
			case name != "doc.go":
				found = append(found, Finding{Path: s.Path, Line: t.line(s.AST.Doc.Pos()), Text: "a package comment stands outside doc.go: move it there, or put an empty line after it"})
			case !strings.HasPrefix(s.AST.Doc.Text(), start):
				found = append(found, Finding{Path: s.Path, Line: t.line(s.AST.Doc.Pos()), Text: fmt.Sprintf("the package comment does not begin with %q: begin it so, and say what the package is for", start)})
			}
			has = has || name == "doc.go"
		}
		if sources && !has {
			found = append(found, Finding{Path: dir, Text: "no doc.go with a package comment: write one that says what the package is for, what it refuses to do and where to start reading"})
		}
	}
	return found
}

func exportedAreDocumented(t *Tree) []Finding {
	var found []Finding
	for _, s := range t.Go {
		if s.Test {
			continue
		}
		for _, decl := range s.AST.Decls {
			for _, id := range undocumented(decl) {
				found = append(found, Finding{Path: s.Path, Line: t.line(id.Pos()), Text: id.Name + " is exported and has no comment: say in a sentence what it is, with units and errors"})
			}
		}
	}
	return found
}

// undocumented returns the exported names in a declaration that have no comment. A group of constants or variables
// needs only one comment.
func undocumented(decl ast.Decl) []*ast.Ident {
	switch d := decl.(type) {
	case *ast.FuncDecl:
		if d.Doc == nil && d.Name.IsExported() && (d.Recv == nil || receiver(d).IsExported()) {
			return []*ast.Ident{d.Name}
		}
	case *ast.GenDecl:
		if d.Doc != nil && (d.Tok != token.TYPE || len(d.Specs) == 1) {
			return nil
		}
		var names []*ast.Ident
		for _, spec := range d.Specs {
			switch spec := spec.(type) {
			case *ast.TypeSpec:
				if spec.Doc == nil && spec.Comment == nil && spec.Name.IsExported() {
					names = append(names, spec.Name)
				}
			case *ast.ValueSpec:
				for _, id := range spec.Names {
					if spec.Doc == nil && spec.Comment == nil && id.IsExported() {
						names = append(names, id)
					}
				}
			}
		}
		return names
	}
	return nil
}

// receiver returns the name of the type that the method belongs to.
func receiver(d *ast.FuncDecl) *ast.Ident {
	typ := d.Recv.List[0].Type
	for {
		switch x := typ.(type) {
		case *ast.StarExpr:
			typ = x.X
		case *ast.IndexExpr:
			typ = x.X
		case *ast.IndexListExpr:
			typ = x.X
		case *ast.Ident:
			return x
		default:
			panic(fmt.Sprintf("tidy: %s has a receiver of %T", d.Name.Name, typ))
		}
	}
}

// typesStaySmall finds types that are too large, unless their comment gives the reason.
func typesStaySmall(t *Tree) []Finding {
	methods := map[string]int{} // by folder and type
	for _, s := range t.Go {
		for _, decl := range s.AST.Decls {
			if d, ok := decl.(*ast.FuncDecl); ok && d.Recv != nil && !s.Test {
				methods[path.Join(s.Dir, receiver(d).Name)]++
			}
		}
	}
	var found []Finding
	for _, s := range t.Go {
		if s.Test {
			continue
		}
		for spec, doc := range s.types() {
			n, m := fields(spec), methods[path.Join(s.Dir, spec.Name.Name)]
			if (n > typeFields || m > typeMethods) && !strings.Contains("\n"+doc, "\n"+large) {
				found = append(found, Finding{Path: s.Path, Line: t.line(spec.Pos()), Text: fmt.Sprintf("%s has %d fields and %d methods, the budget is %d and %d: "+
					"part it where it does two things, or say in its comment, in a line that begins with %q, why it is one", spec.Name.Name, n, m, typeFields, typeMethods, large)})
			}
		}
	}
	return found
}

// types iterates over the types that a file declares, with their comments.
func (s *Source) types() iter.Seq2[*ast.TypeSpec, string] {
	return func(yield func(*ast.TypeSpec, string) bool) {
		for _, decl := range s.AST.Decls {
			d, ok := decl.(*ast.GenDecl)
			if !ok {
				continue
			}
			for _, spec := range d.Specs {
				if spec, ok := spec.(*ast.TypeSpec); ok && !yield(spec, d.Doc.Text()+spec.Doc.Text()) {
					return
				}
			}
		}
	}
}

// fields returns the number of a type's fields; 0 if the type is no struct.
func fields(spec *ast.TypeSpec) int {
	st, ok := spec.Type.(*ast.StructType)
	if !ok {
		return 0
	}
	n := 0
	for _, f := range st.Fields.List {
		n += max(1, len(f.Names))
	}
	return n
}

func functionsStaySmall(t *Tree) []Finding {
	var found []Finding
	for _, s := range t.Go {
		if s.Test {
			continue
		}
		lines := strings.Split(s.Text, "\n")
		for _, decl := range s.AST.Decls {
			d, ok := decl.(*ast.FuncDecl)
			if !ok || d.Body == nil {
				continue
			}
			n := 0
			from, to := t.line(d.Body.Lbrace), t.line(d.Body.Rbrace)-1
			for _, line := range lines[from:max(from, to)] {
				if line = strings.TrimSpace(line); line != "" && !strings.HasPrefix(line, "//") {
					n++
				}
			}
			if n > functionLines {
				found = append(found, Finding{Path: s.Path, Line: t.line(d.Pos()), Text: fmt.Sprintf("%s has %d lines, the budget is %d: name its parts", d.Name.Name, n, functionLines)})
			}
		}
	}
	return found
}

func goIsASCII(t *Tree) []Finding {
	var found []Finding
	for _, s := range t.Go {
		for i, line := range strings.Split(s.Text, "\n") {
			if at := strings.IndexFunc(line, func(r rune) bool { return r >= utf8.RuneSelf || r < ' ' && r != '\t' }); at >= 0 {
				r, _ := utf8.DecodeRuneInString(line[at:])
				found = append(found, Finding{Path: s.Path, Line: i + 1, Text: fmt.Sprintf("%U is not plain ASCII: write it as an escape, or in other words", r)})
			}
		}
	}
	return found
}

// testsDoNotSleep finds sleeps in tests: they slow a test down when it passes, and break it when the machine is
// busy. Test data and the lab's own waits are not checked.
func testsDoNotSleep(t *Tree) []Finding {
	var found []Finding
	for _, s := range t.Go {
		if !s.Test {
			continue
		}
		ast.Inspect(s.AST, func(n ast.Node) bool {
			sel, ok := n.(*ast.SelectorExpr)
			if !ok || sel.Sel.Name != "Sleep" {
				return true
			}
			if id, ok := sel.X.(*ast.Ident); ok && id.Name == "time" && !slices.Contains(maySleep, s.Path) {
				found = append(found, Finding{Path: s.Path, Line: t.line(n.Pos()), Text: "a test sleeps: wait for the event itself, with a deadline"})
			}
			return true
		})
	}
	return found
}

// maySleep has the tests that may sleep, because they test time itself.
var maySleep = []string{"fencing/guard/output_test.go"} //nolint:gochecknoglobals // a table
