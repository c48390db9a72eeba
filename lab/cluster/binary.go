package cluster

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"testing"

	"github.com/solovip/solovip/internal/testing/load"
)

// BinaryEnv names the environment variable with the path of solovip where it cannot be built, as in a virtual machine.
const BinaryEnv = "SOLOVIP_BINARY"

var buildOnce = sync.OnceValues(build) //nolint:gochecknoglobals // all tests of a process share one build

// Main runs the tests of a package, and then removes what they have built. It returns the exit code.
func Main(m *testing.M) int {
	defer load.RemoveBuilt()
	return m.Run()
}

// Binary returns the path of the solovip under test. The first call builds it.
func Binary() (string, error) { return buildOnce() }

func program(tb testing.TB) string {
	tb.Helper()
	path, err := Binary()
	if err != nil {
		tb.Fatal(err)
	}
	return path
}

func build() (string, error) {
	if path := os.Getenv(BinaryEnv); path != "" {
		return path, nil
	}
	name, cgo := "program", "0" // as it is shipped
	if load.Raced() {
		name, cgo = "raced-program", "1"
	}
	dir, err := load.Built(name, func(dir string) error {
		path := filepath.Join(dir, "solovip")
		cmd := command("go", "build", "-tags", "urfave_cli_no_docs", "-o", path+".built", "github.com/solovip/solovip/cmd/solovip")
		cmd.Env = append(os.Environ(), "CGO_ENABLED="+cgo)
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("build solovip: %w: %s", err, out)
		}
		return install(path+".built", path)
	})
	if err != nil {
		return "", err
	}
	path := filepath.Join(dir, "solovip")
	// A benchmark measures each daemon's share of the pages that it uses, and a test process that maps them too would lower that share.
	if bench := flag.Lookup("test.bench"); bench != nil && bench.Value.String() != "" {
		return path, nil
	}
	return path, keepInMemory(path)
}

// keepInMemory locks a program in the page cache until this process ends.
//
// Some hosts drop unused pages within a minute, and a daemon locks its own code only after its start. A daemon that has just started would
// then read its code from a disk that other tests keep busy, and stand still for seconds. A scenario that wants this fault has the step
// reclaim-memory, which runs a copy of the program.
func keepInMemory(path string) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil {
		return err
	}
	pages, err := syscall.Mmap(int(file.Fd()), 0, int(info.Size()), syscall.PROT_READ, syscall.MAP_SHARED)
	if err != nil {
		return fmt.Errorf("map %s: %w", path, err)
	}
	_ = syscall.Mlock(pages) // an ordinary user may not lock this much, and the tests work without the lock on a quiet machine
	return nil
}

// install writes a program as dpkg does, 32 KiB at a time. Linux keeps the linker's own file in pieces of megabytes, and
// counts a whole piece as the memory of a process that uses one page of it.
func install(from, to string) error {
	program, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	syscall.ForkLock.RLock() // a process that is started meanwhile would keep the file open for writing, and it could not be run
	defer syscall.ForkLock.RUnlock()
	file, err := os.OpenFile(to, os.O_CREATE|os.O_WRONLY, 0o755)
	if err != nil {
		return err
	}
	for piece := range slices.Chunk(program, 32<<10) {
		if _, err = file.Write(piece); err != nil {
			break
		}
	}
	return errors.Join(err, file.Close())
}
