package numberfile

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/internal/testing/await"
)

// watched is a file that is being watched.
type watched struct {
	*testing.T
	log     await.Log
	reports chan string
	stop    func()
}

func watch(t *testing.T, files *Files, path string) *watched {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	w, ended := &watched{T: t, reports: make(chan string, 1000)}, make(chan struct{})
	go func() {
		defer close(ended)
		files.Watch(ctx, File{Path: path}, w.log.Logger(), func(n int, err error) {
			if err != nil {
				w.reports <- "unknown"
				return
			}
			w.reports <- strconv.Itoa(n)
		})
	}()
	w.stop = func() { cancel(); <-ended }
	t.Cleanup(w.stop)
	return w
}

// next checks the next report.
func (w *watched) next(want string) {
	w.Helper()
	select {
	case got := <-w.reports:
		if got != want {
			w.Fatalf("reported %s, want %s", got, want)
		}
	case <-time.After(20 * time.Second):
		w.Fatalf("no report, want %s", want)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func put(t *testing.T, path, text string) {
	t.Helper()
	must(t, os.WriteFile(path, []byte(text), 0o600))
}

// begin empties a file as a shell's > does, and writes the beginning of a text.
func begin(t *testing.T, path, text string) (finish func(rest string)) {
	t.Helper()
	file, err := os.Create(path)
	must(t, err)
	t.Cleanup(func() { _ = file.Close() })
	_, err = file.WriteString(text)
	must(t, err)
	return func(rest string) {
		_, err := file.WriteString(rest)
		must(t, errors.Join(err, file.Close()))
	}
}

// TestBeingWritten: a file does not count while it is empty or half written: not at a start, a reload or an upgrade either.
func TestBeingWritten(t *testing.T) {
	for begun, rest := range map[string]string{"": "-254\n", "-": "254", "-2": "54", "\n": "-254"} {
		path := filepath.Join(t.TempDir(), "health")
		put(t, path, "1\n")
		var files, restarted, upgraded Files
		running := watch(t, &files, path)
		running.next("1")
		finish := begin(t, path, begun)
		running.stop()
		reloaded := watch(t, &files, path)
		reloaded.next("1")
		started := watch(t, &restarted, path)
		started.next("unknown")
		for path, n := range files.Numbers() {
			upgraded.Remember(path, n)
		}
		successor := watch(t, &upgraded, path)
		successor.next("1")
		finish(rest)
		for _, w := range []*watched{reloaded, started, successor} {
			w.next("-254")
		}
	}
}

// TestWholeLineCounts: a program may keep the file open for good, or leave it open to a child.
func TestWholeLineCounts(t *testing.T) {
	path := filepath.Join(t.TempDir(), "health")
	begin(t, path, "7\n")
	watch(t, new(Files), path).next("7")
}

// TestErrorsKeepTheNumber: what a broken check leaves in the file does not make a sick node healthy.
func TestErrorsKeepTheNumber(t *testing.T) {
	for _, tt := range []struct {
		name    string
		spoil   func(path string) error
		logged  string
		atStart string
	}{
		{"empty", func(path string) error { return os.WriteFile(path, nil, 0o600) }, "the file is empty", "0"},
		{
			"text", func(path string) error { return os.WriteFile(path, []byte("connection refused\n"), 0o600) }, "is not a number",
			"unknown",
		},
		{"too large", func(path string) error { return os.WriteFile(path, []byte("4294967296\n"), 0o600) }, "out of range", "unknown"},
		{"unreadable", func(path string) error { return os.Symlink("health", path) }, "too many levels", "unknown"},
		{"a device", func(path string) error { return os.Symlink(os.DevNull, path) }, "not a regular file", "0"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "health")
			put(t, path, "1\n")
			w := watch(t, new(Files), path)
			w.next("1")
			must(t, tt.spoil(path+".new"))
			must(t, os.Rename(path+".new", path))
			await.That(t, "a warning", func() bool { return strings.Contains(await.Seen(t, w.log.String()), tt.logged) })
			watch(t, new(Files), path).next(tt.atStart)
			put(t, path+".new", "2\n")
			must(t, os.Rename(path+".new", path))
			w.next("2")
		})
	}
}

// TestMissing: a missing file counts as 0, but not while it is being replaced.
func TestMissing(t *testing.T) {
	path := filepath.Join(t.TempDir(), "health")
	var got []int
	f := follower{Files: new(Files), path: path, report: func(n int, _ error) { got = append(got, n) }}
	f.Remember(path, 1)
	now := time.Now()
	if again := f.look(now); again == 0 || len(got) != 1 || got[0] != 1 {
		t.Errorf("just removed: reported %v, next look in %v", got, again)
	}
	if f.look(now.Add(goneAfter)); len(got) != 2 || got[1] != 0 {
		t.Errorf("removed for good: reported %v", got)
	}
}
