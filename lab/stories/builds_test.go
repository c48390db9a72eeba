package stories_test

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/solovip/solovip/internal/testing/load"
)

// The runner ends these tests before the first story, which then finds its programs built.

func TestProgramBuilds(t *testing.T) {
	t.Parallel()
	load.Take(t, load.Build)
	underTest(t)
}

func TestLastReleaseBuilds(t *testing.T) {
	t.Parallel()
	load.Take(t, load.Build)
	packageOf(t, newestRelease(t))
	tooOldProgram(t)
}

func TestDownloadsBuild(t *testing.T) {
	t.Parallel()
	load.Take(t, load.Build)
	downloads(t)
}

// packageOf returns the .deb of a release.
func packageOf(t *testing.T, p program) []byte {
	t.Helper()
	return []byte(textOf(t, filepath.Join(packagesOf(t, p), "solovip_1.0.0_amd64.deb")))
}

// packagesOf builds the packages of a release by that release's own Makefile, with the version 1.0.0, and returns their directory.
func packagesOf(t *testing.T, p program) string {
	t.Helper()
	source, err := p.release.Source(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	const script = `cp -r "$1/." "$0" && MAKEFLAGS= make -C "$0" package ARCHES=amd64 PACKAGE_VERSION=1.0.0 SOURCE_DATE_EPOCH=1`
	return filepath.Join(builtBy(t, "release-"+p.release.Number, script, source), "dist")
}

// builtBy returns a directory that a script has filled, once for all tests. The script gets it as $0.
func builtBy(t *testing.T, name, script string, args ...string) string {
	t.Helper()
	dir, err := load.Built(name, func(dir string) error {
		out, err := exec.CommandContext(t.Context(), "sh", append([]string{"-c", script, dir}, args...)...).CombinedOutput()
		if err != nil {
			return fmt.Errorf("build %s: %w: %s", name, err, out)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return dir
}
