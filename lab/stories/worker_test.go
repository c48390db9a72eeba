package stories_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/solovip/solovip/internal/testing/await"
)

const aloneConf = `global_defs {
    vrrp_version 3
}
vrrp_instance VI_1 {
    interface eth0
    state BACKUP
    priority 100
    virtual_router_id 21
    advert_int 0.3
    virtual_ipaddress {
        192.168.60.30/24 dev eth0
    }
}
guard sleeper {
    protects VI_1
    start "/bin/sh @DIR@/serve"
    stop "/bin/sh -c 'kill $(cat @DIR@/pid)'"
    status "/bin/sh -c 'kill -0 $(cat @DIR@/pid)'"
}
`

// serve is a service that writes down its process ID.
const serve = "echo $$ > @DIR@/pid\nexec sleep 1000\n"

// alone returns a single load balancer that holds its address and guards a service.
func alone(t *testing.T) (m *machine, conf string) {
	t.Helper()
	return aloneWith(t, aloneConf)
}

// patientConf is aloneConf for stories about a take-over. The next program has two advert intervals to start in, and on a small
// machine it may need more than 0.6 s.
var patientConf = strings.Replace(aloneConf, "advert_int 0.3", "advert_int 1.5", 1)

// aloneWith is alone with another configuration.
func aloneWith(t *testing.T, text string) (m *machine, conf string) {
	t.Helper()
	b := newBench(t, "192.168.60")
	m = b.machine("n1", 11)
	m.write("serve", serve, 0o644)
	conf = m.write("solovip.conf", text, 0o644)
	m.solovip(conf)
	b.await(20*time.Second, "n1 holds the address, and its service runs", func() bool { return m.has("192.168.60.30", "") && m.serves() }, m)
	return m, conf
}

// awaitStarted waits until the node has seen that its guarded service runs. Before that it refuses a take-over.
func (m *machine) awaitStarted() {
	m.b.t.Helper()
	m.b.await(await.Patience, "the start is complete", func() bool {
		return strings.Contains(strings.Join(strings.Fields(m.says("--json")), ""), `"guards":"running"`)
	}, m)
}

// number returns the process ID in a file; 0: there is none.
func (m *machine) number(file string) int {
	text, _ := os.ReadFile(filepath.Join(m.dir, file))
	n, _ := strconv.Atoi(strings.TrimSpace(string(text)))
	return n
}

// serves reports whether the guarded service runs.
func (m *machine) serves() bool { return lives(m.number("pid")) }

// lives reports whether the process runs. A zombie does not count.
func lives(pid int) bool {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	return pid > 0 && err == nil && !strings.Contains(string(stat), ") Z ")
}

