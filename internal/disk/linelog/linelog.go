package linelog

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"

	"github.com/solovip/solovip/internal/disk/durable"
)

// DefaultSize is the size at which the newest file is rotated unless Config says otherwise, in bytes.
const DefaultSize = 1 << 20

// KeepFiles is the maximum number of older files.
const KeepFiles = 4

// MaxWaiting limits the texts that are kept in memory while the disk cannot be written. When the limit is reached,
// the oldest one is dropped.
const MaxWaiting = 256

// maxFile limits how much of one file is read, in bytes. A Log writes far smaller files.
const maxFile = 64 << 20

// Config says where the lines are stored.
type Config struct {
	Dir  string // created if it does not exist
	Name string // of the newest file, in Dir; older files have a number appended
	Size int64  // the size at which the newest file is rotated, in bytes; 0: DefaultSize

	// Carry returns the lines that a new file begins with, so that they are never lost by rotation; nil: there are none.
	Carry func() []byte
}

// Log writes lines. It is safe for concurrent use. Calls are serialised and block on disk I/O.
type Log struct {
	cfg Config

	mu      sync.Mutex // guards the fields below; held during disk I/O
	file    *os.File   // nil: not open
	size    int64
	torn    bool     // the file does not end with a newline
	waiting [][]byte // texts that are not on disk yet, oldest first
	dropped int      // how many waiting lines were dropped
}

// New returns a log. It opens no file before the first Append, so that a broken disk does not prevent the daemon from
// starting.
func New(cfg Config) *Log {
	cfg.Size = cmp.Or(cfg.Size, DefaultSize)
	if cfg.Carry == nil {
		cfg.Carry = func() []byte { return nil }
	}
	return &Log{cfg: cfg}
}

// Append writes text, which consists of whole lines, after everything that is still waiting, and returns when it is on
// disk. If that fails, the text stays in memory until the next Append or Retry.
func (l *Log) Append(text []byte) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.waiting) >= MaxWaiting {
		l.dropped += lines(l.waiting[:1])
		l.waiting = slices.Delete(l.waiting, 0, 1)
	}
	l.waiting = append(l.waiting, text)
	return l.flush()
}

// Retry writes what is waiting. It returns an error if something is still waiting.
func (l *Log) Retry() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.flush()
}

// Close tries once more to write what is waiting, then closes the file.
func (l *Log) Close() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	err := l.flush()
	if l.file != nil {
		err = errors.Join(err, l.file.Close())
		l.file = nil
	}
	return err
}

func (l *Log) flush() error {
	for len(l.waiting) > 0 {
		if err := l.write(l.waiting[0]); err != nil {
			if l.file != nil {
				_ = l.file.Close() // after an error the next attempt opens the file again
				l.file = nil
			}
			return l.explain(err)
		}
		l.waiting = slices.Delete(l.waiting, 0, 1)
	}
	return nil
}

// explain adds to a write error what has become of the records, and the remedy if the disk is full.
func (l *Log) explain(err error) error {
	err = fmt.Errorf("%w (records waiting in memory: %d; records dropped, which are now only in the log: %d)",
		err, lines(l.waiting), l.dropped)
	if errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) {
		return fmt.Errorf("%w: free some disk space in %s", err, l.cfg.Dir)
	}
	return err
}

// lines returns how many lines the texts have.
func lines(texts [][]byte) (n int) {
	for _, text := range texts {
		n += bytes.Count(text, []byte("\n"))
	}
	return n
}

// write appends text and waits until it is on disk.
func (l *Log) write(text []byte) error {
	if l.file == nil {
		if err := l.openFile(); err != nil {
			return err
		}
	}
	if l.size > 0 && l.size+int64(len(text)) > l.cfg.Size {
		carried := l.cfg.Carry()
		// If the carried lines alone nearly fill a file, every line would cause a rotation.
		if l.size > 4*int64(len(carried)) {
			if err := l.rotate(carried); err != nil {
				return err
			}
		}
	}
	return l.put(text)
}

// put appends text that ends with a newline. If the file ends with a torn line, put ends that line first, so that the
// new one is not damaged as well.
func (l *Log) put(text []byte) error {
	if l.torn {
		text = append([]byte("\n"), text...)
	}
	l.torn = true // until everything is on disk
	n, err := l.file.Write(text)
	l.size += int64(n)
	if err != nil {
		// Remove the partial line. If that fails too, the next line starts with a newline.
		if l.file.Truncate(l.size-int64(n)) == nil {
			l.size -= int64(n)
		}
		return err
	}
	if err := l.file.Sync(); err != nil {
		return err
	}
	l.torn = false
	return nil
}

// openFile opens the newest file and checks whether it ends with a newline.
func (l *Log) openFile() error {
	if err := os.MkdirAll(l.cfg.Dir, 0o750); err != nil {
		return err
	}
	name := l.numbered(0)
	_, err := os.Stat(name)
	fresh := errors.Is(err, fs.ErrNotExist)
	f, err := os.OpenFile(name, os.O_RDWR|os.O_APPEND|os.O_CREATE, 0o640)
	if err != nil {
		return err
	}
	info, err := f.Stat()
	if err != nil {
		return errors.Join(err, f.Close())
	}
	l.size, l.torn = info.Size(), false
	if l.size > 0 {
		last := make([]byte, 1)
		if _, err := f.ReadAt(last, l.size-1); err != nil {
			return errors.Join(err, f.Close())
		}
		l.torn = last[0] != '\n'
	}
	l.file = f
	if fresh {
		return durable.SyncDir(l.cfg.Dir)
	}
	return nil
}

// rotate renames each file to the next number, drops the oldest, and starts a new file with the carried lines. After a
// crash at any point these lines are still in one of the files.
func (l *Log) rotate(carried []byte) error {
	if err := l.file.Close(); err != nil {
		return err
	}
	l.file = nil
	for i := KeepFiles - 1; i >= 0; i-- {
		err := os.Rename(l.numbered(i), l.numbered(i+1))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	if err := l.openFile(); err != nil {
		return err
	}
	if len(carried) == 0 {
		return nil
	}
	return l.put(carried)
}

func (l *Log) numbered(n int) string { return numbered(filepath.Join(l.cfg.Dir, l.cfg.Name), n) }

// File is the content of one of a log's files.
type File struct {
	Name string // with its directory
	Text []byte
}

// Read returns the files of a log, oldest first, even while a Log writes to it. There are none if nothing was written
// yet. path is that of the newest file. An error means that a file could not be read.
func Read(path string) ([]File, error) {
	var files []File
	// Newest first: if the files are rotated meanwhile, a file is read twice rather than missed.
	for i := range KeepFiles + 1 {
		name := numbered(path, i)
		text, err := readFile(name)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return nil, err
		}
		files = append(files, File{name, text})
	}
	slices.Reverse(files)
	return files, nil
}

func readFile(name string) ([]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return io.ReadAll(io.LimitReader(f, maxFile))
}

func numbered(path string, n int) string {
	if n > 0 {
		return fmt.Sprintf("%s.%d", path, n)
	}
	return path
}
