package cluster

import (
	"cmp"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/internal/testing/await"
	"github.com/solovip/solovip/internal/testing/needs"
)

// tailOfLog is how many bytes of each log a failed test prints. The logs of three hosts fit into the report of `make test`.
const tailOfLog = 3000

type daemon struct {
	process *os.Process
	ended   chan struct{}
}

// StartNode starts `solovip node`, and does not wait for it.
func (h *Host) StartNode() {
	h.tb.Helper()
	solovip := cmp.Or(h.Program, program(h.tb))
	argv := []string{solovip, "node", "-f", h.Path(ConfFile), "--run-dir", h.Path("run"), "--state-dir", h.Path("state")}
	if !h.network.quiet {
		argv = append(argv, "-D")
	}
	h.start(argv...)
}

// StartWitness starts `solovip witness`, and does not wait for it.
func (h *Host) StartWitness() {
	h.tb.Helper()
	solovip := cmp.Or(h.Program, program(h.tb))
	h.start(solovip, "witness", "-f", h.Path(ConfFile), "--run-dir", h.Path("run"), "--state-dir", h.Path("state"))
}

// StartKeepalived starts the real keepalived, for VRRP alone. It skips the test where that is not installed.
func (h *Host) StartKeepalived() {
	h.tb.Helper()
	needs.Programs(h.tb, "keepalived")
	h.start("keepalived", "-n", "-l", "-P", "-f", h.Path(ConfFile), "-p", h.Path("k.pid"), "-r", h.Path("v.pid"))
}

func (h *Host) start(argv ...string) {
	h.tb.Helper()
	log, err := os.OpenFile(h.Path("log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		h.tb.Fatal(err)
	}
	defer log.Close()
	cmd := command(h.inside(argv...)...)
	cmd.Stdout = log
	cmd.Stderr = log
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // what it sends to its group must not reach the test
	if err := cmd.Start(); err != nil {
		h.tb.Fatal(err)
	}
	ended := make(chan struct{})
	h.daemon = &daemon{process: cmd.Process, ended: ended}
	go func() {
		_ = cmd.Wait() // the log says how it ended
		close(ended)
	}()
}

// Stop stops the daemon in order, and waits until it has ended.
func (h *Host) Stop() {
	h.tb.Helper()
	if err := h.daemon.process.Signal(syscall.SIGTERM); err != nil {
		h.tb.Fatalf("stop %s: %v", h.Name, err)
	}
	select {
	case <-h.daemon.ended:
	case <-time.After(await.Patience):
		h.tb.Fatalf("%s does not stop", h.Name)
	}
}

// HasExited reports whether the daemon that was started last has ended.
func (h *Host) HasExited() bool {
	select {
	case <-h.daemon.ended:
		return true
	default:
		return false
	}
}

// KillSupervisor kills the daemon's first process, and leaves its workers.
func (h *Host) KillSupervisor() {
	h.tb.Helper()
	if err := h.daemon.process.Kill(); err != nil {
		h.tb.Fatal(err)
	}
}

// HoldSupervisorsSockets keeps the supervisor's sockets open until the test ends, even if the supervisor is killed. The kernel does the
// same while one thread of a killed process is still waiting for a disk.
func (h *Host) HoldSupervisorsSockets() {
	h.tb.Helper()
	pid := h.daemon.process.Pid
	supervisor, err := unix.PidfdOpen(pid, 0)
	if err != nil {
		h.tb.Fatal(err)
	}
	defer unix.Close(supervisor)
	links, _ := filepath.Glob("/proc/" + strconv.Itoa(pid) + "/fd/*") // the pattern is valid
	held := 0
	for _, link := range links {
		target, _ := os.Readlink(link) // the supervisor may have closed it meanwhile
		number, err := strconv.Atoi(filepath.Base(link))
		if err != nil || !strings.HasPrefix(target, "socket:") {
			continue
		}
		if socket, err := unix.PidfdGetfd(supervisor, number, 0); err == nil {
			held++
			h.tb.Cleanup(func() { _ = unix.Close(socket) })
		}
	}
	if held == 0 {
		h.tb.Fatalf("cannot copy any socket of the supervisor on %s", h.Name)
	}
}

// Log returns all that the host's daemons have logged.
func (h *Host) Log() string {
	text, _ := os.ReadFile(h.Path("log")) // there is none before the first start
	await.Note(h.tb, "the log of "+h.Name, string(text))
	return string(text)
}

// killAll kills the processes in the host's namespace. Unlike the daemon's process group, these include guarded services.
func (h *Host) killAll() {
	h.tb.Helper()
	if h.daemon != nil {
		_ = h.daemon.process.Kill() // it may have ended, or not have entered the namespace yet
		<-h.daemon.ended
	}
	h.network.Await("the processes of "+h.Name+" end", func() bool {
		pids := h.processes()
		for _, pid := range pids {
			_ = syscall.Kill(pid, syscall.SIGKILL) // it may have ended
		}
		return len(pids) == 0
	})
}

func (h *Host) processes() (pids []int) {
	h.tb.Helper()
	for word := range strings.FieldsSeq(h.network.run("ip", "netns", "pids", h.network.Namespace(h.Name))) {
		pid, err := strconv.Atoi(word)
		if err == nil && pid != os.Getpid() { // the test's own main thread may have entered the namespace
			pids = append(pids, pid)
		}
	}
	return pids
}

func (h *Host) cleanUp() {
	if h.daemon == nil {
		return
	}
	if h.tb.Failed() {
		log := h.Log()
		h.tb.Logf("log of %s:\n%s", h.Name, log[max(0, len(log)-tailOfLog):])
	}
	h.killAll()
}
