package main

import (
	"context"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
)

// runnable matches the names of the functions that `go test -run` selects from.
var runnable = regexp.MustCompile(`^(Test|Fuzz|Example)`)

// module is what the source says about the packages, by their folders.
type module struct {
	tests      []test
	concurrent map[string]bool // the package starts goroutines, or takes locks, outside its tests
}

// readModule reads the source of the module in root, because `go test -list` would have to link every package first.
func readModule(ctx context.Context, root string) (module, error) {
	root, err := filepath.Abs(root)
	if err != nil {
		return module{}, err
	}
	const each = `{{$.Dir}}/{{.}}{{"\n"}}{{end}}`
	const format = "{{range .GoFiles}}" + each + "{{range .TestGoFiles}}" + each + "{{range .XTestGoFiles}}" + each
	list := exec.CommandContext(ctx, "go", "list", "-find", "-f", format, "./...") // -find follows no imports, so it downloads nothing
	list.Dir, list.Stderr = root, os.Stderr
	files, err := list.Output()
	if err != nil {
		return module{}, fmt.Errorf("list the packages: %w", err)
	}
	m := module{concurrent: map[string]bool{}}
	for file := range strings.Lines(string(files)) {
		file = strings.TrimSuffix(file, "\n")
		source, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.SkipObjectResolution)
		if err != nil {
			return module{}, err
		}
		pkg, err := filepath.Rel(root, filepath.Dir(file))
		if err != nil {
			return module{}, err
		}
		if strings.HasSuffix(file, "_test.go") {
			for _, name := range testsIn(source) {
				m.tests = append(m.tests, test{pkg: pkg, name: name})
			}
		} else if isConcurrent(source) {
			m.concurrent[pkg] = true
		}
	}
	return m, nil
}

func testsIn(source *ast.File) (names []string) {
	for _, decl := range source.Decls {
		if name, isTest := testName(decl); isTest {
			names = append(names, name)
		}
	}
	return names
}

// testName returns the name of the test that a declaration is, if it is one.
func testName(decl ast.Decl) (name string, isTest bool) {
	f, isFunc := decl.(*ast.FuncDecl)
	if !isFunc || f.Recv != nil {
		return "", false
	}
	return f.Name.Name, runnable.MatchString(f.Name.Name) && f.Name.Name != "TestMain"
}

// isConcurrent reports whether a file has a go statement, or calls a method Go, AfterFunc or Lock.
func isConcurrent(source *ast.File) bool {
	for node := range ast.Preorder(source) {
		switch node := node.(type) {
		case *ast.GoStmt:
			return true
		case *ast.CallExpr:
			if f, ok := node.Fun.(*ast.SelectorExpr); ok && (f.Sel.Name == "Go" || f.Sel.Name == "AfterFunc" || f.Sel.Name == "Lock") {
				return true
			}
		}
	}
	return false
}
