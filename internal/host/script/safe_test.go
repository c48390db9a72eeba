package script

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestSafe: a file that anybody except root can change is found anywhere in a command. keepalived checks only the
// program.
func TestSafe(t *testing.T) {
	if os.Getuid() != 0 {
		if os.Getenv("CI") == "true" {
			t.Fatal("not root")
		}
		t.Skip("not root")
	}
	dir := t.TempDir()
	const somebody = 65534
	make := func(name string, mode os.FileMode, uid, gid int) string {
		t.Helper()
		name = filepath.Join(dir, name)
		var err error
		if mode.IsDir() {
			err = os.MkdirAll(name, 0o755)
		} else {
			err = os.WriteFile(name, []byte("#!/bin/sh\n"), 0o755)
		}
		if err == nil {
			err = os.Chown(name, uid, gid)
		}
		if err == nil {
			err = os.Chmod(name, mode)
		}
		if err != nil {
			t.Fatal(err)
		}
		return name
	}
	link := func(to, name string) string {
		t.Helper()
		name = filepath.Join(dir, name)
		if err := os.Symlink(to, name); err != nil {
			t.Fatal(err)
		}
		return name
	}
	well := make("well", 0o755, 0, 0)
	make("theirs", 0o755|os.ModeDir, somebody, 0)
	behind := make("theirs/well", 0o755, 0, 0)
	make("shared", 0o777|os.ModeDir, 0, 0)
	make("sticky", 0o777|os.ModeDir|os.ModeSticky, 0, 0)
	open := make("open", 0o757, 0, 0)
	for name, tt := range map[string]struct {
		args []string
		want string // part of the error; empty: the command is safe
	}{
		"root's":                            {[]string{well, "an argument"}, ""},
		"writable for root's group":         {[]string{make("wheel", 0o775, 0, 0)}, ""},
		"root's, in a sticky directory":     {[]string{make("sticky/well", 0o755, 0, 0)}, ""},
		"by its name":                       {[]string{"true"}, ""},
		"a link to one that is safe":        {[]string{link("well", "link")}, ""},
		"writable for everybody":            {[]string{open}, "open"},
		"writable for a group":              {[]string{make("group", 0o775, 0, somebody)}, "group"},
		"somebody's, read only":             {[]string{make("owned", 0o555, somebody, 0)}, "owned"},
		"in somebody's directory":           {[]string{behind}, "theirs"},
		"in a directory for everybody":      {[]string{make("shared/well", 0o755, 0, 0)}, "shared"},
		"a link to one in such a directory": {[]string{link("theirs/well", "astray")}, "theirs"},
		"a link that somebody may change":   {[]string{link(well, "shared/link")}, "shared"},
		"a link to itself":                  {[]string{link("loop", "loop")}, "loop"},
		"read by a shell":                   {[]string{"/bin/sh", make("text", 0o646, 0, 0)}, "text"},
		"read by a shell with options":      {[]string{"/bin/sh", "-e", make("text2", 0o646, 0, 0)}, "text2"},
		"in a text for a shell":             {[]string{"/bin/sh", "-c", "test -e /etc && " + open + " 1"}, "open"},
		"run by another program":            {[]string{"/usr/bin/env", "A=b", open}, "open"},
		"data, not a program":               {[]string{"/usr/bin/test", "-e", make("data", 0o666, 0, 0)}, ""},
		"not there":                         {[]string{filepath.Join(dir, "nothing")}, "not exist"},
	} {
		err := Safe(tt.args)
		if tt.want == "" && err != nil || tt.want != "" && (err == nil || !strings.Contains(err.Error(), tt.want)) {
			t.Errorf("%s: %v, want %q", name, err, tt.want)
		}
	}
}
