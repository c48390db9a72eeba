package runstate

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
)

// roomFile is a file in the run directory whose only purpose is to reserve runRoom bytes. If /run fills up, [State.Write] deletes the file,
// so that the node can still take claims. The space is enough for the run state of a few hundred claims, and for the run files of their
// guarded services.
const (
	roomFile = "room"
	runRoom  = 64 << 10
)

// KeepRoom creates roomFile, or overwrites it in place, which needs no additional space. So an error means that taking a claim might fail
// too.
func KeepRoom(dir string) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	path := filepath.Join(dir, roomFile)
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|syscall.O_NONBLOCK, 0o600)
	if err == nil {
		_, err = f.Write(make([]byte, runRoom))
		err = errors.Join(err, f.Close())
	}
	if err != nil {
		// The file may be incomplete, or something else may be at its path. Remove that, so that the next attempt starts afresh.
		_ = os.RemoveAll(path)
	}
	return err
}
