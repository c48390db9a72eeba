package stories_test

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/solovip/solovip/internal/testing/await"
	"github.com/solovip/solovip/internal/testing/load"
	"github.com/solovip/solovip/internal/testing/needs"
	"github.com/solovip/solovip/lab/cluster"
)

// systemd is a real systemd as the first process in namespaces of its own, with the unit that solovip ships.
type systemd struct {
	b   *bench
	pid int
}

// ownLink begins a script for systemd's namespaces. It adds an interface for the virtual address.
const ownLink = `set -e
ip link set lo up
ip link add eth0 type veth peer name peer
ip addr add 192.168.61.11/24 dev eth0
ip link set eth0 up
ip link set peer up
mount --make-rprivate /
`

// bootScript prepares the namespaces, so that systemd finds nothing of the host to start.
const bootScript = ownLink + startSystemd

const startSystemd = `
mount -t proc proc /proc
mount -t tmpfs tmpfs /run
mount -t cgroup2 cgroup2 /sys/fs/cgroup
exec env -i PATH="$PATH" container=lab SYSTEMD_UNIT_PATH="$1:/run/systemd/system" SYSTEMD_LOG_TARGET=console \
    /lib/systemd/systemd --system --unit=lab.target
`

const unitConf = `vrrp_instance VI_1 {
    interface eth0
    state BACKUP
    priority 100
    virtual_router_id 21
    virtual_ipaddress {
        192.168.61.30/24 dev eth0
    }
}
guard web {
    protects VI_1
    systemd web.service
}
`

// bootSystemd starts it.
func bootSystemd(t *testing.T) *systemd {
	t.Helper()
	return bootSystemdWith(t, unitConf)
}

// bootSystemdWith is bootSystemd with another configuration.
func bootSystemdWith(t *testing.T, conf string) *systemd {
	t.Helper()
	load.Take(t, load.Cluster)
	dir := t.TempDir()
	bin, err := binary()
	if err != nil {
		t.Fatal(err)
	}
	units := filepath.Join(dir, "units")
	for name, text := range map[string]string{
		"solovip.conf":          conf,
		"units/lab.target":      "[Unit]\nDefaultDependencies=no\n",
		"units/web.service":     "[Unit]\nDefaultDependencies=no\n[Service]\nExecStart=/bin/sleep 100000\n",
		"units/solovip.service": shippedUnit(t, bin, filepath.Join(dir, "solovip.conf"), filepath.Join(dir, "state")),
	} {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return boot(t, bootScript, units)
}

// boot starts a systemd by a script, in namespaces of its own. If that is impossible here, the test is skipped.
func boot(tb testing.TB, script, arg string) *systemd {
	tb.Helper()
	load.Take(tb, load.Cluster)
	needs.Systemd(tb)
	b := &bench{t: tb, dir: tb.TempDir()}
	group := controlGroup(tb)
	var said bytes.Buffer
	cmd := exec.Command("/bin/sh", "-c", script, "boot", arg)
	cmd.Stdout, cmd.Stderr = &said, &said
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Setsid: true, UseCgroupFD: true, CgroupFD: int(group.Fd()),
		Cloneflags: syscall.CLONE_NEWNS | syscall.CLONE_NEWPID | syscall.CLONE_NEWIPC | syscall.CLONE_NEWUTS | syscall.CLONE_NEWCGROUP | syscall.CLONE_NEWNET,
	}
	if err := cmd.Start(); err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() {
		_ = cmd.Process.Kill() // this also ends everything in its namespaces
		_ = cmd.Wait()
		if tb.Failed() {
			tb.Logf("systemd says:\n%s", said.String())
		}
	})
	s := &systemd{b, cmd.Process.Pid}
	b.await(20*time.Second, "systemd answers", func() bool { _, err := s.in("systemctl", "is-active", "lab.target"); return err == nil })
	return s
}

// shippedUnit returns the shipped unit, changed to use the program and configuration under test, and without what needs
// a complete system.
func shippedUnit(t *testing.T, bin, conf, state string) string {
	t.Helper()
	text, err := os.ReadFile("../../deploy/systemd/solovip.service")
	if err != nil {
		t.Fatal(err)
	}
	unit := strings.NewReplacer("/usr/bin/solovip", bin, "/etc/solovip/solovip.conf", conf+" --state-dir "+state,
		"[Unit]\n", "[Unit]\nDefaultDependencies=no\n", "\nProtect", "\n#Protect", "\nStateDirectory", "\n#StateDirectory").Replace(string(text))
	if !strings.Contains(unit, "ExecStart="+bin) {
		t.Fatal("the unit does not start /usr/bin/solovip")
	}
	return unit
}

// controlGroup creates a cgroup (version 2). When the test ends, it removes the cgroup with everything that systemd has
// created in it.
func controlGroup(tb testing.TB) *os.File {
	tb.Helper()
	mounts, err := os.ReadFile("/proc/self/mounts")
	if err != nil {
		tb.Fatal(err)
	}
	for line := range strings.Lines(string(mounts)) {
		words := strings.Fields(line)
		if words[2] != "cgroup2" {
			continue
		}
		path := filepath.Join(words[1], "stories-"+rand.Text())
		if err := os.Mkdir(path, 0o755); err != nil {
			tb.Skipf("needs a cgroup of its own: %v", err)
		}
		tb.Cleanup(func() { _ = exec.Command("find", path, "-depth", "-type", "d", "-exec", "rmdir", "{}", ";").Run() })
		dir, err := os.Open(path)
		if err != nil {
			tb.Fatal(err)
		}
		tb.Cleanup(func() { dir.Close() })
		return dir
	}
	tb.Skip("no control groups of version 2 are mounted")
	return nil
}

