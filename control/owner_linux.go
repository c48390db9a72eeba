package control

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/internal/disk/durable"
)

const (
	lockFile = "control.lock"
	// lockPatience is how long to wait for the lock of a dead daemon. A child that it had just forked shares the
	// lock until it executes its program.
	lockPatience = 2 * time.Second
	lockEvery    = 5 * time.Millisecond
)

// wholeFile returns the lock for the whole file. The kernel releases it with the process. Unlike with flock, others
// can test the lock without taking it, so a test never stops a daemon that is starting.
func wholeFile() *unix.Flock_t { return &unix.Flock_t{Type: unix.F_WRLCK, Whence: io.SeekStart} }

// lockDir locks the run directory for this process. The lock file is never removed: otherwise two daemons could
// lock two different files with the same name.
func lockDir(runDir string) (*os.File, error) {
	path := filepath.Join(runDir, lockFile)
	if info, err := os.Lstat(path); err == nil && !info.Mode().IsRegular() {
		if _, err := durable.SetAside(path); err != nil { // nobody can have locked it
			return nil, fmt.Errorf("cannot lock run directory: %w", err)
		}
	}
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, fmt.Errorf("cannot lock run directory: %w; run this as root, or choose a different directory with --run-dir", err)
	}
	if err := takeLock(f, runDir); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	err = f.Truncate(0)
	if err == nil {
		_, err = f.WriteAt(fmt.Appendln(nil, os.Getpid()), 0)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("cannot lock run directory %s: %w", runDir, err), f.Close())
	}
	return f, nil
}

// takeLock locks the file of a run directory. It returns an error if a living daemon has the lock.
func takeLock(f *os.File, runDir string) error {
	look := time.NewTicker(lockEvery)
	defer look.Stop()
	for late := time.Now().Add(lockPatience); ; <-look.C {
		err := unix.FcntlFlock(f.Fd(), unix.F_OFD_SETLK, wholeFile())
		switch {
		case err == nil:
			return nil
		case !errors.Is(err, unix.EAGAIN):
			return fmt.Errorf("cannot lock run directory %s: %w", runDir, err)
		}
		pid, err := readPID(f)
		if err == nil && errors.Is(unix.Kill(pid, 0), unix.ESRCH) && time.Now().Before(late) {
			continue
		}
		who := ""
		if err == nil {
			who = fmt.Sprintf(" (process %d)", pid)
		}
		return fmt.Errorf("another solovip%s is already running with run directory %s: stop it first, "+
			"or choose a different directory with --run-dir", who, runDir)
	}
}

// readPID returns the process ID in a lock file.
func readPID(f *os.File) (int, error) {
	text := make([]byte, 32)
	n, err := f.ReadAt(text, 0)
	if err != nil && !errors.Is(err, io.EOF) {
		return 0, err
	}
	return strconv.Atoi(strings.TrimSpace(string(text[:n])))
}

// Owner returns the process ID of the daemon that uses the run directory. If there is none, the error wraps
// ErrUnreachable. The test does not disturb a daemon that is starting.
func Owner(runDir string) (pid int, err error) {
	f, err := os.Open(filepath.Join(runDir, lockFile))
	if err != nil {
		return 0, fmt.Errorf("%w: no solovip is running with run directory %s: %w", ErrUnreachable, runDir, err)
	}
	defer f.Close()
	lock := wholeFile()
	if err := unix.FcntlFlock(f.Fd(), unix.F_OFD_GETLK, lock); err != nil {
		return 0, fmt.Errorf("cannot check the lock on run directory %s: %w", runDir, err)
	}
	if lock.Type == unix.F_UNLCK {
		return 0, fmt.Errorf("%w: no solovip is running with run directory %s", ErrUnreachable, runDir)
	}
	if pid, err = readPID(f); err != nil {
		return 0, fmt.Errorf("cannot read the lock file in run directory %s: %w", runDir, err)
	}
	return pid, nil
}
