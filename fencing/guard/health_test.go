package guard

import (
	"context"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/solovip/solovip/internal/testing/await"
)

const often = 20 * time.Millisecond

// A service is unhealthy if its health command fails HealthFall times in a row, by its exit status or by a
// timeout. Fewer failures are ignored.
func TestWatchFindsAnIllService(t *testing.T) {
	p := newPlace(t)
	// The command counts its calls. The second and third fail, the fourth succeeds, and from the seventh on it fails.
	g := p.guard(Config{
		Start: sh("exec sleep 1000"), HealthInterval: often, HealthTimeout: await.Patience, HealthFall: 3,
		Health: sh(`n=$(cat %[1]s 2>/dev/null || echo 0); n=$((n+1)); echo $n > %[1]s
			case $n in 1|4|5|6) exit 0;; *) exit 1;; esac`, p.path("n")),
	})
	check(t, g.Start(t.Context(), nil))
	wantError(t, g.Watch(t.Context()), "not healthy (3 failed checks in a row), because its health command has failed (exit status 1")
	if text, _ := os.ReadFile(p.path("n")); string(text) != "9\n" {
		t.Errorf("asked %s times", text)
	}
	wantState(t, g, Running) // a check of the state changes nothing

	NewSet(g).Tune([]Config{{Name: g.name, Health: sh("exec sleep 1000"), HealthInterval: brief}})
	wantError(t, g.Watch(t.Context()), "not healthy (2 failed checks in a row), because its health command has failed (/bin/sh was killed")
}

// If no event reports the end of a service, Watch finds it by polling the status command or the pid file.
func TestWatchFindsAnEnd(t *testing.T) {
	p := newPlace(t)
	rows := map[string]Config{
		"status":   {Stop: sh("true"), Status: sh(`kill -0 $(cat %s)`, p.path("pid"))},
		"pid file": {PIDFile: p.path("pid")},
	}
	for name, cfg := range rows {
		t.Run(name, func(t *testing.T) {
			cfg.Start, cfg.HealthInterval, cfg.HealthTimeout = sh(daemon, p.path("pid")), often, await.Patience
			g := p.guard(cfg)
			check(t, g.Start(t.Context(), nil))
			// An end while the start command still runs is reported by Exited.
			await.That(t, "the start command has exited", func() bool { return !g.driver.watched() })
			found := make(chan error, 1)
			go func() { found <- g.Watch(t.Context()) }()
			killed(t, p.pid("pid"))
			wantError(t, <-found, "the service of guard web has stopped")
			check(t, g.Kill(t.Context()))
			check(t, os.Remove(p.path("pid")))
		})
	}
}

// A start is complete only when the service is healthy. It fails if the service does not become healthy.
func TestStartWaitsForHealth(t *testing.T) {
	p := newPlace(t)
	g := p.guard(Config{Start: sh(`(sleep 0.3; touch %s) & exec sleep 1000`, p.path("well")), Health: sh("test -f %s", p.path("well")), HealthTimeout: await.Patience})
	check(t, g.Start(t.Context(), nil))
	if !p.exists("well") {
		t.Error("started before it was well")
	}
	check(t, g.Stop(t.Context()))
	g = p.guard(Config{Start: sh(stays, p.path("pid")), Health: sh("test -s %s && touch %s; exit 1", p.path("pid"), p.path("asked"))})
	wantError(t, p.startUntil(g, "asked"), "not healthy")
	if alive(p.pid("pid")) {
		t.Error("it was left running")
	}
	wantState(t, g, Stopped)
}

// If systemd does not answer, the service does not count as ended. It does if systemd reports it as inactive.
func TestWatchOfAUnit(t *testing.T) {
	p := newPlace(t)
	pid1 := &systemd{active: "inactive", result: "done"}
	g, err := New(Config{Name: "web", RunDir: p.dir, Systemd: "nginx.service", Units: pid1.dial, HealthInterval: often})
	check(t, err)
	defer g.Close()
	check(t, g.Start(t.Context(), []string{"SOLOVIP_TOKEN=7"}))
	if env := g.driver.env(); !slices.Contains(env, "SOLOVIP_TOKEN=7") {
		t.Error("the health command does not get the token")
	}
	pid1.mu.Lock()
	pid1.down = true
	pid1.mu.Unlock()
	ctx, cancel := context.WithTimeout(t.Context(), 10*often)
	defer cancel()
	wantError(t, g.Watch(ctx), context.DeadlineExceeded.Error())
	pid1.mu.Lock()
	pid1.down, pid1.active = false, "failed"
	pid1.mu.Unlock()
	wantError(t, g.Watch(t.Context()), "the service of guard web has stopped")
}

// Watch reports the first service of a set that ends, and stops watching the others.
func TestSetWatch(t *testing.T) {
	p := newPlace(t)
	one := p.guard(Config{Start: sh("exec sleep 1000")})
	two := p.guard(Config{Start: sh("exec sleep 1000"), Health: sh("test ! -f %s", p.path("ill")), HealthInterval: often, HealthTimeout: await.Patience})
	two.name = "two"
	check(t, two.Start(t.Context(), nil))
	found := make(chan error, 1)
	go func() { found <- NewSet(one, two).Watch(t.Context()) }()
	check(t, os.WriteFile(p.path("ill"), nil, 0o600))
	wantError(t, <-found, "guard two is not healthy")
}

// The next start has the time that Tune has given it.
func TestTuneChangesTheStartTimeout(t *testing.T) {
	p := newPlace(t)
	g := p.guard(Config{Start: sh(`(sleep 0.3; touch %s) & exec sleep 1000`, p.path("up")), Status: sh("test -f %s", p.path("up")), StartTimeout: often})
	NewSet(g).Tune([]Config{{Name: g.name, StartTimeout: time.Minute}})
	check(t, g.Start(t.Context(), nil))
	check(t, os.Remove(p.path("up")))
}