// has reports whether eth0 has the address. A host that is off has none.
func (s *systemd) has(addr string) bool {
	has, err := cluster.HasAddress(fmt.Sprintf("/proc/%d/ns/net", s.pid), addr, "")
	await.Note(s.b.t, fmt.Sprintf("the host of systemd %d has %s", s.pid, addr), has)
	return err == nil && has
}

// in runs a command in systemd's namespaces.
func (s *systemd) in(args ...string) (string, error) {
	out, err := exec.Command("nsenter", append([]string{"-t", strconv.Itoa(s.pid), "-n", "-m", "-r", "-w", "-p", "-i", "-u", "-C", "--"}, args...)...).CombinedOutput()
	await.Note(s.b.t, fmt.Sprintf("the host of systemd %d$ %s", s.pid, strings.Join(args, " ")), string(out))
	return strings.TrimSpace(string(out)), err
}

// must runs a command that has to succeed, and returns what it prints.
func (s *systemd) must(args ...string) string {
	s.b.t.Helper()
	out, err := s.in(args...)
	if err != nil {
		s.b.t.Fatalf("%v: %v\n%s", args, err, out)
	}
	return out
}

// giveCPUWeight gives a running node the share of the CPU that CPUWeight=1000 in its unit asks for. Call it before a live upgrade of a
// holder, whose new program has to start within the rest of the permission.
//
// The hosts of a test have no CPU controller, so systemd ignores that setting. The kernel then shares the CPU evenly among the sessions
// of all tests that run, and a start can take seconds. A session with the nice value -10 gets about ten shares, as the unit would.
func (s *systemd) giveCPUWeight() {
	// This fails if no node runs here, or if the kernel does not share the CPU by sessions. There is nothing to set in either case.
	_, _ = s.in("sh", "-c", "echo -10 >/proc/$(systemctl show -P MainPID solovip)/autogroup")
}

// property returns a property of the unit.
func (s *systemd) property(name string) string {
	text, err := s.in("systemctl", "show", "solovip", "-p", name, "--value")
	if err != nil {
		return err.Error()
	}
	return text
}

// holds reports whether the address is there and whether the guarded unit runs.
func (s *systemd) holds() (address, service bool) {
	addrs, err := s.in("ip", "-o", "addr", "show", "eth0")
	active, _ := s.in("systemctl", "is-active", "web")
	return err == nil && strings.Contains(addrs, "192.168.61.30"), active == "active"
}

func (s *systemd) awaitHeld(held bool) time.Duration {
	s.b.t.Helper()
	return s.b.await(30*time.Second, fmt.Sprintf("address and service: %t", held), func() bool {
		address, service := s.holds()
		return address == held && service == held
	})
}

// TestShippedUnit runs the unit under a real systemd. An upgrade keeps address and service. systemd does not notice
// when a worker is killed and replaced. If guardian and worker are both frozen, systemd stops the guarded service,
// which nobody else can, and restarts both.
func TestShippedUnit(t *testing.T) {
	t.Parallel()
	s := bootSystemd(t)
	if out, err := s.in("systemctl", "start", "solovip"); err != nil {
		t.Fatalf("start: %v: %s", err, out)
	}
	s.awaitHeld(true)
	guardian := s.property("MainPID")
	bin, _ := binary()
	worker := func() string { pid, _ := s.in("cat", "/run/solovip/control.lock"); return pid }

	s.b.await(30*time.Second, "the node has seen the end of the unit's start", func() bool { // before that it refuses a take-over
		out, _ := s.in(bin, "status", "--json") // the exit code is the verdict
		out = strings.Join(strings.Fields(out), "")
		return strings.Contains(out, `"guards":"`) && !strings.Contains(out, `"guards":"starting"`)
	})
	if out, err := s.in(bin, "node", "--take-over"); err != nil {
		t.Fatalf("take over: %v: %s", err, out)
	}
	if address, service := s.holds(); !address || !service {
		t.Errorf("after the take-over: address on: %t, service runs: %t", address, service)
	}
	former := worker()
	if out, err := s.in("kill", "-KILL", former); err != nil {
		t.Fatalf("kill the worker: %v: %s", err, out)
	}
	s.b.await(20*time.Second, "another worker", func() bool { now := worker(); return now != "" && now != former })
	s.awaitHeld(true)
	if now := s.property("MainPID"); now != guardian || s.property("NRestarts") != "0" {
		t.Errorf("systemd has had to start it %s times, main process %s, want %s", s.property("NRestarts"), now, guardian)
	}

	if out, err := s.in("kill", "-STOP", guardian, worker()); err != nil {
		t.Fatalf("freeze both: %v: %s", err, out)
	}
	took := s.awaitHeld(false)
	t.Logf("frozen, all was stopped after %v", took.Round(time.Millisecond))
	s.b.await(20*time.Second, "a restart", func() bool { return s.property("NRestarts") == "1" && s.property("ActiveState") == "active" })
	s.awaitHeld(true)

	if out, err := s.in("systemctl", "stop", "solovip"); err != nil {
		t.Fatalf("stop: %v: %s", err, out)
	}
	if address, service := s.holds(); address || service || s.property("Result") != "success" {
		t.Errorf("stopped with %s; address on: %t, service runs: %t", s.property("Result"), address, service)
	}
}
