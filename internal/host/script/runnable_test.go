package script

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestRunnable: what the kernel cannot run, or not as the script's user, is found before it is needed.
func TestRunnable(t *testing.T) {
	t.Parallel()
	if os.Getuid() != 0 {
		if os.Getenv("CI") == "true" {
			t.Fatal("not root")
		}
		t.Skip("not root")
	}
	dir := t.TempDir() // others may not enter the directory above it
	open := filepath.Join(dir, "open")
	for path := open; path != os.TempDir() && path != "/"; path = filepath.Dir(path) {
		if err := os.MkdirAll(path, 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.Chmod(path, 0o755); err != nil {
			t.Fatal(err)
		}
	}
	closed := filepath.Join(dir, "closed")
	if err := os.Mkdir(closed, 0o700); err != nil {
		t.Fatal(err)
	}
	for name, tt := range map[string]struct {
		dir  string
		mode os.FileMode
		text string
		user string
		want string // part of the error; empty: it can be run
	}{
		"a script":                       {open, 0o755, "#!/bin/sh\n", "", ""},
		"with an option":                 {open, 0o755, "#! /bin/sh -e\n", "nobody", ""},
		"with a tab":                     {open, 0o755, "#!/bin/sh\t-e\n", "", ""},
		"of nobody's group":              {open, 0o755, "#!/bin/sh\n", "nobody:root", ""},
		"not executable":                 {open, 0o644, "#!/bin/sh\n", "", "permission denied"},
		"for root":                       {open, 0o700, "#!/bin/sh\n", "", ""},
		"for root, run by another":       {open, 0o700, "#!/bin/sh\n", "nobody", "nobody is not allowed to execute"},
		"for a group":                    {open, 0o750, "#!/bin/sh\n", "nobody:root", ""},
		"in a closed directory":          {closed, 0o755, "#!/bin/sh\n", "nobody", "nobody is not allowed to execute"},
		"without #!":                     {open, 0o755, "exit 0\n", "", "does not begin with #!"},
		"an empty line first":            {open, 0o755, "\n#!/bin/sh\n", "", "does not begin with #!"},
		"empty":                          {open, 0o755, "", "", "does not begin with #!"},
		"an interpreter that is missing": {open, 0o755, "#!/bin/nosuch -e\n", "", `interpreter "/bin/nosuch"`},
		"from Windows":                   {open, 0o755, "#!/bin/sh\r\nexit 0\r\n", "", "Windows line endings"},
		"a binary":                       {open, 0o755, "\x7fELF\x02\x00", "", ""},
	} {
		path := filepath.Join(tt.dir, strings.ReplaceAll(name, " ", "-"))
		if err := os.WriteFile(path, []byte(tt.text), tt.mode); err != nil {
			t.Fatal(err)
		}
		if err := (Script{Args: []string{path}, User: tt.user}).Run(t.Context(), plenty); name != "a binary" && Unstarted(err) != (tt.want != "") {
			t.Errorf("%s: %v: it was not started: %t", name, err, Unstarted(err))
		}
		if err := Runnable(path, tt.user); tt.want == "" && err != nil || tt.want != "" && (err == nil || !strings.Contains(err.Error(), tt.want)) {
			t.Errorf("%s: %v, want %q", name, err, tt.want)
		}
	}
	if err := Runnable("/nonexistent/x", ""); !os.IsNotExist(err) && !strings.Contains(err.Error(), "no such file") {
		t.Errorf("one that is not there: %v", err)
	}
	if err := Runnable("sh", "nobody"); err != nil {
		t.Errorf("one in PATH: %v", err)
	}
}
