package durable

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// Whatever a crash, an earlier release or an operator has left, the file has the last text, and no other file changes.
func TestTwin(t *testing.T) {
	t.Parallel()
	type note struct{ Text string }
	for name, meddle := range map[string]func(path, other string) error{
		"nothing":            func(string, string) error { return nil },
		"an earlier release": func(path, _ string) error { return WriteJSON(path, note{"old"}, 0o600) },
		"a torn write": func(path, _ string) error {
			return os.WriteFile(nextOf(path), []byte(strings.Repeat("{", 9000)), 0o600)
		},
		"no directory":    func(path, _ string) error { return os.RemoveAll(filepath.Dir(path)) },
		"a pipe":          func(path, _ string) error { _ = os.Remove(path); return unix.Mkfifo(path, 0o600) },
		"a hard link":     func(path, other string) error { _ = os.Remove(nextOf(path)); return os.Link(other, nextOf(path)) },
		"a symbolic link": func(path, other string) error { _ = os.Remove(nextOf(path)); return os.Symlink(other, nextOf(path)) },
	} {
		other := filepath.Join(t.TempDir(), "other")
		if err := os.WriteFile(other, []byte("stays"), 0o600); err != nil {
			t.Fatal(err)
		}
		twin := Twin[note]{Path: filepath.Join(t.TempDir(), "state", "note.json"), Mode: 0o600}
		for i, text := range []string{strings.Repeat("long", 2000), "first", "second", "third"} {
			var got note
			if err := twin.WriteJSON(note{text}); err != nil {
				t.Fatalf("%s: %v", name, err)
			}
			if err := ReadJSON(twin.Path, &got); err != nil || got.Text != text {
				t.Errorf("%s, write %d: %.20q, %v", name, i, got.Text, err)
			}
			if i == 0 {
				if err := meddle(twin.Path, other); err != nil {
					t.Fatal(err)
				}
			}
		}
		if text, err := os.ReadFile(other); string(text) != "stays" {
			t.Errorf("%s: the other file has %.20q, %v", name, text, err)
		}
	}
}
