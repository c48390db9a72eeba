package guard

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/solovip/solovip/internal/testing/await"
)

// serve is a service that notes its process ID in /run/NAME.pid. It ends after SIGTERM, but not while /run/slow is there. Its unit
// needs KillMode=mixed: otherwise systemd may also signal the touch that answers the signal.
const serve = `trap 'touch /run/$1.asked; while [ -e /run/slow ]; do sleep 0.02; done; touch /run/$1.stopped; exit' TERM
echo $$ >/run/$1.new; mv /run/$1.new /run/$1.pid; while :; do sleep 0.02; done
`

// engine stands in for an engine on another host, whose containers have no cgroup here. lab/stories has the real ones.
const engine = `#!/bin/sh
[ ! -e /run/engine-down ] || { echo "Cannot connect to the Docker daemon" >&2; exit 1; }
case $1 in
run) systemd-run -q --collect -p DefaultDependencies=no -p KillMode=mixed --unit=box /bin/sh /run/serve box; until [ -e /run/box.pid ]; do sleep 0.02; done ;;
ps) [ "$(systemctl show -P MainPID box)" = 0 ] || echo "0123 box" ;;
container) echo '[{"Id": "0123", "Name": "/box", "State": {"Status": "running"}}]' ;;
stop) [ "$2" != -t ] || systemctl kill --signal=KILL box; systemctl stop box ;;
esac
`

const (
	plainUnit = "[Unit]\nDefaultDependencies=no\n"
	oneshot   = plainUnit + "[Service]\nType=oneshot\nRemainAfterExit=yes\n"
)

func serving(name string) string { return "[Service]\nExecStart=/bin/sh /run/serve " + name + "\n" }

var serviceUnits = map[string]string{
	"simple.service":   plainUnit + serving("simple") + "KillMode=mixed\n",
	"umbrella.service": oneshot + "ExecStart=/bin/true\n[Unit]\nWants=part@a.service\n",
	"part@.service":    plainUnit + "PartOf=umbrella.service\nBefore=umbrella.service\n" + serving("part") + "KillMode=mixed\n",
	"app.target":       plainUnit + "Wants=unneeded.service\n",
	"unneeded.service": plainUnit + "StopWhenUnneeded=yes\n" + serving("unneeded") + "KillMode=mixed\n",
	"tunnel.service":   oneshot + "ExecStart=/bin/systemctl start tunnel@a\n",
	"tunnel@.service":  plainUnit + serving("tunnel") + "KillMode=mixed\n",
	"scoped.service":   oneshot + "ExecStart=/bin/sh -c 'systemd-run -q --scope -p DefaultDependencies=no /bin/sh /run/serve scoped & until [ -e /run/scoped.pid ]; do sleep 0.02; done'\n",
	"detached.service": oneshot + "ExecStart=/run/docker run -d --name box image\n",
	"attached.service": plainUnit + "[Service]\nExecStart=/bin/sh -c '/run/docker run --name=box image && exec sleep 1000'\n",
	"blind.service":    oneshot + "ExecStart=/bin/touch /run/up\nExecStop=/bin/sh -c '! test -e /run/stuck && rm /run/up'\n",
	"empty.service":    oneshot + "ExecStart=/bin/true\n",
	"forgets.service":  plainUnit + "[Service]\nType=oneshot\nKillMode=process\nExecStart=/bin/sh -c 'sleep 1000 &'\n",
	"orphan.service":   plainUnit + "[Service]\nKillMode=none\nExecStart=/bin/sh -c 'setsid /bin/sh /run/serve orphan & exec sleep 1000'\n",
	"remains.service": oneshot + "ExecStart=/bin/sh -c 'env -i /bin/sh /run/serve remains &'\n" +
		"ExecStop=/bin/sh -c 'touch /run/undo.asked; while [ -e /run/slow ]; do sleep 0.02; done; touch /run/undo.stopped'\n",
	"phoenix.service": plainUnit + "StartLimitIntervalSec=0\n" + serving("phoenix") +
		"Restart=always\nRestartSec=20ms\nExecStopPost=/bin/sh -c 'sleep 0.02; echo $SERVICE_RESULT >>/run/phoenix.ends'\n",
	"early.socket":     plainUnit + "[Socket]\nListenStream=/run/early.socket\nService=simple.service\n",
	"late.service":     oneshot + "ExecStart=/bin/true\nExecStop=/bin/sleep 1000\n[Unit]\nAfter=early.socket\n",
	"loose.target":     plainUnit + "Wants=simple.service\n",
	"nameless.service": plainUnit + "[Service]\nExecStart=/run/docker run image\n",
	"recovers.service": oneshot + "ExecStart=/bin/sh -c 'touch /run/recovers; while [ -e /run/slow ]; do sleep 0.02; done'\n",
}

