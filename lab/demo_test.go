package lab_test

import (
	"os"
	"os/exec"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"
)

// refuseMounts does to the processes that this test starts what Ubuntu 24.04 does in the namespace of an ordinary user.
func refuseMounts(t *testing.T) {
	t.Helper()
	runtime.LockOSThread() // never unlocked: the filter is the thread's, which ends with the test
	filter := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS}, // the number of the call
		{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: unix.SYS_MOUNT, Jf: 1},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ERRNO | uint32(unix.EACCES)},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ALLOW},
	}
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		t.Fatal(err)
	}
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	if _, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, 0, uintptr(unsafe.Pointer(&program))); errno != 0 {
		t.Skipf("needs seccomp filters: %v", errno)
	}
}

// copyForAll returns a copy of the test's binary that every user may run.
func copyForAll(t *testing.T) string {
	t.Helper()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	if out, err := exec.Command("sh", "-ec", `chmod 755 "$1" "$1/.."; install "$0" "$1/solovip"`, self, dir).CombinedOutput(); err != nil {
		t.Fatalf("copy the binary: %v: %s", err, out)
	}
	return dir + "/solovip"
}

func TestDemoWithoutRightsSaysSudoOnce(t *testing.T) {
	const nobody = 65534
	demo := exec.CommandContext(t.Context(), copyForAll(t), "lab", "demo")
	if os.Geteuid() == 0 {
		demo.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: nobody, Gid: nobody}}
	}
	refuseMounts(t)
	out, err := demo.CombinedOutput()
	if err == nil {
		t.Error("the demo has passed")
	}
	for _, want := range []string{"run the lab as root", "sudo " + demo.Path + " lab demo"} {
		if n := strings.Count(string(out), want); n != 1 {
			t.Errorf("the demo says %q %d times: %v\n%s", want, n, err, out)
		}
	}
}
