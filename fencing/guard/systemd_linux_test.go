package guard

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/coreos/go-systemd/v22/dbus"
	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/internal/testing/await"
	"github.com/solovip/solovip/internal/testing/needs"
)

// forks starts a service in the background, as its unit does and as somebody may do by hand.
const forks = "sleep 1000 & echo $! >/run/forking.pid"

// unitFiles are the units of the systemd started by the tests.
var unitFiles = map[string]string{
	"web.service": `[Unit]
DefaultDependencies=no
[Service]
ExecStart=/bin/sh -c 'sleep 1000 & exec sleep 1001'
`,
	"stubborn.service": `[Unit]
DefaultDependencies=no
[Service]
ExecStart=/bin/sh -c 'trap "" TERM; while :; do sleep 0.1; done'
TimeoutStopSec=600
`,
	"leaving.service": `[Unit]
DefaultDependencies=no
[Service]
ExecStart=/bin/sh -c 'sleep 1000 & exec sleep 1001'
KillMode=process
`,
	"restarted.service": `[Unit]
DefaultDependencies=no
StartLimitIntervalSec=0
[Service]
ExecStart=/bin/sleep 1000
Restart=always
RestartSec=50ms
`,
	"neighbour.service": "[Unit]\nDefaultDependencies=no\n[Service]\nType=forking\nPIDFile=/run/forking.pid\nExecStart=/bin/sh -c '" + forks + "'\n",
	"forking.service": `[Unit]
DefaultDependencies=no
[Service]
Type=forking
PIDFile=/run/forking.pid
ExecStart=/bin/sh -c '` + forks + `'
`,
	"never-ready.service": `[Unit]
DefaultDependencies=no
[Service]
Type=notify
ExecStart=/bin/sleep 1000
TimeoutStartSec=600
`,
	"broken.service": `[Unit]
DefaultDependencies=no
[Service]
ExecStart=/bin/false
Type=oneshot
`,
}

// bootScript prepares the namespaces for a systemd. It finds no units of this system to
// start, and cannot affect the system.
const bootScript = `set -e
mount --make-rprivate /
mount -t proc proc /proc
mount -t tmpfs tmpfs /run
mount -t cgroup2 cgroup2 /sys/fs/cgroup
exec env -i PATH="$PATH" container=lab SYSTEMD_UNIT_PATH="$1" SYSTEMD_LOG_TARGET=console /lib/systemd/systemd --system --unit=lab.target
`

// bootSystemd starts a real systemd as the first process in new namespaces, and returns its process ID.
// Inside of them, dbus.NewWithContext, which the daemon uses, connects to this systemd.
func bootSystemd(t *testing.T, unitFiles map[string]string) int {
	t.Helper()
	needs.Systemd(t)
	group, err := testCgroup("systemd")
	check(t, err)
	t.Cleanup(group.remove)
	dir, err := os.Open(string(group))
	check(t, err)
	defer dir.Close()

	units := t.TempDir()
	for name, text := range unitFiles {
		check(t, os.WriteFile(filepath.Join(units, name), []byte(text), 0o644))
	}
	check(t, os.WriteFile(filepath.Join(units, "lab.target"), []byte("[Unit]\nDefaultDependencies=no\n"), 0o600))
	check(t, os.Symlink("web.service", filepath.Join(units, "alias.service")))
	var said bytes.Buffer
	cmd := exec.Command("/bin/sh", "-c", bootScript, "boot", units)
	cmd.Stdout, cmd.Stderr = &said, &said
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Setsid: true, UseCgroupFD: true, CgroupFD: int(dir.Fd()),
		Cloneflags: syscall.CLONE_NEWNS | syscall.CLONE_NEWPID | syscall.CLONE_NEWIPC | syscall.CLONE_NEWUTS | syscall.CLONE_NEWCGROUP,
	}
	check(t, cmd.Start())
	t.Cleanup(func() {
		_ = cmd.Process.Kill() // this ends everything in its namespace
		_ = cmd.Wait()
		if t.Failed() {
			t.Logf("systemd: %s", said.String())
		}
	})
	root := fmt.Sprintf("/proc/%d/root", cmd.Process.Pid)
	await.That(t, "systemd listens", func() bool {
		_, err := os.Stat(root + "/run/systemd/private")
		return await.Seen(t, err) == nil
	})

	return cmd.Process.Pid
}