// withServices is besideSystemd for the serviceUnits.
func withServices(t *testing.T) bool {
	t.Helper()
	t.Parallel() // each test has its own systemd
	if !besideSystemd(t, serviceUnits) {
		return false
	}
	check(t, os.WriteFile("/run/serve", []byte(serve), 0o600))
	check(t, os.WriteFile("/run/docker", []byte(engine), 0o700))
	return true
}

// unitGuard returns a guard as a configuration without timeouts gives it, and removes what earlier services have noted.
func unitGuard(t *testing.T, unit string, status ...string) *Guard {
	t.Helper()
	return unitGuardBy(t, dial, unit, status...)
}

// unitGuardBy is unitGuard with another way to systemd.
func unitGuardBy(t *testing.T, connect func(context.Context) (Units, error), unit string, status ...string) *Guard {
	t.Helper()
	check(t, exec.CommandContext(t.Context(), "/bin/sh", "-c", "rm -f /run/*.pid /run/*.asked /run/*.stopped /run/slow").Run())
	g, err := New(Config{
		Name: "db", RunDir: t.TempDir(), Systemd: unit, Units: connect, Status: Command{Args: status},
		StopTimeout: await.Patience, StartTimeout: NoLimit, Grace: NoLimit, HealthInterval: often, HealthTimeout: await.Patience,
	})
	check(t, err)
	t.Cleanup(g.Close)
	return g
}

func noted(name string) bool {
	_, err := os.Stat("/run/" + name)
	return !errors.Is(err, fs.ErrNotExist)
}

func note(t *testing.T, name string) {
	t.Helper()
	check(t, os.WriteFile("/run/"+name, nil, 0o600))
}

// startServing starts the guard, and returns the process ID that its service notes.
func startServing(t *testing.T, g *Guard, name string) int {
	t.Helper()
	check(t, g.Start(t.Context(), nil))
	await.That(t, "it runs", func() bool { return noted(name + ".pid") })
	pid, err := strconv.Atoi(pidIn(t, "/run/"+name+".pid"))
	check(t, err)
	wantState(t, g, Running)
	return pid
}

// stopSlowly begins a permitted stop that lasts until /run/slow is removed, or the permission ends.
func stopSlowly(t *testing.T, g *Guard, name string) (result <-chan error, endPermission func()) {
	t.Helper()
	note(t, "slow")
	permitted, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- NewSet(g).StopWhile(t.Context(), permitted) }()
	await.That(t, "it is asked to stop", func() bool { return noted(name + ".asked") })
	return done, cancel
}

// Each way in which a service may be more than its unit: it is waited for, killed, and missed.
func TestWhatBelongsToAUnit(t *testing.T) {
	if !withServices(t) {
		return
	}
	for unit, name := range map[string]string{
		"simple.service": "simple", "umbrella.service": "part", "app.target": "unneeded", "tunnel.service": "tunnel",
		"scoped.service": "scoped", "detached.service": "box", "attached.service": "box", "orphan.service": "orphan",
	} {
		t.Run(unit+" stops in order", func(t *testing.T) {
			g := unitGuard(t, unit)
			pid := startServing(t, g, name)
			result, _ := stopSlowly(t, g, name)
			select {
			case err := <-result:
				t.Fatalf("the stop has ended before the service: %v", err)
			case <-time.After(10 * often):
			}
			check(t, os.Remove("/run/slow"))
			if check(t, <-result); alive(pid) || !noted(name+".stopped") {
				t.Errorf("it lives (%t), or was killed", alive(pid))
			}
			wantState(t, g, Stopped)
		})
		t.Run(unit+" is killed when the permission ends", func(t *testing.T) {
			g := unitGuard(t, unit)
			pid := startServing(t, g, name)
			result, endPermission := stopSlowly(t, g, name)
			endPermission()
			if check(t, <-result); alive(pid) {
				t.Error("it lives")
			}
			wantState(t, g, Stopped)
		})
		if unit == "attached.service" || unit == "orphan.service" {
			continue // their main processes tell whether they run
		}
		t.Run(unit+" is missed", func(t *testing.T) {
			g := unitGuard(t, unit)
			check(t, syscall.Kill(startServing(t, g, name), syscall.SIGKILL))
			wantError(t, g.Watch(t.Context()), "the service of guard")
			check(t, g.Stop(t.Context()))
		})
	}
}

func TestAMemberOnAStandbyIsStopped(t *testing.T) {
	if !withServices(t) {
		return
	}
	g := unitGuard(t, "umbrella.service")
	check(t, exec.CommandContext(t.Context(), "systemctl", "start", "part@b").Run())
	if state, err := g.Running(t.Context()); state != Running {
		t.Errorf("it is %v: %v", state, err)
	}
	check(t, g.Stop(t.Context()))
	if exec.CommandContext(t.Context(), "systemctl", "is-active", "part@b").Run() == nil {
		t.Error("the member runs")
	}
}

func TestAnUmbrellaThatStartsNothing(t *testing.T) {
	if withServices(t) {
		wantError(t, unitGuard(t, "empty.service").Start(t.Context(), nil), "has not started any of them")
	}
}