// TestWorkerKilled kills the worker of a node that is alone. The next worker cleans up, and then takes the claim again.
func TestWorkerKilled(t *testing.T) {
	t.Parallel()
	m, _ := alone(t)
	worker, service := m.number("run/control.lock"), m.number("pid")
	if err := syscall.Kill(worker, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	m.b.await(20*time.Second, "another worker holds it, and has started the service anew", func() bool {
		return m.number("run/control.lock") != worker && m.number("pid") != service && m.has("192.168.60.30", "") && m.serves()
	}, m)
	m.stop()
	if code := m.cmd.ProcessState.ExitCode(); code != 0 || m.has("192.168.60.30", "") || m.serves() {
		t.Errorf("stopped with %d; address on: %t, service runs: %t\n%s", code, m.has("192.168.60.30", ""), m.serves(), m.tail())
	}
}

// TestWorkerKilledAndConfigurationBroken does the same after somebody has broken the configuration file. The cleaning
// up uses what the worker has recorded. The node then exits instead of trying forever.
func TestWorkerKilledAndConfigurationBroken(t *testing.T) {
	t.Parallel()
	m, conf := alone(t)
	if err := os.WriteFile(conf, []byte("vrrp_instance VI_1 {\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := syscall.Kill(m.number("run/control.lock"), syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	select {
	case <-m.done:
	case <-time.After(20 * time.Second):
		t.Fatalf("the node does not end:\n%s", m.tail())
	}
	if code := m.cmd.ProcessState.ExitCode(); code != 2 || m.has("192.168.60.30", "") || m.serves() {
		t.Errorf("ended with %d, want 2; address on: %t, service runs: %t\n%s", code, m.has("192.168.60.30", ""), m.serves(), m.tail())
	}
}

// TestCleanUp kills all processes of a daemon at once, and cleans up as systemd does after a unit has ended. By then
// the service is the child of another process.
func TestCleanUp(t *testing.T) {
	t.Parallel()
	m, _ := alone(t)
	worker := m.number("run/control.lock")
	for _, pid := range []int{m.cmd.Process.Pid, worker} { // frozen first, so that neither notices the other's end
		_ = syscall.Kill(pid, syscall.SIGSTOP)
	}
	cleanUp := func(env ...string) (string, error) {
		bin, err := binary()
		if err != nil {
			t.Fatal(err)
		}
		cmd := exec.Command("ip", "netns", "exec", m.b.ns("n1"), bin, "node", "--clean-up", "--run-dir", filepath.Join(m.dir, "run"))
		cmd.Env = append(os.Environ(), env...)
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
	if out, err := cleanUp(); err == nil || !strings.Contains(out, "another solovip") || !m.serves() {
		t.Errorf("a daemon that is there is not refused: %v, %s", err, out)
	}
	_ = syscall.Kill(m.cmd.Process.Pid, syscall.SIGKILL)
	<-m.done
	// The worker is frozen and still has the run directory.
	if out, err := cleanUp("SERVICE_RESULT=watchdog"); err != nil {
		t.Errorf("clean up: %v, %s", err, out)
	}
	if m.has("192.168.60.30", "") || m.serves() {
		t.Errorf("left: address %t, service %t", m.has("192.168.60.30", ""), m.serves())
	}
	m.b.await(await.Patience, "the worker's end", func() bool { return !lives(worker) }, m)
}

// TestReloadDuringAPause: a reload that would stop a paused service is refused until the pause is over.
func TestReloadDuringAPause(t *testing.T) {
	t.Parallel()
	m, _ := alone(t)
	m.must("guard", "pause", "VI_1")
	m.write("solovip.conf", strings.Replace(aloneConf, "priority 100", "priority 101", 1), 0o644)
	m.must("node", "--reload")
	m.write("solovip.conf", strings.Replace(aloneConf, "guard sleeper", "guard renamed", 1), 0o644)
	if out, code := m.command("node", "--reload"); code == 0 || !strings.Contains(out, "solovip guard resume VI_1") {
		t.Fatalf("during the pause: %d, %s", code, out)
	}
	m.must("guard", "resume", "VI_1")
	m.must("node", "--reload")
	m.stop()
}

// TestNotifyAtATakeOver: the next program does not repeat a state. It tells an instance that is no longer in the file so.
func TestNotifyAtATakeOver(t *testing.T) {
	t.Parallel()
	b := newBench(t, "192.168.64")
	m := b.machine("n1", 11)
	m.write("any", "#!/bin/sh\necho $2 $3 >>@DIR@/told\n", 0o755)
	instance := func(id int) string { // it stays BACKUP for two minutes
		return fmt.Sprintf("vrrp_instance VI_%d {\ninterface eth0\nvirtual_router_id %[1]d\nadvert_int 40\nnotify @DIR@/any\nvirtual_ipaddress {\n192.168.64.10%[1]d\n}\n}\n", id)
	}
	told := func() []string {
		text, _ := os.ReadFile(filepath.Join(m.dir, "told"))
		return slices.Sorted(strings.Lines(string(text)))
	}
	m.solovip(m.write("a.conf", instance(1)+instance(2), 0o644))
	b.await(20*time.Second, "both are told", func() bool { return len(told()) == 2 }, m)
	// The new instance takes over the old one's address, because an upgrade that would drop a VIP is refused.
	m.write("a.conf", instance(1)+strings.Replace(instance(3), ".103", ".102", 1), 0o644)
	m.must("node", "--take-over") // with nothing held it returns before the instances have a state
	b.await(await.Patience, "the new instance is told", func() bool { return slices.Contains(told(), "VI_3 BACKUP\n") }, m)
	m.stop()
	if got, want := strings.Join(told(), ""), "VI_1 BACKUP\nVI_1 STOP\nVI_2 BACKUP\nVI_2 FAULT\nVI_3 BACKUP\nVI_3 STOP\n"; got != want {
		t.Errorf("the scripts were told\n%swant\n%s", got, want)
	}
}
