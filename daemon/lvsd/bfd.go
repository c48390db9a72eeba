package lvsd

import (
	"context"
	"sync"

	"github.com/solovip/solovip/checks/probe"
	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/internal/async/wait"
	"github.com/solovip/solovip/status"
)

// sessions tracks the BFD sessions of this host. They belong to the worker for VRRP, which reports their
// state on its control socket. They are only tracked while a BFD_CHECK needs them.
type sessions struct {
	daemon *daemon

	mu      sync.Mutex // guards the fields below
	users   int
	end     context.CancelFunc
	last    map[string]status.BFD // the last known states; they stay valid while the worker for VRRP is silent
	changed chan struct{}         // closed after each update
}

func newSessions(d *daemon) *sessions {
	return &sessions{daemon: d, last: map[string]status.BFD{}, changed: make(chan struct{})}
}

// watch reports whether a session is up, initially and after each change, until ctx ends. A session that was up still
// counts as up while the worker for VRRP is silent, and while its successor sets up the session again.
func (s *sessions) watch(ctx context.Context, name string, report func(probe.Outcome)) {
	s.join()
	defer s.leave()
	for told, up := false, false; ; {
		s.mu.Lock()
		is, known := s.last[name]
		changed := s.changed
		s.mu.Unlock()
		if known && (!told || is.Up != up) && (!up || !is.New) {
			told, up = true, is.Up
			outcome := probe.Outcome{OK: up}
			if !up {
				outcome.Why = "BFD session " + name + ": " + is.Why
			}
			report(outcome)
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}

// join starts tracking with the first user, and leave stops it with the last one.
func (s *sessions) join() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.users++; s.users > 1 {
		return
	}
	var ctx context.Context
	ctx, s.end = context.WithCancel(s.daemon.workCtx)
	s.daemon.work.Go(func() error { s.follow(ctx); return nil })
}

func (s *sessions) leave() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.users--; s.users == 0 {
		s.end()
	}
}

// follow receives the states of all sessions until ctx ends.
func (s *sessions) follow(ctx context.Context) {
	for ctx.Err() == nil {
		if client, err := control.Dial(s.daemon.opt.RunDir); err == nil {
			err = client.WatchRoles(ctx, func(r status.Roles) error { s.hear(r.BFD); return nil })
			s.daemon.log.Debug("lost the connection to solovip's VRRP process, which reports the state of BFD sessions", "err", err)
		}
		wait.Pause(ctx, tryAgain)
	}
}

func (s *sessions) hear(all []status.BFD) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, b := range all {
		s.last[b.Name] = b
	}
	close(s.changed)
	s.changed = make(chan struct{})
}
