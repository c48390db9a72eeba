package orphans

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// lockFile, in the run directory, is locked by all that are killing. The worker may be gone at any moment, and a kill that is still
// under way then must not hit what the next one starts.
const lockFile = "kill.lock"

// announce makes Await wait until the file is closed. It never waits itself. It does not create the file, because that would wait for
// a disk that hangs.
func announce(runDir string) (*os.File, error) {
	return lock(runDir, 0, unix.LOCK_SH|unix.LOCK_NB)
}

// Await waits until no kill is under way. The caller has the lock of the run directory, so no further one begins. It creates
// the file for the kills of this run.
func Await(runDir string) error {
	file, err := lock(runDir, os.O_CREATE, unix.LOCK_EX)
	if err != nil {
		return err
	}
	return file.Close()
}

func lock(runDir string, flags, how int) (*os.File, error) {
	file, err := os.OpenFile(filepath.Join(runDir, lockFile), os.O_RDONLY|unix.O_NONBLOCK|flags, 0o600)
	if err != nil {
		return nil, err
	}
	if err := unix.Flock(int(file.Fd()), how); err != nil {
		return nil, errors.Join(fmt.Errorf("cannot lock %s: %w", file.Name(), err), file.Close())
	}
	return file, nil
}
