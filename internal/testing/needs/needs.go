package needs

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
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

// Priorities skips the test unless it may raise priorities and lock memory.
func Priorities(tb testing.TB) {
	tb.Helper()
	Root(tb)
	if !has(unix.CAP_SYS_NICE) || !has(unix.CAP_IPC_LOCK) {
		tb.Skip("needs CAP_SYS_NICE and CAP_IPC_LOCK")
	}
}

// CleanCheck skips the test where `config check` finds an error in every file: for a root without CAP_NET_ADMIN.
func CleanCheck(tb testing.TB) {
	tb.Helper()
	if os.Geteuid() == 0 && !has(unix.CAP_NET_ADMIN) {
		tb.Skip("needs CAP_NET_ADMIN, or an ordinary user")
	}
}

// has reports whether this thread has a capability.
func has(capability int) bool {
	var sets [2]unix.CapUserData
	err := unix.Capget(&unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}, &sets[0])
	return err == nil && sets[capability/32].Effective&(1<<(capability%32)) != 0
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
		tb.Skipf("needs root, since this host restricts user namespaces: %v", err)
	}
}

// Cgroups skips the test unless it may make cgroups of version 2.
func Cgroups(tb testing.TB) {
	tb.Helper()
	Root(tb)
	if try(tb.Context(), nil, `test -w "$(findmnt -rn -t cgroup2 -o TARGET | head -n 1)"`) != nil {
		tb.Skip("needs a writable cgroup2")
	}
}

// Systemd skips the test unless systemd can be booted in namespaces, with a cgroup of its own.
func Systemd(tb testing.TB) {
	tb.Helper()
	Namespaces(tb)
	Cgroups(tb)
	Programs(tb, "/lib/systemd/systemd", "systemctl", "nsenter", "ip")
	if err := try(tb.Context(), &syscall.SysProcAttr{Cloneflags: namespaces}, "mount --make-rprivate /; mount -t proc proc /proc"); err != nil {
		tb.Skipf("needs systemd in a container: %v", err)
	}
}

// try runs a script, in the namespaces that attr asks for.
func try(ctx context.Context, attr *syscall.SysProcAttr, script string) error {
	cmd := exec.CommandContext(ctx, "/bin/sh", "-ec", script)
	cmd.SysProcAttr = attr
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%w %s", err, bytes.TrimSpace(out))
	}
	return nil
}
