package durable

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// WriteFile replaces the file at path. It creates the directory if that is missing. When it returns, the text is on
// disk. After an error a reboot may find either the old text or the new one.
func WriteFile(path string, text []byte, mode os.FileMode) error {
	if err := replace(path, text, mode, (*os.File).Sync); err != nil {
		return err
	}
	return SyncDir(filepath.Dir(path))
}

// SyncDir waits until the entries of a directory are on the disk.
func SyncDir(path string) error {
	dir, err := os.Open(filepath.Clean(path))
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}

// makeDir creates a directory that somebody has removed, and its parents. It returns when the directory is on disk.
func makeDir(path string) error {
	above := filepath.Dir(path)
	if _, err := os.Stat(above); errors.Is(err, fs.ErrNotExist) && above != path {
		if err := makeDir(above); err != nil {
			return err
		}
	}
	if err := os.Mkdir(path, 0o750); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	return SyncDir(above)
}

// Replace replaces the file at path like WriteFile, but without waiting for the disk: the new text may not survive
// a crash of the kernel. If this process dies at any time, readers find either the old text or the new one.
func Replace(path string, text []byte, mode os.FileMode) error {
	return replace(path, text, mode, func(*os.File) error { return nil })
}

func replace(path string, text []byte, mode os.FileMode, sync func(*os.File) error) error {
	f, err := openNext(path, os.O_TRUNC, mode)
	if err != nil {
		return err
	}
	_, err = f.Write(text)
	if err := errors.Join(err, sync(f), f.Close()); err != nil {
		return errors.Join(err, os.Remove(nextOf(path))) // an incomplete file only takes space
	}
	return moveIn(path)
}

// nextOf returns the name of the file in which the next text of path is prepared.
func nextOf(path string) string { return path + ".new" }

// openNext opens that file for writing.
func openNext(path string, flags int, mode os.FileMode) (*os.File, error) {
	next := nextOf(path)
	open := func() (*os.File, error) {
		return os.OpenFile(next, os.O_WRONLY|os.O_CREATE|syscall.O_NONBLOCK|flags, mode)
	}
	f, err := open()
	if errors.Is(err, fs.ErrNotExist) && isFile(next) {
		if err = makeDir(filepath.Dir(path)); err == nil {
			f, err = open()
		}
	}
	if err != nil && !isFile(next) { // a directory, or a pipe without a reader
		if err = os.RemoveAll(next); err == nil {
			f, err = open()
		}
	}
	return f, err
}

// moveIn gives that file the name path.
func moveIn(path string) error {
	err := os.Rename(nextOf(path), path)
	if err != nil && !isFile(path) {
		if _, err = SetAside(path); err == nil {
			err = os.Rename(nextOf(path), path)
		}
	}
	return err
}

// isFile reports whether path is a regular file or does not exist.
func isFile(path string) bool {
	info, err := os.Lstat(path)
	return errors.Is(err, fs.ErrNotExist) || err == nil && info.Mode().IsRegular()
}

// maxFile is the largest file that ReadFile accepts. No file of ours comes near it.
const maxFile = 64 << 20

// ReadFile reads a regular file. For anything else, such as a pipe, it returns an error and does not block.
func ReadFile(path string) ([]byte, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	if !info.Mode().IsRegular() {
		return nil, &fs.PathError{Op: "read", Path: path, Err: errors.New("this path is not a regular file")}
	}
	if info.Size() > maxFile {
		return nil, &fs.PathError{Op: "read", Path: path, Err: errors.New("the file is too large")}
	}
	return os.ReadFile(path)
}

// SetAside renames an unusable file to path.damaged, so that an operator can examine it, and returns the new name.
// An older path.damaged is deleted.
func SetAside(path string) (string, error) {
	aside := path + ".damaged"
	if err := os.RemoveAll(aside); err != nil {
		return "", err
	}
	return aside, os.Rename(path, aside)
}
