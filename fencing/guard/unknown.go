package guard

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/solovip/solovip/internal/async/wait"
)

// This file checks the state of services that should be stopped on this node, and reports when a guard cannot tell whether its service
// runs.

// UnknownError says why a guard cannot tell whether its service runs, although it should be able to.
type UnknownError struct {
	error
	// Hangs says that the status command does not finish, and that there is no health command. The cause may be a hung service.
	Hangs bool
}

// Unwrap returns the cause.
func (e UnknownError) Unwrap() error { return e.error }

// unknown returns an UnknownError if the driver's answer means that the guard has unexpectedly lost sight of its service, and nil
// otherwise. Two cases are expected, and so return nil: a guard that has no way to see its service, and an OCF agent that cannot work until
// another guard has started.
func (g *Guard) unknown(s State, err error) error {
	if err == nil || s == Stopped || errors.Is(err, errPartly) || errors.Is(err, errOutside) || errors.Is(err, errNoStatus) || g.cfg.isAgent() && refuses(err) {
		return nil
	}
	return UnknownError{fmt.Errorf("guard %s: %w", g.name, err), errors.Is(err, errHangs) && !g.health.Load().command.isSet()}
}

// glance caches the last known state of a service that should be stopped.
type glance struct {
	mu      sync.Mutex // guards the fields below
	turn    int        // counts the starts and stops, so that an answer from before the latest one is discarded
	state   State
	unknown error
	next    time.Time
	blind   wait.BackOff
	refusal Refusal
}

// forget is called after a start or stop.
func (l *glance) forget() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.turn, l.state, l.unknown, l.blind = l.turn+1, Stopped, nil, wait.BackOff{}
	l.refusal = Refusal{}
}

// Glance is like Running, but is meant for a node on which the services should be stopped, and may be called as often as the caller likes.
// A guard that has to run a command for the answer does so only once per HealthInterval, and less often while it gets no answer. After
// HealthFall attempts without an answer, the error includes an [UnknownError].
func (s *Set) Glance(ctx context.Context) (State, error) {
	all := Stopped
	var errs []error
	for _, g := range s.all() {
		one, err := g.glanced(ctx)
		if errs = append(errs, err); one == Running || all == Stopped {
			all = one
		}
	}
	return all, errors.Join(errs...)
}

func (g *Guard) glanced(ctx context.Context) (State, error) {
	l, health, began := &g.glance, g.health.Load(), time.Now()
	l.mu.Lock()
	defer l.mu.Unlock()
	if began.Before(l.next) || !l.blind.Due(began) {
		return l.state, l.unknown
	}
	turn := l.turn
	l.mu.Unlock()
	ctx, cancel := g.cfg.times.Load().toAnswer().within(ctx)
	defer cancel()
	state, err := g.recentState(ctx)
	if state == Stopped {
		if err = g.cages.hangs(ctx, engineEvery); err != nil {
			state = Unknown
		}
	}
	unknown := g.unknown(state, err)
	l.mu.Lock()
	if g.cfg.Status.isSet() || g.IsRole() {
		l.next = began.Add(health.interval)
	}
	if turn == l.turn {
		if l.blind.Note(time.Now(), unknown != nil); unknown == nil || l.blind.Failures() >= health.fall {
			l.unknown = unknown
		}
		l.state = state
		l.refusal.note(began, state, err)
	}
	return l.state, l.unknown
}

// Stoppable returns an error if systemd does not answer a query about a guarded unit, because a stop could then not be verified. It runs
// none of the user's commands.
func (s *Set) Stoppable(ctx context.Context) error {
	for _, g := range s.all() {
		if u, is := g.driver.(*unit); is {
			return u.with(ctx, func(c Units) error {
				_, err := c.ListUnitsByNamesContext(ctx, []string{u.cfg.Systemd})
				return err
			})
		}
	}
	return nil
}
