package loader

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/solovip/solovip/daemon/peers/member"
	"github.com/solovip/solovip/internal/async/wait"
)

func installScript(t *testing.T, text string) program {
	t.Helper()
	path := filepath.Join(t.TempDir(), "solovip")
	if err := os.WriteFile(path, []byte("#!/bin/sh\n"+text+"\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	return program{name: path, opt: member.Options{File: "x.conf", ConfigID: "lb01"}}
}

func TestSuccessorChecksTheFiles(t *testing.T) {
	for name, row := range map[string]struct{ script, want string }{
		"it accepts them":        {`test "$*" = "node --config-test --use-file=x.conf --config-id=lb01"`, ""},
		"keepalived's warning":   {`echo "x.conf:1:1: warning: it says: error: no"; exit 5`, ""},
		"an error":               {`printf 'x.conf:2:1: error: no\n  auth_pass secret\n'; exit 2`, "(x.conf:2:1: error: no)"},
		"an error without place": {`echo "error: no"; exit 2`, "(error: no)"},
		"a crash":                {`echo "fatal error: fault"; exit 2`, "cannot be run"},
	} {
		got := ""
		if err := installScript(t, row.script).try(t.Context()); err != nil {
			got = err.Error()
		}
		sameOutcome := (got == "") == (row.want == "")
		if !sameOutcome || !strings.Contains(got, row.want) {
			t.Errorf("%s: got %q, want %q", name, got, row.want)
		}
	}
}

func TestSuccessorNeedsAQuickDisk(t *testing.T) {
	for name, row := range map[string]struct {
		first, later time.Duration
		result, want error
	}{
		"quick":         {},
		"read-only":     {result: syscall.EROFS},
		"a busy moment": {first: 4 * time.Second},
		"slow":          {first: time.Second, later: time.Second, want: errDiskSlow},
		"stalled":       {first: time.Hour, want: errDiskHangs},
	} {
		synctest.Test(t, func(t *testing.T) {
			takes := row.first
			got := tryDisk(func() error {
				wait.Pause(t.Context(), takes)
				takes = row.later
				return row.result
			})
			if !errors.Is(got, row.want) {
				t.Errorf("%s: got %v, want %v", name, got, row.want)
			}
		})
	}
}

func TestSuccessorIsAskedOnceForEachChange(t *testing.T) {
	var outcome Outcome
	installed := installScript(t, `printf x >>"$0.runs"; test -e "$0.conf" || { echo "error: no"; exit 2; }`)
	w := programWatch{program: installed, refusal: &outcome.installedRefuses}
	expect := func(refusal string, runs int) {
		t.Helper()
		for range 4 {
			w.look(t.Context(), member.Stamps{installed.name + ".conf": {}}.Again())
		}
		marks, err := os.ReadFile(installed.name + ".runs")
		if got := outcome.InstalledRefuses(); got != refusal || len(marks) != runs {
			t.Errorf("got %q after %d runs (%v), want %q after %d", got, len(marks), err, refusal, runs)
		}
	}
	expect("error: no", 1)
	if err := os.WriteFile(installed.name+".conf", nil, 0o600); err != nil {
		t.Fatal(err)
	}
	expect("", 2)
}
