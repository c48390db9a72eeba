package lvsd

import (
	"context"
	"log/slog"
	"testing"

	"golang.org/x/sync/errgroup"

	"github.com/solovip/solovip/checks/probe"
	"github.com/solovip/solovip/status"
)

// TestBFDCheckFollowsItsSession: a server is up while its BFD session is up. It stays up while the worker for
// VRRP is replaced, although the new worker sets up the session again.
func TestBFDCheckFollowsItsSession(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	d := &daemon{opt: Options{RunDir: t.TempDir()}, log: slog.New(slog.DiscardHandler)}
	d.work, d.workCtx = errgroup.WithContext(ctx)
	s := newSessions(d)
	out := make(chan probe.Outcome)
	d.work.Go(func() error {
		s.watch(ctx, "router", func(o probe.Outcome) { out <- o })
		return nil
	})
	router := func(b status.BFD) {
		b.Name = "router"
		s.hear([]status.BFD{{Name: "other", Up: !b.Up}, b})
	}
	next := func(want probe.Outcome) {
		t.Helper()
		if got := <-out; got != want {
			t.Errorf("%+v, want %+v", got, want)
		}
	}
	router(status.BFD{New: true, Why: "not heard"}) // like keepalived: down until the session is up
	next(probe.Outcome{Why: "BFD session router: not heard"})
	router(status.BFD{Up: true})
	next(probe.Outcome{OK: true})
	router(status.BFD{New: true, Why: "not heard"}) // from the new worker: says nothing about the session yet
	router(status.BFD{Up: true})
	router(status.BFD{Why: "lost"})
	next(probe.Outcome{Why: "BFD session router: lost"})
	cancel()
	if err := d.work.Wait(); err != nil {
		t.Error(err)
	}
}