func TestAnEngineThatDoesNotAnswer(t *testing.T) {
	if !withServices(t) {
		return
	}
	g := unitGuard(t, "detached.service")
	startServing(t, g, "box")
	note(t, "engine-down")
	wantError(t, g.Stop(t.Context()), "Cannot connect")
	wantState(t, g, Unknown)
	check(t, os.Remove("/run/engine-down"))
	check(t, g.Kill(t.Context()))
}

// Without any sign of a service, only the result of ExecStop= or a status command tells whether it has stopped.
func TestAUnitThatCannotBeSeen(t *testing.T) {
	if !withServices(t) {
		return
	}
	g := unitGuard(t, "blind.service")
	check(t, g.Start(t.Context(), nil))
	if len(NewSet(g).Unseen()) != 1 {
		t.Error("it counts as seen")
	}
	check(t, g.Kill(t.Context()))
	if noted("up") {
		t.Error("ExecStop= has not run")
	}
	check(t, g.Start(t.Context(), nil))
	note(t, "stuck")
	for range 2 {
		wantError(t, g.Kill(t.Context()), "systemctl reset-failed blind.service")
	}
	check(t, exec.CommandContext(t.Context(), "/bin/sh", "-c", "rm /run/stuck /run/up; systemctl reset-failed blind").Run())
	check(t, g.Kill(t.Context()))

	g = unitGuard(t, "blind.service", "/bin/test", "-e", "/run/up")
	check(t, g.Start(t.Context(), nil))
	if len(NewSet(g).Unseen()) != 0 {
		t.Error("the status command does not count")
	}
	check(t, os.Remove("/run/up"))
	wantError(t, g.Watch(t.Context()), "the service of guard")
	check(t, g.Stop(t.Context()))
}

// A stop does not kill a service that is still starting, for example a database in its recovery.
func TestAStopDuringTheStart(t *testing.T) {
	if !withServices(t) {
		return
	}
	g := unitGuard(t, "recovers.service")
	note(t, "slow")
	ctx, cancel := context.WithCancelCause(t.Context())
	started := make(chan error, 1)
	go func() { started <- g.Start(ctx, nil) }()
	await.That(t, "it starts", func() bool { return noted("recovers") })
	cancel(ErrStopFollows)
	if err := <-started; err == nil || processesOf(t, "recovers.service") == "" {
		t.Errorf("it has started or was killed: %v", err)
	}
	check(t, NewSet(g).StopWhile(t.Context(), t.Context()))
	wantState(t, g, Stopped)
}

func TestInspect(t *testing.T) {
	if !withServices(t) {
		return
	}
	for _, tt := range []struct {
		cfg  Config
		want string
	}{
		{Config{Systemd: "simple.service"}, ""},
		{Config{Systemd: "umbrella.service"}, ""},
		{Config{Systemd: "detached.service"}, ""},
		{Config{Systemd: "blind.service"}, "has no process of its own, and no other unit belongs to it"},
		{Config{Systemd: "blind.service", Status: sh("true")}, ""},
		{Config{Systemd: "forgets.service"}, "becomes inactive again once it has started"},
		{Config{Systemd: "loose.target"}, "starts simple.service, but does not stop it"},
		{Config{Systemd: "nameless.service"}, "without a fixed name"},
		{Config{Start: sh("systemctl start simple")}, "leaves the service to another program"},
		{Config{Start: sh("systemctl start simple"), PIDFile: "/run/simple.pid"}, ""},
	} {
		tt.cfg.Units = dial
		found, err := Inspect(t.Context(), tt.cfg)
		check(t, err)
		if (len(found) == 0) != (tt.want == "") || len(found) > 0 && !strings.Contains(found[0].Text, tt.want) {
			t.Errorf("%s%v: got %q, want %q", tt.cfg.Systemd, tt.cfg.Start.Args, found, tt.want)
		}
	}
}

// systemd 243 to 246 give no control group for an inactive unit.
func TestGroupOfAnInactiveUnit(t *testing.T) {
	for slice, want := range map[string]string{
		"system.slice": "/system.slice/db.service", "system-postgresql.slice": "/system.slice/system-postgresql.slice/db.service",
		"-.slice": "/db.service", "": "",
	} {
		if got := (member{name: "db.service", properties: properties{"Slice": slice, "ControlGroup": ""}}).group(); got != want {
			t.Errorf("in %q: got %q, want %q", slice, got, want)
		}
	}
}

// At a shutdown a socket waits for basic.target, and that waits for solovip. late.service stands for both.
func TestASocketStopsWhileTheHostShutsDown(t *testing.T) {
	if !withServices(t) {
		return
	}
	g := unitGuard(t, "early.socket")
	check(t, g.Start(t.Context(), nil))
	check(t, exec.CommandContext(t.Context(), "/bin/sh", "-ec", "systemctl start late; systemctl stop --no-block late early.socket").Run())
	check(t, g.Stop(t.Context()))
	wantState(t, g, Stopped)
}
