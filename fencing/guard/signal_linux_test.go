package guard

import (
	"context"
	"os"
	"os/exec"
	"testing"

	"github.com/solovip/solovip/internal/testing/await"
)

// withStray starts a service that ignores SIGTERM, and has a child in a session of its own. It returns the IDs of both.
func withStray(t *testing.T, p *place, cfg Config) (g *Guard, main, stray int) {
	t.Helper()
	const script = `trap '' TERM; setsid sh -c 'echo $$ >%s; exec sleep 1000' & echo $$ >%s; exec sleep 1000`
	cfg.Start = sh(script, p.path("stray"), p.path("main"))
	g = p.guard(cfg)
	check(t, g.Start(t.Context(), nil))
	return g, p.pid("main"), p.pid("stray")
}

func awaitDeaths(t *testing.T, main, stray int) {
	t.Helper()
	await.That(t, "the service and its stray child have ended", func() bool { return !alive(main) && !alive(stray) })
}

// Each scan of /proc and each write of the run file holds the driver's lock. The test holds it in their place.
func TestFirstSignalDoesNotWaitForAScan(t *testing.T) {
	for name, end := range map[string]func(*Set) error{
		"a kill":                  func(s *Set) error { return s.Kill(context.Background()) },
		"a kill that is queued":   func(s *Set) error { s.BeginKill(); return nil },
		"a stop whose time is up": func(s *Set) error { return s.Stop(ended()) },
	} {
		t.Run(name, func(t *testing.T) {
			g, main, stray := withStray(t, newPlace(t), Config{})
			result := make(chan error, 1)
			func() {
				c := g.driver.(*commands)
				c.mu.Lock()
				defer c.mu.Unlock()
				go func() { result <- end(NewSet(g)) }()
				awaitDeaths(t, main, stray)
			}()
			check(t, <-result)
			wantState(t, g, Stopped)
		})
	}
}

func ended() context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return ctx
}

func TestKillRemembersAStrayWhoseParentHasEnded(t *testing.T) {
	p := newPlace(t)
	const script = `(setsid sh -c 'echo $$ >%s; exec sleep 1000' & until [ -e %s ]; do sleep 0.01; done); echo $$ >%s; exec sleep 1000`
	g := p.guard(Config{Start: sh(script, p.path("stray"), p.path("leave"), p.path("main"))})
	check(t, g.Start(t.Context(), nil))
	stray := p.pid("stray")
	wantState(t, g, Running) // this scan sees the stray below its parent
	check(t, os.WriteFile(p.path("leave"), nil, 0o600))
	main := p.pid("main")
	check(t, g.Kill(t.Context()))
	if alive(main) || alive(stray) {
		t.Errorf("after the kill the service is alive: %t; its stray child: %t", alive(main), alive(stray))
	}
}

// A daemon that forks twice names a process in its pid file that does not lead a session. Each check scans for it again.
func TestScansRememberEachProcessOnce(t *testing.T) {
	daemon := exec.CommandContext(t.Context(), "sleep", "1000")
	check(t, daemon.Start())
	t.Cleanup(func() { _ = daemon.Wait() }) // the end of the test's context has killed it
	main, err := stat(daemon.Process.Pid)
	check(t, err)
	f := &family{leader: main.pid, ticks: main.ticks, known: map[int]uint64{}}
	for range 3 {
		_, _, err := f.look()
		check(t, err)
	}
	if len(f.seen) != 1 {
		t.Errorf("after three scans of one process the family remembers %d", len(f.seen))
	}
}

func TestTargetsKillWithoutTheRunDirectory(t *testing.T) {
	p := newPlace(t)
	g, main, stray := withStray(t, p, Config{})
	targets := ReadTargets(g.cfg.RunDir)
	check(t, os.RemoveAll(g.cfg.RunDir))
	targets.Kill()
	awaitDeaths(t, main, stray)
}

func TestTargetsIncludeAServiceOfEveryNodeOnlyAsAPrimary(t *testing.T) {
	g, main, stray := withStray(t, newPlace(t), Config{Always: true})
	if !ReadTargets(g.cfg.RunDir).Empty() {
		t.Error("a service with run_on always would be killed")
	}
	check(t, os.WriteFile(promotedMark(runFile(g.cfg.RunDir, g.name)), nil, 0o600))
	ReadTargets(g.cfg.RunDir).Kill()
	awaitDeaths(t, main, stray)
}