// startInside starts a command in the namespaces of a process.
func startInside(pid int, cmd *exec.Cmd) error {
	failed := make(chan error)
	go func() {
		runtime.LockOSThread() // never unlocked, because the thread is in other namespaces
		failed <- func() error {
			if err := unix.Unshare(unix.CLONE_FS); err != nil {
				return err
			}
			for _, ns := range []struct {
				name string
				kind int
			}{{"pid", unix.CLONE_NEWPID}, {"mnt", unix.CLONE_NEWNS}} { // the second one hides the first
				f, err := os.Open(fmt.Sprintf("/proc/%d/ns/%s", pid, ns.name))
				if err != nil {
					return err
				}
				defer f.Close()
				if err := unix.Setns(int(f.Fd()), ns.kind); err != nil {
					return err
				}
			}
			return cmd.Start()
		}()
	}()
	return <-failed
}

func dial(ctx context.Context) (Units, error) { return dbus.NewWithContext(ctx) }

// inside tells the test binary that it is the process that talks to systemd. systemd rejects connections from
// processes whose ID it cannot see.
const inside = "SOLOVIP_TEST_INSIDE"

// besideSystemd runs the test again beside a new systemd with these units. It returns true in that second run.
func besideSystemd(t *testing.T, units map[string]string) bool {
	t.Helper()
	if os.Getenv(inside) == "" {
		var out bytes.Buffer
		cmd := exec.Command(os.Args[0], "-test.run", "^"+t.Name()+"$", "-test.v", "-test.timeout=90s")
		cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), inside+"=1"), &out, &out
		check(t, startInside(bootSystemd(t, units), cmd))
		if err := cmd.Wait(); err != nil || !bytes.Contains(out.Bytes(), []byte("--- PASS: "+t.Name())) {
			t.Errorf("%v", err)
		}
		t.Logf("inside:\n%s", &out)
		return false
	}
	await.That(t, "systemd answers", func() bool {
		c, err := dial(t.Context())
		if err != nil {
			return false
		}
		defer c.Close()
		p, err := c.ListUnitsByNamesContext(t.Context(), []string{"lab.target"})
		return await.Seen(t, err) == nil && await.Seen(t, p[0].ActiveState) == "active"
	})
	return true
}

