package main

import (
	"context"
	"fmt"
	"maps"
	"os"
	"slices"
)

func main() {
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "usage: packed COMMIT")
		os.Exit(2)
	}
	found, err := since(context.Background(), os.Args[1])
	if err != nil {
		fmt.Fprintln(os.Stderr, "packed:", err)
		os.Exit(2)
	}
	for _, f := range found {
		fmt.Printf("%s:%d: %s\n", f.file, f.line, f.rule)
	}
	if len(found) > 0 {
		os.Exit(1)
	}
}

// since checks the lines below the working directory that the commit lacks.
func since(ctx context.Context, commit string) ([]finding, error) {
	files, err := newLines(ctx, commit)
	if err != nil {
		return nil, err
	}
	var all []finding
	for _, file := range slices.Sorted(maps.Keys(files)) {
		source, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}
		found, err := check(file, string(source), files[file])
		if err != nil {
			return nil, err
		}
		all = append(all, found...)
	}
	return all, nil
}
