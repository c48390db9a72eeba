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

// findTests returns the names of all tests of the module in root, by the folder of their package. It reads the source,
// because `go test -list` would have to link every package first.
func findTests(ctx context.Context, root string) (map[string][]string, error) {
	root, err := filepath.Abs(root)
	if err != nil {
		return nil, err
	}
	const format = `{{range .TestGoFiles}}{{$.Dir}}/{{.}}{{"\n"}}{{end}}{{range .XTestGoFiles}}{{$.Dir}}/{{.}}{{"\n"}}{{end}}`
	list := exec.CommandContext(ctx, "go", "list", "-f", format, "./...")
	list.Dir, list.Stderr = root, os.Stderr
	files, err := list.Output()
	if err != nil {
		return nil, fmt.Errorf("list the packages: %w", err)
	}
	tests := map[string][]string{}
	for file := range strings.Lines(string(files)) {
		file = strings.TrimSuffix(file, "\n")
		source, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		pkg, err := filepath.Rel(root, filepath.Dir(file))
		if err != nil {
			return nil, err
		}
		for _, decl := range source.Decls {
			if f, ok := decl.(*ast.FuncDecl); ok && f.Recv == nil && runnable.MatchString(f.Name.Name) && f.Name.Name != "TestMain" {
				tests[pkg] = append(tests[pkg], f.Name.Name)
			}
		}
	}
	return tests, nil
}
