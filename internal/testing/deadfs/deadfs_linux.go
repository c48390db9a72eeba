package deadfs

import (
	"encoding/binary"
	"fmt"
	"os"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/internal/testing/needs"
)

// Mount returns a directory in which no file answers. Without root or FUSE the test is skipped. When the
// test ends, everyone who still waits for a file gets an error.
func Mount(t *testing.T) string {
	t.Helper()
	needs.Namespaces(t)
	fd, err := unix.Open("/dev/fuse", unix.O_RDWR|unix.O_CLOEXEC, 0)
	if err != nil {
		t.Skipf("needs the module fuse: %v", err)
	}
	dir, err := os.MkdirTemp("", "deadfs") //nolint:usetesting // processes that were waiting may still write there when the test ends
	if err != nil {
		t.Fatal(err)
	}
	if err := unix.Mount("dead", dir, "fuse", unix.MS_NOSUID|unix.MS_NODEV, fmt.Sprintf("fd=%d,rootmode=40000,user_id=0,group_id=0,allow_other", fd)); err != nil {
		t.Fatalf("mount a file system at %s: %v", dir, err)
	}
	t.Cleanup(func() {
		_ = unix.Close(fd) // this ends all waiting calls
		if err := unix.Unmount(dir, unix.MNT_DETACH); err != nil {
			t.Errorf("unmount %s: %v", dir, err)
		}
		_ = os.RemoveAll(dir)
	})
	if err := greet(fd); err != nil {
		t.Fatalf("answer the kernel: %v", err)
	}
	return dir
}

// greet answers the kernel's first request, FUSE_INIT, in the format of linux/fuse.h. All other requests remain
// unread, so that the processes waiting for them can be killed.
func greet(fd int) error {
	request := make([]byte, 1<<16)
	n, err := unix.Read(fd, request)
	if err != nil {
		return err
	}
	const header, unique = 40, 8
	if n < header {
		return fmt.Errorf("a request of %d bytes", n)
	}
	const size, major, minor, maxWrite = 16 + 64, 7, 31, 4096
	reply := make([]byte, size)
	binary.NativeEndian.PutUint32(reply, size)
	copy(reply[8:16], request[unique:unique+8])
	binary.NativeEndian.PutUint32(reply[16:], major)
	binary.NativeEndian.PutUint32(reply[20:], minor)
	binary.NativeEndian.PutUint32(reply[36:], maxWrite)
	_, err = unix.Write(fd, reply)
	return err
}
