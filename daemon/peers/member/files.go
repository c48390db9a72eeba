package member

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"
)

// Files is the host's file system, for reading the configuration. It keeps a copy of everything that was read, for a later process that
// cannot read the files any more. It also detects a read that hangs, for example on a network file system or a pipe.
type Files struct {
	host fs.FS

	mu     sync.Mutex // guards the fields below
	kept   map[string][]byte
	stamps Stamps
	call   time.Time // when the current call began; zero if there is none
}

// NewFiles returns Files that have read nothing yet.
func NewFiles() *Files {
	return &Files{host: os.DirFS("/"), kept: map[string][]byte{}, stamps: Stamps{}}
}

// called records that a call begins. The function it returns records that the call has ended.
func (f *Files) called() func() {
	note := func(t time.Time) {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.call = t
	}
	note(time.Now())
	return func() { note(time.Time{}) }
}

// Hangs reports whether the current call is taking longer than it would on any local disk.
func (f *Files) Hangs() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return !f.call.IsZero() && time.Since(f.call) > fileAnswers
}

// fileAnswers is how long a call may take before it counts as hanging.
const fileAnswers = 300 * time.Millisecond

// Open implements [fs.FS].
func (f *Files) Open(name string) (fs.File, error) {
	defer f.called()()
	f.note(name)
	file, err := f.host.Open(name)
	if err != nil {
		return nil, err
	}
	return &keptFile{File: file, name: name, of: f}, nil
}

// Stat implements [fs.StatFS]. Without it, fs.Stat would open the file, which could block forever.
func (f *Files) Stat(name string) (fs.FileInfo, error) {
	defer f.called()()
	info, err := fs.Stat(f.host, name)
	if err != nil || !info.IsDir() { // a directory's contents matter only if it is listed
		f.note(name)
	}
	return info, err
}

// ReadDir implements [fs.ReadDirFS].
func (f *Files) ReadDir(name string) ([]fs.DirEntry, error) {
	defer f.called()()
	f.note(name)
	return fs.ReadDir(f.host, name)
}

// keptFile keeps a copy of what is read from the file.
type keptFile struct {
	fs.File
	name string
	of   *Files
	text []byte // what this handle has read, so that a file that is included twice is not kept twice
}

func (k *keptFile) Read(p []byte) (int, error) {
	defer k.of.called()()
	n, err := k.File.Read(p)
	k.of.mu.Lock()
	defer k.of.mu.Unlock()
	k.text = append(k.text, p[:n]...)
	k.of.kept[k.name] = k.text
	return n, err
}

// Write replaces the directory dir with copies of the files that were read. It leaves out the files in except, given by their full paths.
func (f *Files) Write(dir string, except ...string) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	next := dir + ".new"
	if err := os.RemoveAll(next); err != nil {
		return err
	}
	for name, text := range f.kept {
		if slices.Contains(except, "/"+name) {
			continue
		}
		path := filepath.Join(next, filepath.FromSlash(name))
		err := os.MkdirAll(filepath.Dir(path), 0o700)
		if err == nil {
			err = os.WriteFile(path, text, 0o600)
		}
		if err != nil {
			return errors.Join(err, os.RemoveAll(next))
		}
	}
	if err := os.RemoveAll(dir); err != nil {
		return err
	}
	return os.Rename(next, dir)
}
