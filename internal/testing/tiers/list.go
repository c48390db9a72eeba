package main

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
)

// list prints the tests of the target that args names: a line for each package, with its folder first.
func list(ctx context.Context, table string, args []string, out io.Writer) error {
	want, err := parseTarget(args)
	if err != nil {
		return err
	}
	jobs, err := planHere(ctx, table, want)
	if err != nil {
		return err
	}
	tests := map[string][]string{}
	for _, j := range jobs {
		tests[j.pkg] = append(tests[j.pkg], j.tests...)
	}
	for _, pkg := range slices.Sorted(maps.Keys(tests)) {
		fmt.Fprintln(out, pkg, strings.Join(tests[pkg], " "))
	}
	return nil
}
