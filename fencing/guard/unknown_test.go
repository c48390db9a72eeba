package guard

import (
	"context"
	"errors"
	"os"
	"testing"
	"time"

	"github.com/solovip/solovip/internal/testing/await"
)

// A status command that cannot tell is reported, and is not taken for the end of the service.
func TestUnknownIsReported(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		start, status string
		hangs         bool
	}{
		"a process shows that it runs":        {start: "exec sleep 1000", status: "exit 4"},
		"the status command hangs":            {start: "true", status: "sleep 1000", hangs: true},
		"the start command ends in that time": {start: "until [ -e blind ]; do sleep 0.01; done", status: "exit 4"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p, doubts := newPlace(t), make(chan error, 1000)
			g := p.guard(Config{
				Start: sh("cd %s; touch up; %s", p.dir, tt.start), Stop: sh("rm %s", p.path("up")), Status: sh("cd %s; [ ! -e blind ] || %s; test -e up", p.dir, tt.status),
				StopTimeout: 2 * time.Second, HealthInterval: often, HealthTimeout: time.Second,
				Doubted: func(err error) { doubts <- err }, Exited: func(err error) { t.Errorf("it counts as ended: %v", err) },
			})
			check(t, g.Start(t.Context(), nil))
			check(t, os.WriteFile(p.path("blind"), nil, 0o600))
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			ended := make(chan error, 1)
			go func() { ended <- g.Watch(ctx) }()
			await.That(t, "there is a doubt", func() bool { return len(doubts) > 0 })
			if unknown, is := errors.AsType[UnknownError](<-doubts); !is || unknown.Hangs != tt.hangs {
				t.Errorf("the doubt is %+v", unknown)
			}
			await.That(t, "it is known whether the start command is the service", func() bool {
				return await.Seen(t, g.driver.watched()) == (tt.start == "exec sleep 1000")
			})
			check(t, os.Remove(p.path("blind")))
			await.That(t, "the doubt ends", func() bool { return len(doubts) > 0 && <-doubts == nil })
			cancel()
			wantError(t, <-ended, context.Canceled.Error())
		})
	}
}

func TestABackupRunsTheStatusCommandOnceInAnInterval(t *testing.T) {
	dir := t.TempDir()
	g, err := New(Config{Name: "ip", RunDir: dir, Start: sh("true"), Status: sh("echo >>%s/calls; exit 3", dir), HealthInterval: time.Hour})
	check(t, err)
	defer g.Close()
	for range 5 {
		if state, err := NewSet(g).Glance(t.Context()); state != Stopped {
			t.Errorf("it is %v: %v", state, err)
		}
	}
	if calls, _ := os.ReadFile(dir + "/calls"); len(calls) != 1 {
		t.Errorf("it has run %d times", len(calls))
	}
}

// Each run may be a request to a provider that is failing, and the node repeats the kill for as long as that lasts.
func TestAKillSeldomRepeatsAStatusThatCannotTell(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	g := p.guard(Config{
		Start: sh("true"), Stop: sh("true"), Status: sh("echo >>%s; exit 4", p.path("calls")),
		StopTimeout: time.Second, HealthInterval: time.Hour,
	})
	wantError(t, g.Kill(t.Context()), "cannot verify that the service has stopped")
	calls, err := os.ReadFile(p.path("calls"))
	check(t, err)
	if len(calls) > 4 {
		t.Errorf("it has run %d times", len(calls))
	}
}
