package guard

import (
	"crypto/rand"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/internal/testing/await"
)

// testCgroup creates a control group where a guard would.
func testCgroup(name string) (cgroup, error) {
	parents, err := ownCgroups()
	if err != nil {
		return "", err
	}
	return newCgroup(parents[0], name, rand.Text()+"-")
}

// hasCgroups reports whether this process may create control groups.
func hasCgroups(t *testing.T) bool {
	t.Helper()
	g, err := testCgroup("probe")
	if err != nil && os.Getenv("CI") == "true" {
		t.Fatal("needs control groups:", err)
	}
	if err != nil {
		t.Log("no control groups here:", err)
		return false
	}
	g.remove()
	return true
}

// A daemon that leaves its session, without a stop command or a pid file, stays in its control group. So it
// is seen as running, can be stopped, and is verified to be stopped, even by a successor that only has the
// run file. Without control groups the start is refused, because nothing could stop the daemon.
func TestControlGroupFollowsADaemon(t *testing.T) {
	p := newPlace(t)
	p.cgroups = true
	g := p.guard(Config{Start: sh(escapes, p.path("pid")), Stateful: awaited})
	if !hasCgroups(t) {
		wantError(t, g.Start(t.Context(), nil), "has detached from its start command")
		killed(t, p.pid("pid"))
		return
	}
	for _, end := range []string{"stop", "kill", "successor"} {
		check(t, g.Start(t.Context(), nil))
		pid := p.pid("pid")
		wantState(t, g, Running)
		dir := string(g.driver.(*commands).rec.Cgroup)
		g = p.end(g, end)
		if alive(pid) {
			t.Errorf("%s: the daemon lives", end)
		}
		wantState(t, g, Stopped)
		await.That(t, "the control group is removed", func() bool { _, err := os.Stat(dir); return os.IsNotExist(err) })
		check(t, os.Remove(p.path("pid")))
	}
}

// end stops the service of a guard in one of three ways, and returns the guard that is in charge afterwards.
func (p *place) end(g *Guard, how string) *Guard {
	p.t.Helper()
	switch how {
	case "stop":
		check(p.t, g.Stop(p.t.Context()))
	case "kill":
		check(p.t, g.Kill(p.t.Context()))
	case "successor":
		g.Close()
		left, err := Adopt(p.dir, nil, nil, nil)
		check(p.t, err)
		g = left[0]
		p.t.Cleanup(g.Close)
		wantState(p.t, g, Running)
		check(p.t, g.Kill(p.t.Context()))
	}
	return g
}

// killed kills a process that a test has left running on purpose.
func killed(t *testing.T, pid int) {
	t.Helper()
	s, err := stat(pid)
	check(t, err)
	signalOne(s, 9)
	await.That(t, "it ends", func() bool { return !alive(pid) })
}

// If the service is started by another program, for example when an init script asks an init system, it is
// not in the control group. An empty group does not prove that it is stopped.
func TestEmptyControlGroupIsNoProof(t *testing.T) {
	p := newPlace(t)
	p.cgroups = true
	g := p.guard(Config{Start: sh("true"), Stop: sh("exit 1"), Stateful: awaited})
	check(t, g.Start(t.Context(), nil))
	wantState(t, g, Unknown)
	wantError(t, g.Stop(t.Context()), "cannot verify that the service has stopped")
	g.driver.(*commands).rec.Cgroup.remove()
	check(t, os.Remove(p.path("guard-web.json")))
}

// The process in the pid file is the service, so neither a stop nor a status command is needed.
func TestPIDFile(t *testing.T) {
	for _, end := range []string{"stop", "kill", "successor", "without its file"} {
		t.Run(end, func(t *testing.T) {
			p := newPlace(t)
			g := p.guard(Config{Start: sh(daemon, p.path("pid")), PIDFile: p.path("pid")})
			wantState(t, g, Stopped)
			check(t, g.Start(t.Context(), nil))
			pid := p.pid("pid")
			wantState(t, g, Running)
			check(t, g.Start(t.Context(), nil)) // it already runs, so it is not started again
			if p.pid("pid") != pid {
				t.Error("it was started twice")
			}
			if end == "without its file" {
				check(t, os.Remove(p.path("pid")))
				wantState(t, g, Running)
				end = "stop"
			}
			g = p.end(g, end)
			await.That(t, "the daemon ends", func() bool { return !alive(pid) })
			wantState(t, g, Stopped)
		})
	}
}

// After a step of the wall clock a pid file looks older than its process. The name of the process shows that it is the service.
func TestPIDFileAfterAStepOfTheClock(t *testing.T) {
	p := newPlace(t)
	other := p.guard(Config{Start: sh(stays, p.path("sleep.pid"))})
	check(t, other.Start(t.Context(), nil))
	pid := p.pid("sleep.pid")
	old := time.Now().Add(-time.Hour)
	check(t, os.Chtimes(p.path("sleep.pid"), old, old))
	await.That(t, "the file names the process", func() bool {
		found, _, err := readPIDFile(p.path("sleep.pid"))
		return await.Seen(t, err) == nil && await.Seen(t, found.pid) == pid
	})
	check(t, other.Kill(t.Context()))
}

// A stale pid file names an unrelated process, or none at all. That process is not killed,
// and the service can be started.
func TestStalePIDFile(t *testing.T) {
	p := newPlace(t)
	check(t, os.WriteFile(p.path("pid"), []byte("999999999\n"), 0o600))
	g := p.guard(Config{Start: sh(daemon, p.path("pid")), PIDFile: p.path("pid")})
	wantState(t, g, Stopped)
	check(t, os.WriteFile(p.path("pid"), []byte("nginx\n"), 0o600))
	wantState(t, g, Stopped)

	other := p.guard(Config{Start: sh(stays, p.path("other"))})
	check(t, other.Start(t.Context(), nil))
	pid := p.pid("other")
	text, err := os.ReadFile(p.path("other"))
	check(t, err)
	check(t, os.WriteFile(p.path("pid"), text, 0o600))
	s, err := stat(pid)
	check(t, err)
	old := s.started().Add(-2 * staleAfter)
	check(t, os.Chtimes(p.path("pid"), old, old))
	wantState(t, g, Stopped)
	check(t, g.Kill(t.Context()))
	if !alive(pid) {
		t.Error("a process was killed that has only the number")
	}
	check(t, other.Kill(t.Context()))
	check(t, g.Start(t.Context(), nil))
	if text, _ := os.ReadFile(p.path("pid")); strings.TrimSpace(string(text)) == "" {
		t.Error("it was not started")
	}
}
