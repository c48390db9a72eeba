package guard

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/internal/testing/load"
	"github.com/solovip/solovip/lab/vm"
	"github.com/solovip/solovip/lab/vmtest"
)

// kernelEnv names the kernel whose system calls the tests get: see filterCalls.
const kernelEnv = "GUARD_TEST_KERNEL"

// filterCalls makes this process and its children get the answers of an older kernel; with an empty name it does nothing.
// System calls are numbered in the order in which Linux got them, since 5.1 alike on all architectures.
func filterCalls(kernel string) error {
	if kernel == "" {
		return nil
	}
	unknown, ok := map[string]uint32{"4.18": unix.SYS_PIDFD_SEND_SIGNAL, "5.4": unix.SYS_CLOSE_RANGE}[kernel]
	if !ok {
		return fmt.Errorf("%s=%s is not known", kernelEnv, kernel)
	}
	const number, second, cloneArgs = 0, 24, 64 // offsets in struct seccomp_data; the size of struct clone_args before 5.5
	load := func(offset uint32) unix.SockFilter {
		return unix.SockFilter{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS, K: offset}
	}
	unless := func(test uint16, k uint32, skip uint8) unix.SockFilter {
		return unix.SockFilter{Code: unix.BPF_JMP | test | unix.BPF_K, K: k, Jf: skip}
	}
	refuse := func(errno unix.Errno) unix.SockFilter {
		return unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ERRNO | uint32(errno)}
	}
	filter := []unix.SockFilter{
		load(number), unless(unix.BPF_JGE, unknown, 1), refuse(unix.ENOSYS),
		load(number), unless(unix.BPF_JEQ, unix.SYS_PIDFD_OPEN, 3), load(second), unless(unix.BPF_JGT, 0, 1), refuse(unix.EINVAL), // any flag
		load(number), unless(unix.BPF_JEQ, unix.SYS_CLONE3, 3), load(second), unless(unix.BPF_JGT, cloneArgs, 1), refuse(unix.ENOSYS),
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ALLOW},
	}
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		return err
	}
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	if thread, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, unix.SECCOMP_FILTER_FLAG_TSYNC, uintptr(unsafe.Pointer(&program))); thread != 0 {
		return fmt.Errorf("filter system calls: %w", errno)
	}
	if _, err := unix.PidfdOpen(os.Getpid(), unix.PIDFD_NONBLOCK); err == nil {
		return fmt.Errorf("the filter for %s has no effect", kernel)
	}
	return nil
}

// followers chooses a test of each way to follow and to signal a process.
const followers = "-test.run=^(TestASuccessorTakesOver|TestControlGroupFollowsADaemon|TestADaemonGetsItsSignals)$"

// commandTests chooses all tests of guards with commands.
func commandTests(t *testing.T) string {
	t.Helper()
	var names []string
	for _, file := range []string{"adopt", "cgroup", "family", "guard", "health", "service"} {
		text, err := os.ReadFile(file + "_test.go")
		check(t, err)
		for _, m := range regexp.MustCompile(`(?m)^func (Test\w+)\(t `).FindAllStringSubmatch(string(text), -1) {
			names = append(names, m[1])
		}
	}
	return "-test.run=^(" + strings.Join(names, "|") + ")$"
}

// withOlderCalls runs tests again for each kernel that filterCalls knows.
func withOlderCalls(t *testing.T, flags ...string) {
	t.Helper()
	for _, kernel := range []string{"4.18", "5.4"} {
		t.Run(kernel, func(t *testing.T) {
			t.Parallel()
			cmd := exec.CommandContext(t.Context(), os.Args[0], append(flags, "-test.v")...)
			cmd.Env = append(os.Environ(), kernelEnv+"="+kernel)
			if out, err := cmd.CombinedOutput(); err != nil || !strings.Contains(string(out), "--- PASS: TestADaemonGetsItsSignals") {
				t.Errorf("%v:\n%s", err, out)
			}
		})
	}
}

func TestWithOlderCalls(t *testing.T) { withOlderCalls(t, followers) }

func TestAllWithOlderCalls(t *testing.T) {
	load.Take(t, load.BootedHosts)
	withOlderCalls(t, commandTests(t))
}

// Linux 5.10 has no cgroup.kill. RHEL 8 also has the system calls of 4.18, and control groups only of version 1.
func TestOnTheOldestKernel(t *testing.T) {
	load.SearchOnly(t, load.Emulator)
	load.Take(t, load.Emulator)
	const lacking = "-test.skip=Nginx|^TestPIDFileDoesNotAnswer$" // the machine has neither nginx nor FUSE
	oldest := vm.Machine{Oldest: true, Fast: true, Env: []string{"CI=true"}, Programs: []string{"setsid", "ss", "/bin/true", "/bin/false"}, Modules: []string{"tcp_diag"}}
	t.Run("as it is", func(t *testing.T) { vmtest.Again(t, oldest, commandTests(t), lacking) })
	t.Run("like RHEL 8", func(t *testing.T) {
		m := oldest
		m.Command = []string{"sh", "-ec", `umount /sys/fs/cgroup; mount -t tmpfs none /sys/fs/cgroup; mkdir /sys/fs/cgroup/systemd
mount -t cgroup -o none,name=systemd none /sys/fs/cgroup/systemd; exec env ` + kernelEnv + `=4.18 "$@"`, "rhel"}
		vmtest.Again(t, m, "-test.run=ControlGroup|^Test(ASuccessorTakesOver|ADaemonGetsItsSignals|PIDFile)$")
	})
}
