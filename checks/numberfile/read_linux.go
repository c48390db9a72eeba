package numberfile

import (
	"errors"
	"io"
	"os"
	"strings"

	"golang.org/x/sys/unix"
)

// The reasons why a file that exists gives no number, besides those of the system.
var (
	errNoFile  = errors.New("the path of the tracked file is not a regular file")
	errEmpty   = errors.New("the file is empty: write a number into it (0 means healthy)")
	errWritten = errors.New("another process is still writing the file")
)

// space is what C's isspace accepts.
const space = " \t\n\v\f\r"

// readNumber reads the number at the beginning of a file.
func readNumber(path string) (int, error) {
	// Without O_NONBLOCK, opening a pipe would wait for a writer.
	file, err := os.OpenFile(path, os.O_RDONLY|unix.O_NONBLOCK, 0)
	if err != nil {
		return 0, err
	}
	defer func() { _ = file.Close() }() // only read; this also ends a lease
	info, err := file.Stat()
	if err != nil {
		return 0, err
	}
	if !info.Mode().IsRegular() {
		return 0, errNoFile
	}
	text, err := head(file)
	if err == nil && !strings.Contains(text, "\n") { // what is appended to a whole line cannot change its number
		if hasWriter(file) {
			return 0, errWritten
		}
		text, err = head(file) // a writer may have finished in between
	}
	switch {
	case err != nil:
		return 0, err
	case text == "":
		return 0, errEmpty
	}
	return number(text)
}

// head returns the beginning of a file, without leading space.
func head(file *os.File) (string, error) {
	const most = 128
	text, err := io.ReadAll(io.NewSectionReader(file, 0, most))
	return strings.TrimLeft(string(text), space), err
}

// hasWriter reports whether a process of this host has the file open for writing. The kernel refuses a read lease then:
// see fcntl(2). If it grants one, a new writer waits until the file is closed, which the caller has to do at once.
//
// The answer is no where the kernel cannot tell: for another user's file without CAP_LEASE, and on network file systems,
// which refuse leases for reasons of their own.
func hasWriter(file *os.File) bool {
	var fs unix.Statfs_t
	if unix.Fstatfs(int(file.Fd()), &fs) != nil {
		return false
	}
	switch uint32(fs.Type) { //nolint:gosec // its type depends on the processor; the numbers have 32 bits
	case unix.NFS_SUPER_MAGIC, unix.CIFS_SUPER_MAGIC, unix.SMB2_SUPER_MAGIC:
		return false
	}
	_, err := unix.FcntlInt(file.Fd(), unix.F_SETLEASE, unix.F_RDLCK)
	return errors.Is(err, unix.EAGAIN)
}
