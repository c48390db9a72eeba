package own

import (
	"errors"
	"os"
	"reflect"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"
)

// The daemon's code is in memory before it has run, and stays there when memory is short or is spared.
func TestKeepCode(t *testing.T) {
	t.Cleanup(func() { _ = unix.Munlockall() })
	if err := KeepCode(); (errors.Is(err, unix.ENOMEM) || errors.Is(err, unix.EPERM)) && os.Getenv("CI") != "true" {
		t.Skip(err)
	} else if err != nil {
		t.Fatal(err)
	}
	if err := releaseMemory(); err != nil {
		t.Fatal(err)
	}
	size := uintptr(os.Getpagesize())
	page := mapping{from: reflect.ValueOf(Network.Enter).Pointer() / size * size}
	if page.to = page.from + size; !errors.Is(page.advise(unix.MADV_DONTNEED), unix.EINVAL) {
		t.Error("the kernel may drop the code")
	}
	var in byte
	if _, _, no := unix.Syscall(unix.SYS_MINCORE, page.from, size, uintptr(unsafe.Pointer(&in))); no != 0 || in&1 == 0 {
		t.Errorf("the code is not in memory (%v)", no)
	}
}

// If one of these folders has moved, its code is locked in the memory of every daemon.
func TestFoldersOutsideTheDaemonExist(t *testing.T) {
	for _, folder := range outsideDaemon {
		if _, err := os.Stat("../../../" + folder); err != nil {
			t.Error(err)
		}
	}
}
