package filewatch

import (
	"context"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/solovip/solovip/internal/testing/await"
	"github.com/solovip/solovip/internal/testing/deadfs"
)

// content watches a file and stores its text.
type content struct {
	mu   sync.Mutex
	text string
	told int
}

// follow watches a file until the test ends or stop is called.
func follow(t *testing.T, w *Watcher, path string) (c *content, stop func()) {
	t.Helper()
	c = &content{text: "unread"}
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		w.Watch(ctx, path, func() {
			text, err := os.ReadFile(path)
			if err != nil {
				text = []byte("none")
			}
			c.mu.Lock()
			defer c.mu.Unlock()
			c.text = string(text)
			c.told++
		})
	}()
	stop = func() {
		cancel()
		<-ended
	}
	t.Cleanup(stop)
	return c, stop
}

// is waits until the watch has seen this text.
func (c *content) is(t *testing.T, text string) {
	t.Helper()
	await.That(t, "seen: "+text, func() bool {
		c.mu.Lock()
		defer c.mu.Unlock()
		return await.Seen(t, c.text) == text
	})
}

// put writes a file.
func put(t *testing.T, path, text string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

// must fails the test if there is an error.
func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// TestWatchSees: the new text is seen, however the file changes.
func TestWatchSees(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "file")
	var w Watcher
	c, _ := follow(t, &w, path)
	c.is(t, "none")
	put(t, path, "made")
	c.is(t, "made")
	put(t, path, "MADE") // the same length, and maybe the same time
	c.is(t, "MADE")
	put(t, path+".new", "renamed")
	must(t, os.Rename(path+".new", path))
	c.is(t, "renamed")
	must(t, os.Remove(path))
	c.is(t, "none")

	// The watch follows symbolic links, and the directory may be replaced.
	put(t, filepath.Join(dir, "target"), "target")
	must(t, os.Symlink("target", path))
	c.is(t, "target")
	put(t, filepath.Join(dir, "target"), "other target")
	c.is(t, "other target")
	must(t, os.Rename(dir, dir+".old"))
	c.is(t, "none")
	must(t, os.Mkdir(dir, 0o700))
	put(t, path, "new directory")
	c.is(t, "new directory")
}

// TestWatchIsAtOnce: a change is reported by the kernel, without waiting for the next check.
func TestWatchIsAtOnce(t *testing.T) {
	path := filepath.Join(t.TempDir(), "file")
	var w Watcher
	c, stop := follow(t, &w, path)
	c.is(t, "none")
	stop() // ends the regular checks; the rest of the test uses only tell
	f := &file{dir: filepath.Dir(path), base: filepath.Base(path), changed: make(chan struct{}, 1)}
	w.add(f)
	defer w.remove(f)
	put(t, path, "text")
	await.That(t, "told by the kernel", func() bool { return await.Seen(t, len(f.changed)) == 1 })
}

// TestWatchIsQuiet: other files in the directory, and other directories, cause no report.
func TestWatchIsQuiet(t *testing.T) {
	dir := t.TempDir()
	var w Watcher
	one, stop := follow(t, &w, filepath.Join(dir, "one"))
	two, _ := follow(t, &w, filepath.Join(dir, "two"))
	one.is(t, "none")
	two.is(t, "none")
	for range 10 {
		put(t, filepath.Join(dir, "two"), "2")
		put(t, filepath.Join(dir, "three"), "3")
	}
	two.is(t, "2")
	stop()
	if one.told != 1 {
		t.Errorf("told %d times of a file that is not there", one.told)
	}
}

// TestWatchEnds: after the last file the watching ends, and can start again.
func TestWatchEnds(t *testing.T) {
	path := filepath.Join(t.TempDir(), "file")
	var w Watcher
	for range 3 {
		a, stopA := follow(t, &w, path)
		b, stopB := follow(t, &w, path)
		put(t, path, "text")
		a.is(t, "text")
		b.is(t, "text")
		stopA()
		put(t, path, "more text")
		b.is(t, "more text")
		stopB()
		if w.inotify != nil || len(w.dirs) != 0 {
			t.Errorf("left: %v, %v", w.inotify, w.dirs)
		}
		must(t, os.Remove(path))
	}
}

// TestDirectoryDoesNotAnswer: a file on a sound disk is watched while another one is on a file system that hangs.
func TestDirectoryDoesNotAnswer(t *testing.T) {
	var w Watcher
	dead, path := deadfs.Mount(t), filepath.Join(t.TempDir(), "f")
	go w.Watch(t.Context(), filepath.Join(dead, "d", "f"), func() {})
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var seen atomic.Pointer[string]
	go w.Watch(ctx, path, func() {
		text, _ := os.ReadFile(path) // it is missing at first
		seen.Store(new(string(text)))
	})
	for _, text := range []string{"1", "2", "3"} {
		put(t, path, text)
		await.That(t, "seen: "+text, func() bool { return seen.Load() != nil && await.Seen(t, *seen.Load()) == text })
	}
}
