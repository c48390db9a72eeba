package runstate

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
)

// roomFile is a file in the run directory that only takes space, runRoom bytes. When /run fills up, a take still has that
// much for the run state of some hundred claims and the run files of their guarded services.
const (
	roomFile = "room"
	runRoom  = 64 << 10
)

// KeepRoom creates the room, or writes it again in place, which needs no further space. So an error means that a take
// might fail.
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
		_ = os.RemoveAll(path) // a part of it, or something else in its place: the next attempt begins anew
	}
	return err
}
