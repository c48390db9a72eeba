package smallpages

import (
	"fmt"
	"os"
	"os/exec"
	"testing"

	"golang.org/x/sys/unix"
)

// TestMain makes the test binary run as a node, its worker, or their script. Each prints its setting.
func TestMain(m *testing.M) {
	if len(os.Args) != 2 || os.Args[1][0] == '-' {
		os.Exit(m.Run())
	}
	switch os.Args[1] {
	case "node":
		fmt.Print(run("worker", Environ()...))
		fallthrough
	case "worker":
		done := Usual()
		Usual()() // another script was started at the same time
		fmt.Print(run("script"))
		done()
	}
	fmt.Printf("%s %d%s, ", os.Args[1], refused(), os.Getenv(inheritedName))
}

func run(as string, env ...string) string {
	cmd := exec.Command("/proc/self/exe", as)
	cmd.Env = append(os.Environ(), env...)
	out, err := cmd.Output()
	if err != nil {
		return err.Error()
	}
	return string(out)
}

func refused() int {
	off, _ := unix.PrctlRetInt(unix.PR_GET_THP_DISABLE, 0, 0, 0, 0) // the test fails if this does
	return off
}

// TestSmallPages: only the processes of a node are without huge pages. Their scripts have the setting with which it was started.
func TestSmallPages(t *testing.T) {
	defer refuse(uintptr(refused())) //nolint:errcheck // it works below
	for usual := range 2 {
		if err := refuse(uintptr(usual)); err != nil {
			t.Fatal(err)
		}
		want := fmt.Sprintf("script %d, worker 1, script %[1]d, node 1, status %[1]d, ", usual)
		if got := run("node") + run("status"); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
