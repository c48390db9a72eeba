package stories_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/solovip/solovip/internal/testing/await"
	"github.com/solovip/solovip/internal/testing/deadfs"
	"github.com/solovip/solovip/internal/testing/load"
)

// worker returns the process ID of the worker that uses the run directory.
func (m *machine) worker() int { return m.number("run/control.lock") }

// TestNobodyReadsTheLog starts a node whose log goes to a full pipe that nobody reads. The node holds its address, its
// worker is replaced when it is killed, and it stops in order. Then somebody reads the log and finds the lines that
// were kept.
func TestNobodyReadsTheLog(t *testing.T) {
	t.Parallel()
	b := newBench(t, "192.168.60")
	m := b.machine("n1", 11)
	m.write("serve", serve, 0o644)
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	if err := w.SetWriteDeadline(time.Now().Add(time.Second)); err != nil {
		t.Fatal(err)
	}
	for err == nil { // until the pipe is full
		_, err = w.Write(bytes.Repeat([]byte("x"), 4096))
	}
	_ = w.Fd() // makes writes to it block from now on
	m.log = w
	m.solovip(m.write("solovip.conf", aloneConf, 0o644))
	up := func() bool { return m.has("192.168.60.30", "") && m.serves() }
	b.await(20*time.Second, "n1 holds the address", up)
	worker := m.worker()
	if err := syscall.Kill(worker, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	b.await(20*time.Second, "another worker holds it", func() bool { return m.worker() != worker && up() })
	begun := time.Now()
	m.signal(syscall.SIGTERM)
	select {
	case <-m.done:
	case <-time.After(10 * time.Second):
		t.Fatal("it does not stop")
	}
	if code := m.cmd.ProcessState.ExitCode(); code != 0 || up() {
		t.Errorf("stopped with %d after %v; up: %t", code, time.Since(begun), up())
	}
	if text, err := io.ReadAll(r); err != nil || !bytes.HasPrefix(text, []byte("xxx")) {
		t.Errorf("%v, %.100q", err, text)
	}
}

// TestConfigurationDoesNotAnswer reloads a node while one of its configuration files does not answer, as can happen on
// a network file system. The node continues to hold, even if its worker is killed meanwhile. `--reload` reports the
// result.
func TestConfigurationDoesNotAnswer(t *testing.T) {
	t.Parallel()
	m, conf := alone(t)
	text, err := os.ReadFile(conf)
	if err != nil {
		t.Fatal(err)
	}
	write := func(more string) { m.write("solovip.conf", string(text)+more, 0o644) }
	up := func() bool { return m.has("192.168.60.30", "") && m.serves() }

	write("vrrp_instance VI_2 {\n")
	if out, code := m.command("node", "--reload"); code != 1 || !strings.Contains(out, "refused") {
		t.Errorf("a reload with errors: %d, %s", code, out)
	}
	begun := time.Now()
	if out, code := m.command("node", "--take-over"); code != 1 || !strings.Contains(out, "refused") || !strings.Contains(out,
		"the new solovip process would not be able to start") {
		t.Errorf("a new program, with errors in the file: %d after %v, %s", code, time.Since(begun), out)
	}

	pipe := filepath.Join(m.dir, "pipe")
	if err := syscall.Mkfifo(pipe, 0o600); err != nil {
		t.Fatal(err)
	}
	write("include " + pipe + "\n")
	worker := m.worker()
	m.signal(syscall.SIGHUP)
	m.b.await(await.Patience, "the status says that the configuration is being read", func() bool {
		out, code := m.command("status", "--json")
		var s struct {
			Reload struct{ Asked, Done int }
		}
		return code != 1 && json.Unmarshal([]byte(out), &s) == nil && s.Reload.Asked > s.Reload.Done
	}, m)
	m.b.never(4*time.Second, "the node lets go, or its worker ends", func() bool { return !up() || m.worker() != worker }, m)

	service := m.number("pid") // it and the address are still there when the next worker has its lock
	if err := syscall.Kill(worker, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	m.b.await(20*time.Second, "another worker holds it, by the configuration of the one before", func() bool {
		return m.worker() != worker && m.number("pid") != service && up()
	}, m)

	write("")
	if out, code := m.command("node", "--reload"); code != 0 {
		t.Errorf("a reload once the file answers: %d, %s\n%s", code, out, m.tail())
	}
	m.b.await(await.Patience, "the node holds and serves after that reload", up, m)
	m.stop()
	if _, err := os.Stat(filepath.Join(m.dir, "run", "config")); err == nil {
		t.Error("an orderly stop has left the copy of the configuration")
	}
}

// TestOwnFilesDamaged damages every file that a node keeps, in several ways, and kills the worker. The next worker
// still finds the service and the address, and holds them again.
func TestOwnFilesDamaged(t *testing.T) {
	t.Parallel()
	m, _ := alone(t)
	up := func() bool { return m.has("192.168.60.30", "") && m.serves() }
	damages := map[string]func(path string) error{
		"empty":       func(path string) error { return os.WriteFile(path, nil, 0o600) },
		"garbage":     func(path string) error { return os.WriteFile(path, []byte("{\x00"), 0o600) },
		"a directory": func(path string) error { return os.MkdirAll(filepath.Join(path, "full"), 0o700) },
		"missing":     func(string) error { return nil },
	}
	for what, damage := range damages {
		worker, service, damaged := m.worker(), m.number("pid"), 0
		// Freeze the guardian, so that the next worker starts after the damage.
		if err := syscall.Kill(m.cmd.Process.Pid, syscall.SIGSTOP); err != nil {
			t.Fatal(err)
		}
		m.b.await(await.Patience, "the guardian is frozen", func() bool { return stopped(m.cmd.Process.Pid) }, m)
		if err := syscall.Kill(worker, syscall.SIGKILL); err != nil {
			t.Fatal(err)
		}
		m.b.await(await.Patience, "the worker's end", func() bool { return !lives(worker) }, m)
		for _, dir := range []string{"run", "state"} {
			entries, err := os.ReadDir(filepath.Join(m.dir, dir))
			if err != nil {
				t.Fatal(err)
			}
			for _, e := range entries {
				path := filepath.Join(m.dir, dir, e.Name())
				if e.IsDir() || strings.HasSuffix(path, ".damaged") {
					continue
				}
				damaged++
				if err := os.Remove(path); err != nil {
					t.Fatal(err)
				}
				if err := damage(path); err != nil {
					t.Fatal(err)
				}
			}
		}
		m.signal(syscall.SIGCONT)
		m.b.await(20*time.Second, what+": another worker holds the address, and has started the service anew", func() bool {
			return m.worker() != worker && m.worker() > 0 && m.number("pid") != service && up()
		}, m)
		if lives(service) || damaged < 4 {
			t.Errorf("%s, %d files: the service of the worker before runs still: %t\n%s", what, damaged, lives(service), m.tail())
		}
	}
	m.stop()
	if code := m.cmd.ProcessState.ExitCode(); code != 0 || up() {
		t.Errorf("stopped with %d; up: %t\n%s", code, up(), m.tail())
	}
}

// TestServiceStartedByOthers starts the guarded service of a standby by hand. The node stops it within a second, and
// counts it.
func TestServiceStartedByOthers(t *testing.T) {
	t.Parallel()
	m, _ := alone(t)
	m.must("standby", "on", "--yes")
	m.b.await(20*time.Second, "the service has stopped", func() bool { return !m.serves() }, m)
	for range 2 {
		m.b.await(await.Patience, "the node has seen that it is stopped", func() bool {
			return strings.Contains(strings.Join(strings.Fields(m.says("--json")), ""), `"guards":"stopped"`)
		}, m)
		by := exec.Command("/bin/sh", filepath.Join(m.dir, "serve"))
		if err := by.Start(); err != nil {
			t.Fatal(err)
		}
		go func() { _ = by.Wait() }()
		m.b.await(await.Patience, "it is noticed", func() bool { return m.number("pid") == by.Process.Pid }, m)
		m.b.await(await.Patience, "it is stopped", func() bool { return !lives(by.Process.Pid) }, m)
	}
	if out := m.says(); !strings.Contains(oneLine(out), "stopped 2 times because somebody else") {
		t.Errorf("the status says:\n%s", out)
	}
}

// TestStateDirectoryDoesNotAnswer starts a node whose state directory is on a disk that hangs. Mode vrrp does not need
// that directory: the node holds its address and stops in order.
func TestStateDirectoryDoesNotAnswer(t *testing.T) {
	t.Parallel()
	b := newBench(t, "192.168.60")
	m := b.machine("n1", 11)
	m.write("serve", serve, 0o644)
	if err := os.Symlink(deadfs.Mount(t), filepath.Join(m.dir, "state")); err != nil {
		t.Fatal(err)
	}
	m.solovip(m.write("solovip.conf", aloneConf, 0o644))
	up := func() bool { return m.has("192.168.60.30", "") && m.serves() }
	b.await(20*time.Second, "n1 holds the address", up, m)
	worker := m.worker()
	b.never(4*time.Second, "it lets go, or its worker ends", func() bool { return !up() || m.worker() != worker }, m)
	m.stop()
	if code := m.cmd.ProcessState.ExitCode(); code != 0 || up() || !strings.Contains(m.tail(), "exiting anyway") {
		t.Errorf("stopped with %d\n%s", code, m.tail())
	}
}

// TestFirstStartStopsInOrder starts solovip on a host where the service that it will guard already runs. solovip stops
// the service in order before it starts it for the claim.
func TestFirstStartStopsInOrder(t *testing.T) {
	t.Parallel()
	b := newBench(t, "192.168.60")
	m := b.machine("n1", 11)
	m.write("serve", "trap 'echo yes > @DIR@/orderly; exit' TERM\necho $$ > @DIR@/pid\nwhile :; do sleep 0.05; done\n", 0o644)
	by := exec.Command("/bin/sh", filepath.Join(m.dir, "serve"))
	if err := by.Start(); err != nil {
		t.Fatal(err)
	}
	go func() { _ = by.Wait() }()
	b.await(await.Patience, "the service runs", m.serves)
	head, _, _ := strings.Cut(aloneConf, "guard sleeper")
	m.solovip(m.write("solovip.conf", head+"guard sleeper {\n protects VI_1\n start \"/bin/sh @DIR@/serve\"\n pid_file @DIR@/pid\n}\n", 0o644))
	b.await(20*time.Second, "n1 has started it anew", func() bool { return m.number("pid") != by.Process.Pid && m.serves() && m.has("192.168.60.30", "") }, m)
	if _, err := os.Stat(filepath.Join(m.dir, "orderly")); err != nil || lives(by.Process.Pid) {
		t.Errorf("it was killed, or runs still: %v\n%s", err, m.tail())
	}
	m.stop()
}

// TestCleanUpDamaged kills a node, damages its files, and cleans up as systemd does after a unit has ended.
func TestCleanUpDamaged(t *testing.T) {
	t.Parallel()
	m, conf := alone(t)
	worker := m.worker()
	for _, pid := range []int{m.cmd.Process.Pid, worker} { // frozen first, so that neither notices the other's end
		if err := syscall.Kill(pid, syscall.SIGSTOP); err != nil {
			t.Fatal(err)
		}
	}
	if err := syscall.Kill(m.cmd.Process.Pid, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	<-m.done
	for _, file := range []string{"run/claims.json", "run/guard-sleeper.json"} {
		m.write(file, "{", 0o600)
	}
	bin, err := binary()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command("ip", "netns", "exec", m.b.ns("n1"), bin, "node", "--clean-up", "-f", conf, "--run-dir", filepath.Join(m.dir, "run"))
	cmd.Env = append(os.Environ(), "SERVICE_RESULT=watchdog")
	out, err := cmd.CombinedOutput()
	if err != nil || m.has("192.168.60.30", "") || m.serves() {
		t.Errorf("%v; left: address %t, service %t\n%s", err, m.has("192.168.60.30", ""), m.serves(), out)
	}
}

// TestDamagedProgram upgrades a node to a program of which half is missing, as after an interrupted download. The node
// refuses it and continues to hold. The complete program then takes over.
func TestDamagedProgram(t *testing.T) {
	t.Parallel()
	load.Take(t, load.Exclusive)
	b := newBench(t, "192.168.60")
	m := b.machine("n1", 11)
	m.write("serve", serve, 0o644)
	bin, err := binary()
	if err != nil {
		t.Fatal(err)
	}
	whole, err := os.ReadFile(bin)
	if err != nil {
		t.Fatal(err)
	}
	program := filepath.Join(m.dir, "solovip")
	install := func(text []byte) {
		syscall.ForkLock.RLock() // a process that is started meanwhile would keep the file open for writing, and it could not be run
		defer syscall.ForkLock.RUnlock()
		if err := errors.Join(os.WriteFile(program+".new", text, 0o755), os.Rename(program+".new", program)); err != nil {
			t.Fatal(err)
		}
	}
	install(whole)
	m.start(program, "node", "-f", m.write("solovip.conf", patientConf, 0o644), "--run-dir", filepath.Join(m.dir, "run"), "--state-dir", filepath.Join(m.dir, "state"))
	up := func() bool { return m.has("192.168.60.30", "") && m.serves() }
	b.await(20*time.Second, "n1 holds the address", up, m)
	m.awaitStarted()

	worker := m.worker()
	install(whole[:len(whole)/2])
	if out, code := m.command("node", "--take-over"); code != 1 || !strings.Contains(out, program+" cannot be run") {
		t.Errorf("half a program: %d, %s", code, out)
	}
	install([]byte("#!/bin/sh\necho 'solovip.conf:1:1: error: unknown keyword'; exit 2\n"))
	b.await(20*time.Second, "the status warns of the installed program", func() bool {
		out, _ := m.command("status", "--json")
		return strings.Contains(out, "the newly installed version of solovip rejects the configuration")
	}, m)
	if out, code := m.command("node", "--take-over"); code != 1 || !strings.Contains(out, "unknown keyword") {
		t.Errorf("a program that refuses the file: %d, %s", code, out)
	}
	if !up() || m.worker() != worker {
		t.Errorf("it does not hold on\n%s", m.tail())
	}
	install(whole)
	if out := m.must("node", "--take-over"); !up() || m.worker() == worker || strings.Contains(out, "this node lost") {
		t.Errorf("the whole program has not taken over: %s\n%s", out, m.tail())
	}
	m.stop()
}

// TestTakeOverWithAnotherService upgrades the program of a node whose file has another guard by now. A new start command cannot be tested
// beforehand, so that upgrade is refused. With only a new pid_file, the service is stopped as it was started, and started again.
func TestTakeOverWithAnotherService(t *testing.T) {
	t.Parallel()
	load.Take(t, load.Exclusive)
	m, conf := aloneWith(t, patientConf)
	m.awaitStarted()
	former := m.number("pid")
	text, err := os.ReadFile(conf)
	if err != nil {
		t.Fatal(err)
	}
	m.write("serve2", strings.ReplaceAll(serve, "/pid", "/pid2"), 0o644)
	m.write("solovip.conf", strings.NewReplacer("/serve", "/serve2", "/pid", "/pid2").Replace(string(text)), 0o644)
	if out, code := m.command("node", "--take-over"); code != 1 || !lives(former) {
		t.Fatalf("with a new start command: %d, %s", code, out)
	}
	m.write("serve", strings.ReplaceAll(serve, "/pid", "/pid2"), 0o644)
	m.write("solovip.conf", strings.ReplaceAll(string(text), "/pid", "/pid2"), 0o644)
	if out := m.must("node", "--take-over"); !strings.Contains(out, "this node lost VI_1") {
		t.Errorf("the command does not say that the claim was released: %s", out)
	}
	m.b.await(20*time.Second, "the other service runs where the address is", func() bool { return m.has("192.168.60.30", "") && lives(m.number("pid2")) }, m)
	if lives(former) {
		t.Errorf("the former service runs, too\n%s", m.tail())
	}
	m.stop()
}

// TestReloadChangesAHealthCheck gives a guard a health command, a shorter interval and another start_timeout. The address stays,
// the service runs on, and the new check counts at once.
func TestReloadChangesAHealthCheck(t *testing.T) {
	t.Parallel()
	with := func(lines string) string {
		return strings.Replace(aloneConf, "protects VI_1", "protects VI_1\n"+lines, 1)
	}
	m, _ := aloneWith(t, with("health_interval 60"))
	service := m.number("pid")
	m.awaitStarted()
	m.write("solovip.conf", with("health_interval 0.1\nhealth /usr/bin/crul"), 0o644)
	if out, code := m.command("node", "--reload"); code == 0 || !strings.Contains(out, "the new health command of guard sleeper at ") {
		t.Errorf("a reload with a typing error: %d, %s", code, out)
	}
	m.write("solovip.conf", with("health_interval 0.1\nhealth_timeout 5\nstart_timeout 3\nhealth \"/bin/sh -c 'test ! -e @DIR@/ill'\""), 0o644)
	m.must("node", "--reload")
	m.b.never(time.Second, "it lets go, or the service ends", func() bool { return !m.has("192.168.60.30", "") || !lives(service) }, m)
	m.write("ill", "", 0o644)
	m.b.await(await.Patience, "the new check finds the service ill", func() bool { return !lives(service) }, m)
	m.stop()
}

// TestPauseOutlastsAnUpgrade upgrades the program while somebody works on the guarded service. The new one would start the service,
// so it has to wait for the end of the pause.
func TestPauseOutlastsAnUpgrade(t *testing.T) {
	t.Parallel()
	load.Take(t, load.Exclusive)
	m, _ := aloneWith(t, patientConf)
	m.awaitStarted()
	m.must("guard", "pause", "VI_1")
	worker := m.worker()
	if out, code := m.command("node", "--take-over"); code != 1 || !strings.Contains(out, "run `solovip guard resume VI_1` first") ||
		m.worker() != worker {
		t.Errorf("while the service is paused: %d, %s", code, out)
	}
	m.must("guard", "resume", "VI_1")
	m.must("node", "--take-over")
	if m.worker() == worker || !m.serves() {
		t.Errorf("after the pause the program was not replaced\n%s", m.tail())
	}
	m.stop()
}

// TestRunDirectoryRemoved removes the run directory of a holder. Soon commands reach the node again. If its worker is
// killed, the next one holds the address and the service.
func TestRunDirectoryRemoved(t *testing.T) {
	t.Parallel()
	m, _ := alone(t)
	up := func() bool { return m.has("192.168.60.30", "") && m.serves() }
	worker := m.worker()
	m.b.await(await.Patience, "the directory is removed, although the node writes there", func() bool { return os.RemoveAll(filepath.Join(m.dir, "run")) == nil }, m)
	m.b.await(20*time.Second, "commands reach the node", func() bool { _, code := m.command("status"); return code != 1 }, m)
	if !up() || m.worker() != worker {
		t.Errorf("it does not hold on\n%s", m.tail())
	}
	if err := syscall.Kill(worker, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	m.b.await(20*time.Second, "another worker holds it", func() bool { return m.worker() != worker && up() }, m)
	m.stop()
}

// TestNoRoomInRunDirectory starts a node whose run directory is almost full. The node reports that, and takes nothing
// until there is room.
func TestNoRoomInRunDirectory(t *testing.T) {
	t.Parallel()
	b := newBench(t, "192.168.60")
	m := b.machine("n1", 11)
	m.write("serve", serve, 0o644)
	run := filepath.Join(m.dir, "run")
	if err := os.Mkdir(run, 0o755); err != nil {
		t.Fatal(err)
	}
	b.run("mount", "-t", "tmpfs", "-o", "size=256k", "tmpfs", run)
	t.Cleanup(func() { _ = exec.Command("umount", "-l", run).Run() })
	fill := m.write("run/fill", strings.Repeat("x", 200<<10), 0o600)
	m.solovip(m.write("solovip.conf", aloneConf, 0o644))
	b.await(20*time.Second, "the status says why n1 takes nothing", func() bool {
		out, _ := m.command("status")
		return strings.Contains(out, "/run/room")
	}, m)
	up := func() bool { return m.has("192.168.60.30", "") && m.serves() }
	b.never(3*time.Second, "it takes the claim", up, m)
	if err := os.Remove(fill); err != nil {
		t.Fatal(err)
	}
	b.await(20*time.Second, "n1 holds the address", up, m)
	m.stop()
}
