package durable_test

import (
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/internal/disk/durable"
)

// TestWhatStandsInTheWay writes a file while something else exists under its name, or under its temporary name.
func TestWhatStandsInTheWay(t *testing.T) {
	t.Parallel()
	directory := func(path string) error { return os.MkdirAll(filepath.Join(path, "full"), 0o700) }
	pipe := func(path string) error { return unix.Mkfifo(path, 0o600) }
	for name, put := range map[string]func(string) error{
		"nothing": func(string) error { return nil }, "a directory": directory, "a pipe": pipe,
		"a dangling link": func(path string) error { return os.Symlink("/no/such", path) },
	} {
		for _, suffix := range []string{"", ".new"} {
			for how, write := range map[string]func(string, []byte, os.FileMode) error{"WriteFile": durable.WriteFile, "Replace": durable.Replace} {
				path := filepath.Join(t.TempDir(), "state.json")
				if err := put(path + suffix); err != nil {
					t.Fatal(err)
				}
				for _, text := range []string{"one", "two"} {
					if err := write(path, []byte(text), 0o600); err != nil {
						t.Errorf("%s with %s at %q: %v", how, name, suffix, err)
					}
					if got, err := durable.ReadFile(path); string(got) != text {
						t.Errorf("%s with %s at %q: read %q, %v", how, name, suffix, got, err)
					}
				}
			}
		}
	}
}

// TestReadNoFile reads things that are no regular files. Each one returns an error, and none blocks.
func TestReadNoFile(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "pipe")
	if err := unix.Mkfifo(path, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{path, filepath.Dir(path), path + "x"} {
		if text, err := durable.ReadFile(path); err == nil {
			t.Errorf("%s: %q", path, text)
		}
	}
	if aside, err := durable.SetAside(path); err != nil || aside != path+".damaged" {
		t.Errorf("%s, %v", aside, err)
	}
}

// TestDirectoryGone writes a file whose directory somebody has removed while the program was running.
func TestDirectoryGone(t *testing.T) {
	t.Parallel()
	for how, write := range map[string]func(string, []byte, os.FileMode) error{"WriteFile": durable.WriteFile, "Replace": durable.Replace} {
		path := filepath.Join(t.TempDir(), "var", "solovip", "state.json")
		if err := write(path, []byte("all of it"), 0o600); err != nil {
			t.Errorf("%s: %v", how, err)
		}
		if got, err := durable.ReadFile(path); string(got) != "all of it" {
			t.Errorf("%s: read %q, %v", how, got, err)
		}
	}
}
