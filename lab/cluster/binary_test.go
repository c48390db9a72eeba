package cluster

import (
	"os"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/internal/testing/load"
	"github.com/solovip/solovip/internal/testing/needs"
)

func TestMain(m *testing.M) { os.Exit(Main(m)) }

// The test asks the kernel to drop the program from the page cache, and then checks that no page of it is missing there.
func TestTheProgramStaysInMemory(t *testing.T) {
	load.Take(t, load.Cluster)
	needs.Root(t)
	file, err := os.Open(program(t))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	if err := file.Sync(); err != nil { // the kernel drops only pages that it has written
		t.Fatal(err)
	}
	if err := unix.Fadvise(int(file.Fd()), 0, 0, unix.FADV_DONTNEED); err != nil {
		t.Fatal(err)
	}
	info, err := file.Stat()
	if err != nil {
		t.Fatal(err)
	}
	if missing := missingPages(t, file, int(info.Size())); missing > 0 {
		t.Errorf("a daemon would have to read %d pages of its program from the disk", missing)
	}
}

// missingPages returns how many pages of a file are not in the page cache.
func missingPages(t *testing.T, file *os.File, size int) (missing int) {
	t.Helper()
	pages, err := unix.Mmap(int(file.Fd()), 0, size, unix.PROT_READ, unix.MAP_SHARED)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = unix.Munmap(pages) }() // nothing was written
	resident := make([]byte, (size+os.Getpagesize()-1)/os.Getpagesize())
	_, _, errno := unix.Syscall(unix.SYS_MINCORE, uintptr(unsafe.Pointer(&pages[0])), uintptr(size), uintptr(unsafe.Pointer(&resident[0])))
	if errno != 0 {
		t.Fatal(errno)
	}
	for _, state := range resident {
		if state&1 == 0 {
			missing++
		}
	}
	return missing
}
