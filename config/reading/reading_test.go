package reading

import (
	"errors"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/solovip/solovip/config/syntax"
)

// read parses a text. On its host there are the program /bin/true and the user root, and others can change all programs.
func read(t *testing.T, text string) (*Reader, []*syntax.Node) {
	t.Helper()
	tree, report := syntax.Parse("x.conf", syntax.Options{FS: fstest.MapFS{"x.conf": {Data: []byte(text)}}, Dir: "/"})
	if len(report.Findings) > 0 {
		t.Fatal(report.Findings)
	}
	missing := errors.New("not there")
	return New(report, Host{
		Program: func(name, _ string) error {
			if name == "/bin/true" {
				return nil
			}
			return missing
		},
		User: func(name, _ string) (bool, error) {
			if name == "root" {
				return true, nil
			}
			return false, missing
		},
		Safe: func([]string) error { return errors.New("everybody may write it") },
	}), tree.Nodes
}

// expect compares the findings: each has to contain the text at its place.
func expect(t *testing.T, r *Reader, texts ...string) {
	t.Helper()
	same := func(f syntax.Finding, text string) bool { return strings.Contains(f.Text, text) }
	if !slices.EqualFunc(r.Report.Findings, texts, same) {
		t.Errorf("findings %v, want %q", r.Report.Findings, texts)
	}
}

// TestTrackFiles: both names of the block are the same, and a file without a path has no effect.
func TestTrackFiles(t *testing.T) {
	r, nodes := read(t, `vrrp_track_file old {
    file /run/old
    init_file 3 overwrite
}
track_file new {
    file /run/new
    weight -2 reverse
}
track_file new {
    file /run/again
}
track_file empty {
}
`)
	three, got := 3, r.TrackFiles(nodes)
	for i := range got {
		got[i].Pos = syntax.Pos{}
	}
	want := []TrackFile{
		{Name: "new", Path: "/run/new", Weight: -2, Reverse: true},
		{Name: "old", Path: "/run/old", Weight: 1, Init: &three, Overwrite: true},
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%+v, want %+v", got, want)
	}
	expect(t, r, `track_file "new" is defined twice`, `track_file "empty" does not specify a file`)
}

// TestScriptRules: with enable_script_security a script that others can change does not run as root. Without, it runs,
// and only the first one is reported.
func TestScriptRules(t *testing.T) {
	const notify = "notify_up /bin/true\nnotify_down /bin/true\n"
	for _, tt := range []struct {
		rules, user string
		runs        bool
		findings    []string
	}{
		{"", "", true, []string{"notify_up runs as root, and other users can change"}},
		{"script_user root\n", "root", true, []string{"notify_up runs as root, and other users can change"}},
		{"script_user root\nenable_script_security\n", "root", false, []string{"notify_up is not run as root", "notify_down is not run as root"}},
		{"enable_script_security\n", "", false, []string{"scripts that do not specify a user of their own are not run"}},
		{"script_user nobody\n", "", false, []string{"not there: scripts that do not specify a user of their own are not run"}},
	} {
		r, nodes := read(t, tt.rules+notify)
		scripts := slices.DeleteFunc(nodes, r.ScriptRule)
		if user := r.ScriptUser(); user != tt.user {
			t.Errorf("%q: user %q, want %q", tt.rules, user, tt.user)
		}
		for _, n := range scripts {
			if c := r.NotifyCommand(n); (len(c.Args) > 0) != tt.runs {
				t.Errorf("%q: %s is %+v, runs must be %t", tt.rules, n.Keyword(), c, tt.runs)
			}
		}
		expect(t, r, tt.findings...)
	}
}
