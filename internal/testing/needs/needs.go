package needs

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
)

const namespaces = syscall.CLONE_NEWNET | syscall.CLONE_NEWNS | syscall.CLONE_NEWPID

// Programs skips the test unless all these programs are installed.
func Programs(tb testing.TB, programs ...string) {
	tb.Helper()
	for _, program := range programs {
		if _, err := exec.LookPath(program); err != nil {
			tb.Skipf("needs %s, which `make deps` installs as root", program)
		}
	}
}

// Root skips the test unless it runs as root.
func Root(tb testing.TB) {
	tb.Helper()
	if os.Geteuid() != 0 {
		tb.Skip("needs root")
	}
}

// Namespaces skips the test unless it runs as a root that may make namespaces and mount file systems.
func Namespaces(tb testing.TB) {
	tb.Helper()
	Root(tb)
	if err := try(tb.Context(), &syscall.SysProcAttr{Cloneflags: namespaces}, "mount --make-rprivate /"); err != nil {
		tb.Skipf("needs namespaces, which root may not make here: %v", err)
	}
}

// OwnNamespaces skips the test unless it can make namespaces: as root, or else in a user namespace.
func OwnNamespaces(tb testing.TB) {
	tb.Helper()
	if os.Geteuid() == 0 {
		Namespaces(tb)
		return
	}
	attr := &syscall.SysProcAttr{
		Cloneflags:  namespaces | syscall.CLONE_NEWUSER,
		UidMappings: []syscall.SysProcIDMap{{HostID: os.Geteuid(), Size: 1}},
		GidMappings: []syscall.SysProcIDMap{{HostID: os.Getegid(), Size: 1}},
	}
	if err := try(tb.Context(), attr, "mount --make-rprivate /"); err != nil {
		tb.Skipf("needs root or user namespaces: %v", err)
	}
}

// Systemd skips the test unless systemd can be booted in namespaces, with a cgroup of its own.
func Systemd(tb testing.TB) {
	tb.Helper()
	Namespaces(tb)
	Programs(tb, "/lib/systemd/systemd", "systemctl", "nsenter", "ip", "findmnt")
	const script = `mount --make-rprivate /; mount -t proc proc /proc
groups=$(findmnt -rn -t cgroup2 -o TARGET | head -n 1); [ -w "$groups" ] || { echo "no writable cgroup2 is mounted"; exit 1; }`
	if err := try(tb.Context(), &syscall.SysProcAttr{Cloneflags: namespaces}, script); err != nil {
		tb.Skipf("needs systemd in a container: %v", err)
	}
}

// try runs a script in new namespaces.
func try(ctx context.Context, attr *syscall.SysProcAttr, script string) error {
	cmd := exec.CommandContext(ctx, "/bin/sh", "-ec", script)
	cmd.SysProcAttr = attr
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s (%w)", strings.TrimSpace(string(out)), err)
	}
	return nil
}
