package load

import (
	"os"
	"path/filepath"
	"sync"
	"syscall"
)

// ownDir stands in for the shared directory if no runner has started this process.
var ownDir = sync.OnceValues(func() (string, error) { //nolint:gochecknoglobals // all tests of a process share it
	return os.MkdirTemp("", "solovip-built-")
})

// Built returns the directory of this name, which build fills once for all test processes of a run.
func Built(name string, build func(dir string) error) (string, error) {
	shared, err := sharedDir()
	if err != nil {
		return "", err
	}
	turn, err := pool{dir: shared}.lock(name+".lock", syscall.LOCK_EX)
	if err != nil {
		return "", err
	}
	defer unlock(turn)
	dir := filepath.Join(shared, name)
	if _, err := os.Stat(dir); err == nil {
		return dir, nil
	}
	partial, err := os.MkdirTemp(shared, name)
	if err != nil {
		return "", err
	}
	if err := build(partial); err != nil {
		return "", err
	}
	return dir, os.Rename(partial, dir)
}

// RemoveBuilt removes what this process has built for itself alone. A TestMain calls it at its end.
func RemoveBuilt() {
	if dir, err := ownDir(); err == nil {
		_ = os.RemoveAll(dir) // a temporary directory
	}
}

func sharedDir() (string, error) {
	if dir := os.Getenv(SharedEnv); dir != "" {
		return dir, nil
	}
	return ownDir()
}
