package cluster

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"testing"

	"github.com/solovip/solovip/internal/await"
)

// BinaryEnv names the environment variable with the path of solovip where it cannot be built, as in a virtual machine.
const BinaryEnv = "SOLOVIP_BINARY"

//nolint:gochecknoglobals // all tests of a process share one build
var (
	buildOnce = sync.OnceValues(build)
	buildDir  string // empty: nothing was built
)

// Main runs the tests of a package, eight at a time, and then removes the solovip that they have built. It returns the exit code.
func Main(m *testing.M) int {
	await.Together(8)
	code := m.Run()
	if buildDir != "" {
		_ = os.RemoveAll(buildDir) // a temporary directory
	}
	return code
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
	dir, err := os.MkdirTemp("", "solovip-stories-")
	if err != nil {
		return "", err
	}
	buildDir = dir
	path := filepath.Join(dir, "solovip")
	cmd := command("go", "build", "-tags", "urfave_cli_no_docs", "-o", path+".built", "github.com/solovip/solovip/cmd/solovip")
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0") // as it is shipped
	out, err := cmd.CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("build solovip: %w: %s", err, out)
	}
	return path, install(path+".built", path)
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