// A real systemd, used in the same way as by the daemon.
func TestRealSystemd(t *testing.T) {
	t.Parallel()
	if !besideSystemd(t, unitFiles) {
		return
	}
	p := newPlace(t)
	unit := func(name string) *Guard {
		g, err := New(Config{
			Name: "web", RunDir: p.dir, Systemd: name, Units: dial,
			StopTimeout: await.Patience, StartTimeout: await.Patience, HealthInterval: often, HealthTimeout: await.Patience,
		})
		check(t, err)
		t.Cleanup(g.Close)
		return g
	}
	crash := func(name string) {
		t.Helper()
		c, err := dial(t.Context())
		check(t, err)
		defer c.Close()
		c.KillUnitContext(t.Context(), name, int32(syscall.SIGKILL))
	}
	property := func(unit, name string) any {
		t.Helper()
		c, err := dbus.NewWithContext(t.Context())
		check(t, err)
		defer c.Close()
		v, err := c.GetServicePropertyContext(t.Context(), unit, name)
		check(t, err)
		return v.Value.Value()
	}

	// A stopped unit must not be shown as failed, because an operator would have to investigate it.
	inactive := func(name string) {
		t.Helper()
		c, err := dial(t.Context())
		check(t, err)
		defer c.Close()
		if all, err := c.ListUnitsByNamesContext(t.Context(), []string{name}); err != nil || all[0].ActiveState != "inactive" {
			t.Errorf("%s: %v, %+v", name, err, all)
		}
	}

	// The unit is started, ends by itself, which is noticed, and is started again and stopped with all its processes.
	g := unit("web.service")
	wantState(t, g, Stopped)
	check(t, g.Start(t.Context(), nil))
	wantState(t, g, Running)
	crash("web.service")
	wantError(t, g.Watch(t.Context()), "the service of guard")
	check(t, g.Start(t.Context(), nil))
	check(t, g.Stop(t.Context()))
	wantState(t, g, Stopped)
	if left := processesOf(t, "web.service"); left != "" {
		t.Errorf("left of it: %s", left)
	}
	check(t, g.Stop(t.Context())) // stopping twice is not an error
	inactive("web.service")

	// A unit that may take ten minutes to stop is killed after our own timeout.
	g = unit("stubborn.service")
	check(t, g.Start(t.Context(), nil))
	NewSet(g).Tune([]Config{{Name: g.name, Grace: brief, StopTimeout: await.Patience}})
	check(t, NewSet(g).StopWhile(t.Context(), t.Context()))
	wantState(t, g, Stopped)
	inactive("stubborn.service")

	// A unit whose processes outlive it, as with cron, is stopped only when they have ended too.
	g = unit("leaving.service")
	for _, stop := range []func(context.Context) error{g.Stop, g.Kill} {
		check(t, g.Start(t.Context(), nil))
		await.That(t, "it has two processes", func() bool {
			return strings.Contains(await.Seen(t, processesOf(t, "leaving.service")), " ")
		})
		check(t, stop(t.Context()))
		if left := processesOf(t, "leaving.service"); left != "" {
			t.Errorf("left of it: %s", left)
		}
		inactive("leaving.service")
	}

	// A unit that systemd restarts does not count as ended. After a stop it stays stopped.
	g = unit("restarted.service")
	check(t, g.Start(t.Context(), nil))
	before := property("restarted.service", "NRestarts")
	crash("restarted.service")
	await.That(t, "systemd has started it anew", func() bool {
		return await.Seen(t, property("restarted.service", "NRestarts")) != before
	})
	ctx, cancel := context.WithTimeout(t.Context(), 10*often)
	wantError(t, g.Watch(ctx), context.DeadlineExceeded.Error())
	cancel()
	check(t, g.Kill(t.Context()))
	wantState(t, g, Stopped)
	inactive("restarted.service")

	// Somebody starts the service without its unit. It does not count as stopped, and gives way to the unit.
	g = unit("forking.service")
	byHand := func() {
		t.Helper()
		check(t, exec.Command("/bin/sh", "-c", forks).Run())
		if s, err := g.Running(t.Context()); s != Running || !errors.Is(err, errOutside) {
			t.Errorf("after a start by hand it is %v, %v", s, err)
		}
	}
	for _, stop := range []func(context.Context) error{g.Stop, g.Kill} {
		byHand()
		check(t, stop(t.Context()))
		wantState(t, g, Stopped)
	}
	byHand()
	check(t, g.Start(t.Context(), nil))
	wantState(t, g, Running)
	if mains := processesOf(t, "forking.service"); mains == "" || mains != pidIn(t, "/run/forking.pid") {
		t.Errorf("the unit has the processes %q", mains)
	}
	crash("forking.service")
	await.That(t, "the unit has ended", func() bool {
		s, _ := g.Running(t.Context())
		return await.Seen(t, s) == Stopped
	})
	byHand()
	wantError(t, g.Watch(t.Context()), "the service of guard")
	check(t, g.Await(t.Context())) // an operator's pause: now it may stay as it is
	ctx, cancel = context.WithTimeout(t.Context(), 10*often)
	wantError(t, g.Watch(ctx), context.DeadlineExceeded.Error())
	cancel()
	check(t, g.Stop(t.Context()))

	// Another unit with the same pid file is none of its business.
	neighbour := unit("neighbour.service")
	check(t, neighbour.Start(t.Context(), nil))
	wantState(t, g, Stopped)
	check(t, g.Stop(t.Context()))
	wantState(t, neighbour, Running)
	check(t, neighbour.Stop(t.Context()))

	g, err := New(Config{
		Name: "web", RunDir: p.dir, Systemd: "never-ready.service", Units: dial,
		StopTimeout: await.Patience, StartTimeout: time.Second,
	})
	check(t, err)
	t.Cleanup(g.Close)
	wantError(t, g.Start(t.Context(), nil), "start_timeout (1.0 s) has expired")
	wantState(t, g, Stopped)

	for given, want := range map[string]string{"alias.service": "web.service", "web.service": "web.service", "absent.service": "absent.service"} {
		if name, err := UnitName(t.Context(), dial, given); err != nil || name != want {
			t.Errorf("systemd calls %s %q, %v; want %s", given, name, err, want)
		}
	}

	wantError(t, unit("broken.service").Start(t.Context(), nil), "failed") // by its job or by its state, whichever is seen first
	wantError(t, unit("absent.service").Start(t.Context(), nil), "absent.service")
}

// pidIn returns what a pid file says.
func pidIn(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile(file)
	check(t, err)
	return strings.TrimSpace(string(text))
}

// processesOf lists the processes in a unit's control group.
func processesOf(t *testing.T, unit string) string {
	t.Helper()
	text, err := os.ReadFile("/sys/fs/cgroup/system.slice/" + unit + "/cgroup.procs")
	if os.IsNotExist(err) {
		return ""
	}
	check(t, err)
	return strings.Join(strings.Fields(string(text)), " ")
}
