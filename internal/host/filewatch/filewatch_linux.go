package filewatch

import (
	"bytes"
	"context"
	"encoding/binary"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/internal/async/wait"
	"github.com/solovip/solovip/internal/host/descriptor"
)

// lookInterval is how often each file is checked, whatever the kernel reports.
const lookInterval = time.Second

// changes are the events that matter in a directory. A modified file is reported when its writer closes it, so that
// nobody reads half of it.
const changes = unix.IN_CLOSE_WRITE | unix.IN_CREATE | unix.IN_DELETE | unix.IN_MOVED_FROM | unix.IN_MOVED_TO | unix.IN_ONLYDIR

// Watcher watches files. It uses a single inotify instance for all of them, because the kernel allows each user
// only a few. The zero value is ready to use and needs no closing. It is safe for concurrent use.
type Watcher struct {
	mu      sync.Mutex // guards the fields below
	inotify *os.File   // nil while nothing is watched, or if the kernel refuses an instance
	ended   chan struct{}
	dirs    map[string]*dir
}

// dir is a directory with watched files.
type dir struct {
	wd    int // watch descriptor of inotify; -1: none
	files map[*file]bool
}

// file is one call of Watch.
type file struct {
	dir, base string
	changed   chan struct{} // has room for one value
}

// Watch calls changed: first at once, then whenever the file at path may have changed, appeared or disappeared. It
// returns when ctx ends. It calls changed in its own goroutine.
func (w *Watcher) Watch(ctx context.Context, path string, changed func()) {
	f := &file{dir: filepath.Dir(path), base: filepath.Base(path), changed: make(chan struct{}, 1)}
	f.changed <- struct{}{}
	w.add(f)
	defer w.remove(f)
	ticker := time.NewTicker(lookInterval)
	defer ticker.Stop()
	for was := look(path); ; {
		select {
		case <-ctx.Done():
			return
		case <-f.changed:
			was = look(path)
			changed()
		case <-ticker.C:
			w.arm(f.dir)
			if is := look(path); !same(was, is) {
				was = is
				changed()
			}
		}
	}
}

// look returns the state of the file; nil: it is missing or cannot be read.
func look(path string) fs.FileInfo {
	info, err := os.Stat(path)
	if err != nil {
		return nil
	}
	return info
}

func same(a, b fs.FileInfo) bool {
	if a == nil || b == nil {
		return a == nil && b == nil
	}
	return os.SameFile(a, b) && a.ModTime().Equal(b.ModTime()) && a.Size() == b.Size()
}

// add starts watching the directory of a file.
func (w *Watcher) add(f *file) {
	w.mu.Lock()
	if len(w.dirs) == 0 {
		w.dirs = make(map[string]*dir)
		w.open()
	}
	d := w.dirs[f.dir]
	if d == nil {
		d = &dir{wd: -1, files: make(map[*file]bool)}
		w.dirs[f.dir] = d
	}
	d.files[f] = true
	w.mu.Unlock()
	w.arm(f.dir)
}

// open creates the inotify instance and starts reading it. Without one, the regular checks of Watch have to do.
func (w *Watcher) open() {
	fd, err := unix.InotifyInit1(unix.IN_CLOEXEC | unix.IN_NONBLOCK)
	if err != nil {
		return
	}
	w.inotify, w.ended = os.NewFile(uintptr(fd), "inotify"), make(chan struct{})
	go w.read(w.inotify, w.ended)
}

// arm adds an inotify watch for a directory. Repeated calls find a directory that was created or replaced.
func (w *Watcher) arm(path string) {
	w.mu.Lock()
	d, inotify := w.dirs[path], w.inotify // both stay while the caller watches a file
	w.mu.Unlock()
	if inotify == nil {
		return
	}
	wd := -1
	_ = descriptor.Use(inotify, func(fd int) (err error) { // without the lock: the directory may not answer
		wd, err = unix.InotifyAddWatch(fd, path, changes)
		return err
	})
	w.mu.Lock()
	defer w.mu.Unlock()
	if old := d.wd; old != wd {
		d.wd = wd
		w.forget(old)
	}
}

// forget removes an inotify watch that no directory uses any more.
func (w *Watcher) forget(wd int) {
	for _, d := range w.dirs {
		if d.wd == wd {
			return // two paths of the same directory
		}
	}
	if wd >= 0 {
		// This fails if the directory is gone. Then the kernel has removed the watch already.
		_ = descriptor.Use(w.inotify, func(fd int) error { _, err := unix.InotifyRmWatch(fd, uint32(wd)); return err })
	}
}

// remove stops watching a file. With the last file it closes the inotify instance.
func (w *Watcher) remove(f *file) {
	w.mu.Lock()
	d := w.dirs[f.dir]
	if delete(d.files, f); len(d.files) == 0 {
		delete(w.dirs, f.dir)
		if w.inotify != nil {
			w.forget(d.wd)
		}
	}
	var ended chan struct{}
	if len(w.dirs) == 0 && w.inotify != nil {
		_ = w.inotify.Close() // nothing is written to it
		ended, w.inotify = w.ended, nil
	}
	w.mu.Unlock()
	if ended != nil {
		<-ended
	}
}

// read passes on the kernel's events until inotify is closed.
func (w *Watcher) read(inotify *os.File, ended chan struct{}) {
	defer close(ended)
	for buf := make([]byte, 16<<10); ; {
		n, err := inotify.Read(buf)
		if err != nil {
			return
		}
		w.tell(buf[:n])
	}
}

// tell handles events in the kernel's format: watch descriptor, mask, cookie and length of the name, four bytes
// each, then the name, padded with zeros.
func (w *Watcher) tell(events []byte) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for len(events) >= unix.SizeofInotifyEvent {
		wd := int(int32(binary.NativeEndian.Uint32(events)))
		mask := binary.NativeEndian.Uint32(events[4:])
		length := int(binary.NativeEndian.Uint32(events[12:]))
		name := string(bytes.TrimRight(events[unix.SizeofInotifyEvent:][:length], "\x00"))
		events = events[unix.SizeofInotifyEvent+length:]
		for _, d := range w.dirs {
			if d.wd != wd && mask&unix.IN_Q_OVERFLOW == 0 {
				continue
			}
			for f := range d.files {
				if f.base == name || mask&unix.IN_Q_OVERFLOW != 0 {
					f.signal()
				}
			}
		}
	}
}

// signal reports a change, unless a report is waiting already.
func (f *file) signal() {
	wait.Wake(f.changed)
}
