package monitor

import (
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"
)

func TestADumpIsClosedUnderItsName(t *testing.T) {
	dir := t.TempDir()
	fd, err := unix.InotifyInit1(unix.IN_CLOEXEC | unix.IN_NONBLOCK)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = unix.Close(fd) }()
	if _, err := unix.InotifyAddWatch(fd, dir, unix.IN_CLOSE_WRITE); err != nil {
		t.Fatal(err)
	}
	if err := replaceShared(filepath.Join(dir, "keepalived.json"), []byte("[]")); err != nil {
		t.Fatal(err)
	}
	event := make([]byte, 256)
	_, err = unix.Read(fd, event)
	if name := unix.ByteSliceToString(event[unix.SizeofInotifyEvent:]); err != nil || name != "keepalived.json" {
		t.Errorf("the watcher sees %q: %v", name, err)
	}
}
