package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/solovip/solovip/internal/testing/tidy"
)

// goPackage is what `go list` says of a package.
type goPackage struct {
	Name       string
	ImportPath string
	Dir        string // relative to the present directory
	GoFiles    []string
	Deps       []string
}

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

// usualFolders returns where tests are looked for: in the packages themselves, the pure ones, and those that drive these without a host.
func usualFolders(packages []goPackage) []string {
	folders := append(tidy.Pure(), "config/...", "daemon/executor/...", "lab/sim", "lvs/settings", "daemon/settings", "daemon/report/dump",
		"daemon/state/history")
	for _, p := range packages {
		folders = append(folders, p.Dir)
	}
	return folders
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

// buildTests builds those tests of the folders that contain one of the packages. The binaries lie beside the overlay.
func buildTests(ctx context.Context, folders []string, packages []goPackage, overlay string) ([]*test, error) {
	if len(folders) == 0 {
		folders = usualFolders(packages)
	}
	args := []string{"-test"}
	for _, folder := range folders {
		args = append(args, "./"+filepath.Clean(folder))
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
		list := exec.CommandContext(ctx, binary, "-test.list=^(Test|Fuzz|Example)")
		list.Dir = p.Dir
		names, err := list.Output()
		if err != nil {
			return nil, fmt.Errorf("list the tests of %s: %w", p.Dir, err)
		}
		for name := range strings.FieldsSeq(string(names)) {
			tests = append(tests, &test{folder: p.Dir, name: name, binary: binary})
		}
	}
	return tests, nil
}
