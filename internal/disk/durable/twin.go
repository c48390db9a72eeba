package durable

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"golang.org/x/sys/unix"
)

// growth is by how much the text of a Twin can grow on a full disk, at least: enough for the tokens of a thousand claims.
const growth = 128 << 10

// Twin is a file that can be replaced while the disk is full. The next text goes into a second file whose blocks were allocated
// beforehand, and the two exchange their names. Nobody reads the second file. It has the name under which WriteFile prepares a text, so
// an earlier release uses it up. A file system that copies on write still needs free blocks.
//
// A Twin is not safe for concurrent use.
type Twin[T any] struct {
	Path string
	Mode os.FileMode

	settled bool // the disk knows which of the two files has which name
}

// WriteJSON stores a value as the function WriteJSON does. The file never shrinks, which would free its blocks: spaces fill the rest.
func (t *Twin[T]) WriteJSON(value T) error {
	text, err := indentFor(t.Path, value)
	if err != nil {
		return err
	}
	dir := filepath.Dir(t.Path)
	if !t.settled { // else a crash could show the file that is being overwritten under the name that counts
		if err := SyncDir(dir); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	if err := t.prepare(text); err != nil {
		return err
	}
	t.settled = false
	if !isFile(t.Path) || unix.Renameat2(unix.AT_FDCWD, nextOf(t.Path), unix.AT_FDCWD, t.Path, unix.RENAME_EXCHANGE) != nil {
		if err := moveIn(t.Path); err != nil { // there is no file yet, or the file system cannot exchange
			return err
		}
	}
	if err := SyncDir(dir); err != nil {
		return err
	}
	t.settled = true
	if f, err := t.open(); err == nil { // if not, the next write says why
		reserve(f, len(text))
		_ = f.Close() // nothing was written
	}
	return nil
}

// open opens the second file as it is, unless writing it would change a file of another name.
func (t *Twin[T]) open() (*os.File, error) {
	var info unix.Stat_t
	if next := nextOf(t.Path); unix.Lstat(next, &info) == nil && (info.Nlink > 1 || !isFile(next)) {
		if err := os.RemoveAll(next); err != nil {
			return nil, err
		}
	}
	return openNext(t.Path, syscall.O_NOFOLLOW, t.Mode)
}

// prepare returns when the second file has the text, on disk.
func (t *Twin[T]) prepare(text []byte) error {
	f, err := t.open()
	if err != nil {
		return err
	}
	info, err := f.Stat()
	if err == nil {
		_, err = f.Write(append(text, bytes.Repeat([]byte(" "), max(int(info.Size())-len(text), 0))...))
	}
	if err == nil {
		reserve(f, len(text))
	}
	return errors.Join(err, f.Sync(), f.Close())
}

// reserve allocates the blocks for a text that is longer than size. If that fails, the file keeps those that it has.
func reserve(f *os.File, size int) {
	_ = unix.Fallocate(int(f.Fd()), unix.FALLOC_FL_KEEP_SIZE, 0, int64(size+growth))
}
