package cable

import (
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// Namespace is a new network namespace that exists as long as the test.
type Namespace struct{ file *os.File }

// New creates a namespace and moves the test's goroutine into it. The goroutine stays locked to its thread. The
// thread ends with the test, so it never runs anything else in that namespace.
func New(t *testing.T) Namespace {
	t.Helper()
	runtime.LockOSThread()
	if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
		Missing(t, "a network namespace cannot be made here (needs root): %v", err)
	}
	ns := Current(t)
	Run(t, "ip", "link", "set", "lo", "up")
	return ns
}

// Enter moves the calling goroutine into the namespace. A socket stays in the namespace in which it was opened. A
// process starts in the namespace of the goroutine that starts it.
func (ns Namespace) Enter(t *testing.T) {
	t.Helper()
	runtime.LockOSThread()
	if err := unix.Setns(int(ns.file.Fd()), unix.CLONE_NEWNET); err != nil {
		t.Errorf("enter namespace: %v", err)
	}
}

// Path returns the path of the namespace for ip link.
func (ns Namespace) Path() string {
	return fmt.Sprintf("/proc/%d/fd/%d", os.Getpid(), ns.file.Fd())
}

// Pair creates two namespaces that are joined by a cable: veth0 with 10.9.0.1/24 in the first, veth0 with 10.9.0.2/24
// in the second. They have no IPv6 addresses; Pair6 adds some. The goroutine ends up in the first namespace.
func Pair(t *testing.T) (near, far Namespace) {
	t.Helper()
	far = New(t)
	near = New(t)
	Run(t, "ip", "link", "add", "veth0", "type", "veth", "peer", "name", "veth0",
		"netns", far.Path())
	far.Enter(t)
	Run(t, "ip", "link", "set", "veth0", "addrgenmode", "none")
	Run(t, "ip", "address", "add", "10.9.0.2/24", "dev", "veth0")
	Run(t, "ip", "link", "set", "veth0", "up")
	near.Enter(t)
	Run(t, "ip", "link", "set", "veth0", "addrgenmode", "none")
	Run(t, "ip", "address", "add", "10.9.0.1/24", "dev", "veth0")
	Run(t, "ip", "link", "set", "veth0", "up")
	return near, far
}

// Pair6 is Pair, with fe80::1 and fd09::1/64 in the first namespace and fe80::2 and fd09::2/64 in the second.
func Pair6(t *testing.T) (near, far Namespace) {
	t.Helper()
	near, far = Pair(t)
	for ns, n := range map[Namespace]string{near: "1", far: "2"} {
		ns.Enter(t)
		for _, a := range []string{"fe80::", "fd09::"} {
			Run(t, "ip", "address", "add", a+n+"/64", "dev", "veth0", "nodad")
		}
	}
	near.Enter(t)
	return near, far
}

// Run runs a command in the goroutine's namespace and returns its output.
func Run(t *testing.T, name string, args ...string) string {
	t.Helper()
	if _, err := exec.LookPath(name); err != nil {
		Missing(t, "%v", err)
	}
	output, err := exec.CommandContext(t.Context(), name, args...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s %s: %v\n%s", name, strings.Join(args, " "), err, output)
	}
	return string(output)
}

// Missing ends a test that cannot run on this machine. In CI the test fails, because everything must be installed there.
func Missing(t *testing.T, format string, args ...any) {
	t.Helper()
	if os.Getenv("CI") == "true" {
		t.Fatalf(format, args...)
	}
	t.Skipf(format, args...)
}

// Current returns the namespace of the calling goroutine.
func Current(t *testing.T) Namespace {
	t.Helper()
	file, err := os.Open("/proc/thread-self/ns/net")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = file.Close() })
	return Namespace{file}
}
