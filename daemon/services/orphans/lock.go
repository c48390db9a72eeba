package orphans

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// A worker and a process that steps in for it must not look after the services at the same time. Otherwise a kill could hit a service that
// the worker has just started, or a stop command could run twice at once. So each side first takes a lock that shows what it is about to
// do, and only then checks the other side's lock:
//
//   - The process that steps in locks the whole of lockFile with flock, and leaves the services alone if the worker has a Duty.
//   - The worker locks the byte of its Duty with fcntl, and waits until the flock is free.
//
// The two kinds of lock do not affect each other, and the kernel releases both when their process dies.

// lockFile is in the run directory.
const lockFile = "kill.lock"

// Duty is something that a worker does with the guarded services. Its value is the byte of lockFile that the worker locks meanwhile.
type Duty int64

// The duties.
const (
	Killing   Duty = iota // the worker is starting, and kills services of the previous run
	Attending             // the worker has started: it watches the permissions, and may start services
)

// Assume tells the processes that might step in that the caller has a duty, until end is called. It waits for a kill that is under way.
// The caller has to call end even after an error. Assume does not write, because that would wait for a disk that hangs.
func Assume(runDir string, duty Duty) (end func(), err error) {
	file, err := openLock(runDir, 0)
	if err != nil {
		return func() {}, err
	}
	end = func() { _ = file.Close() } // nothing was written
	if err := unix.FcntlFlock(file.Fd(), unix.F_OFD_SETLK, duty.lock(unix.F_RDLCK)); err != nil {
		return end, fmt.Errorf("cannot lock %s: %w", file.Name(), err)
	}
	return end, awaitKills(runDir, 0)
}

func (d Duty) lock(kind int16) *unix.Flock_t {
	return &unix.Flock_t{Type: kind, Whence: io.SeekStart, Start: int64(d), Len: 1}
}

// isAssumed reports whether a worker has the duty. file is the open lockFile, or nil if it could not be opened.
func (d Duty) isAssumed(file *os.File) bool {
	if file == nil {
		return false
	}
	lock := d.lock(unix.F_WRLCK)
	return unix.FcntlFlock(file.Fd(), unix.F_OFD_GETLK, lock) == nil && lock.Type != unix.F_UNLCK
}

// isGone reports whether an open lockFile has been removed since, or could not be opened and is nil.
func isGone(file *os.File) bool {
	var stat unix.Stat_t
	return file == nil || (unix.Fstat(int(file.Fd()), &stat) == nil && stat.Nlink == 0)
}

// announce shows that a kill is under way: Await and Assume wait until the returned file is closed. announce itself never waits. It does
// not create the file, because that would block on a disk that hangs.
func announce(runDir string) (*os.File, error) {
	return lock(runDir, 0, unix.LOCK_SH|unix.LOCK_NB)
}

// announceAlone is like announce, but fails with EWOULDBLOCK if another kill is under way.
func announceAlone(runDir string) (*os.File, error) {
	return lock(runDir, 0, unix.LOCK_EX|unix.LOCK_NB)
}

// Await waits until no kill is under way. It also creates the lock file, so that later kills can be announced.
func Await(runDir string) error { return awaitKills(runDir, os.O_CREATE) }

func awaitKills(runDir string, flags int) error {
	file, err := lock(runDir, flags, unix.LOCK_EX)
	if err != nil {
		return err
	}
	return file.Close()
}

func openLock(runDir string, flags int) (*os.File, error) {
	return os.OpenFile(filepath.Join(runDir, lockFile), os.O_RDONLY|unix.O_NONBLOCK|flags, 0o600)
}

func lock(runDir string, flags, how int) (*os.File, error) {
	file, err := openLock(runDir, flags)
	if err != nil {
		return nil, err
	}
	if err := unix.Flock(int(file.Fd()), how); err != nil {
		return nil, errors.Join(fmt.Errorf("cannot lock %s: %w", file.Name(), err), file.Close())
	}
	return file, nil
}
