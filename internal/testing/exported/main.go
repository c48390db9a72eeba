package main

import (
	"context"
	"fmt"
	"go/importer"
	"go/token"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
)

func main() {
	all, err := list(context.Background())
	if err != nil {
		fmt.Fprintln(os.Stderr, "exported:", err)
		os.Exit(1)
	}
	fmt.Println(strings.Join(all, "\n"))
}

// list compiles the packages below the working directory, and returns the sorted names of the public ones.
func list(ctx context.Context) ([]string, error) {
	const format = `{{if and .GoFiles (ne .Name "main")}}{{.Module.Path}} {{.ImportPath}} {{.Export}}{{end}}`
	cmd := exec.CommandContext(ctx, "go", "list", "-export", "-f", format, "./...")
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("compile the packages: %w", err)
	}
	var all []string
	for line := range strings.Lines(string(out)) {
		module, rest, _ := strings.Cut(strings.TrimSpace(line), " ")
		path, compiled, _ := strings.Cut(rest, " ")
		if isInternal(path) {
			continue
		}
		open := func(string) (io.ReadCloser, error) { return os.Open(compiled) }
		pkg, err := importer.ForCompiler(token.NewFileSet(), "gc", open).Import(path)
		if err != nil {
			return nil, fmt.Errorf("read the package %s: %w", path, err)
		}
		all = append(all, names("."+strings.TrimPrefix(path, module), pkg)...)
	}
	slices.Sort(all)
	return slices.Compact(all), nil
}
