package orphans

import (
	"os"
	"os/exec"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/control"
)

// Services are orphans only if their worker is ending, and no other one has the run directory.
func TestWhoseServicesAreOrphans(t *testing.T) {
	s := Services{RunDir: t.TempDir()}
	worker := exec.CommandContext(t.Context(), "true")
	if err := worker.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = worker.Wait() })
	if err := unix.Waitid(unix.P_PID, worker.Process.Pid, nil, unix.WEXITED|unix.WNOWAIT, nil); err != nil {
		t.Fatal(err)
	}
	if !s.orphanedBy(worker.Process.Pid) {
		t.Error("the services of a worker that has exited are spared")
	}
	socket, err := control.Listen(s.RunDir)
	if err != nil {
		t.Fatal(err)
	}
	defer socket.Close()
	if s.orphanedBy(worker.Process.Pid) {
		t.Error("the services of the next worker would be killed")
	}
	if s.orphanedBy(os.Getpid()) {
		t.Error("the services of a living worker would be killed")
	}
}
