package main

import (
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/testing/release"
)

func TestVersionFlagPrintsWhatTheCommandPrints(t *testing.T) {
	var printed [2]strings.Builder
	for i, word := range []string{"version", "--version"} {
		if code := run(t.Context(), []string{"solovip", word}, &printed[i], &printed[i]); code != 0 {
			t.Errorf("%s exits with %d", word, code)
		}
	}
	if command, flag := printed[0].String(), printed[1].String(); command != flag || !strings.HasPrefix(flag, "solovip "+version+" (") {
		t.Errorf("the command prints %q, and the flag %q", command, flag)
	}
}

// A build that has the number of a recorded release claims to be that release, and its package does not replace it.
func TestVersionIsAboveEachRelease(t *testing.T) {
	newest, err := release.Newest()
	if err != nil {
		t.Fatal(err)
	}
	m := regexp.MustCompile(`^(\d+\.\d+\.\d+)(~dev)?$`).FindStringSubmatch(version)
	if m == nil || release.Compare(m[1], newest.Number) <= 0 {
		t.Errorf("the version is %q: want a number above %s, with ~dev unless this commit is that release", version, newest.Number)
	}
}

func TestPackagesHaveTheVersionOfTheProgram(t *testing.T) {
	steps, err := exec.CommandContext(t.Context(), "env", "MAKEFLAGS=", "make", "-n", "-C", "../..", "host-package").CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, steps)
	}
	uses := regexp.MustCompile(`(?i)version=([^\s']*)`).FindAllSubmatch(steps, -1)
	if len(uses) < 2 {
		t.Fatalf("no version for the program and the package in\n%s", steps)
	}
	for _, use := range uses {
		if string(use[1]) != version {
			t.Errorf("the Makefile has %s, and the program %s", use[0], version)
		}
	}
}

func TestOnlyTheLastReleaseIsSupportedBesideThisOne(t *testing.T) {
	newest, err := release.Newest()
	if err != nil {
		t.Fatal(err)
	}
	if arbiter.OldestRelease != newest.Number {
		t.Errorf("arbiter.OldestRelease is %s, but the last release is %s", arbiter.OldestRelease, newest.Number)
	}
}
