package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// goPackage is what `go list` says of a package.
type goPackage struct {
	Name       string
	ImportPath string
	Dir        string // relative to the present directory
	GoFiles    []string
	Deps       []string
}

// plan has the names of tests, by the folder of their package.
type plan map[string][]string

func goTool(ctx context.Context, args ...string) ([]byte, error) {
	var said bytes.Buffer
	cmd := exec.CommandContext(ctx, "go", args...)
	cmd.Stderr = &said
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("go %s: %w\n%s", strings.Join(args, " "), err, &said)
	}
	return out, nil
}

func listPackages(ctx context.Context, args ...string) ([]goPackage, error) {
	root, err := os.Getwd()
	if err != nil {
		return nil, err
	}
	out, err := goTool(ctx, append([]string{"list", "-json=Name,ImportPath,Dir,GoFiles,Deps"}, args...)...)
	if err != nil {
		return nil, err
	}
	var all []goPackage
	for decoder := json.NewDecoder(bytes.NewReader(out)); decoder.More(); {
		var p goPackage
		if err := decoder.Decode(&p); err != nil {
			return nil, err
		}
		p.Dir, err = filepath.Rel(root, p.Dir)
		if err != nil {
			return nil, err
		}
		all = append(all, p)
	}
	return all, nil
}

// quickPlan returns the tests of `make quick` in some folders; none: in all.
func quickPlan(ctx context.Context, folders []string) (plan, error) {
	out, err := goTool(ctx, "run", "./internal/testing/tiers", "list", "quick")
	if err != nil {
		return nil, err
	}
	all := plan{}
	for line := range strings.Lines(string(out)) {
		folder, names, _ := strings.Cut(line, " ")
		all[folder] = strings.Fields(names)
	}
	if len(folders) == 0 {
		return all, nil
	}
	chosen := plan{}
	for _, folder := range folders {
		folder = filepath.Clean(folder)
		if all[folder] == nil {
			return nil, fmt.Errorf("-tests: %s has no quick tests: see internal/testing/tiers/tiers.txt", folder)
		}
		chosen[folder] = all[folder]
	}
	return chosen, nil
}

// links reports whether p is a test binary that contains one of the packages.
func (p goPackage) links(packages []goPackage) bool {
	if !strings.HasSuffix(p.ImportPath, ".test") {
		return false
	}
	return slices.ContainsFunc(p.Deps, func(dependency string) bool {
		path, _, _ := strings.Cut(dependency, " ") // a package that is compiled anew for the test has the test's name behind it
		return slices.ContainsFunc(packages, func(o goPackage) bool { return o.ImportPath == path })
	})
}

// buildTests builds those of the planned tests that contain one of the packages. The binaries lie beside the overlay.
func buildTests(ctx context.Context, planned plan, packages []goPackage, overlay string) ([]*test, error) {
	args := []string{"-test"}
	for _, folder := range slices.Sorted(maps.Keys(planned)) {
		args = append(args, "./"+folder)
	}
	listed, err := listPackages(ctx, args...)
	if err != nil {
		return nil, err
	}
	var tests []*test
	for i, p := range listed {
		if !p.links(packages) {
			continue
		}
		binary := filepath.Join(filepath.Dir(overlay), fmt.Sprintf("%d.test", i))
		if _, err := goTool(ctx, "test", "-c", "-vet=off", "-overlay", overlay, "-o", binary, "./"+p.Dir); err != nil {
			return nil, err
		}
		for _, name := range planned[p.Dir] {
			tests = append(tests, &test{folder: p.Dir, name: name, binary: binary})
		}
	}
	return tests, nil
}
