package guard

import (
	"context"
	"errors"
	"slices"
	"sync"
)

// Set is the guards of one claim. They start in order and stop in reverse order.
type Set struct {
	mu     sync.Mutex // guards the field below
	guards []*Guard   // replaced, never changed
}

// NewSet returns a set of guards that start in the given order.
func NewSet(guards ...*Guard) *Set { return &Set{guards: guards} }

// Empty reports whether the set has no guards.
func (s *Set) Empty() bool { return len(s.all()) == 0 }

func (s *Set) all() []*Guard {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.guards
}

// Grow adds a guard for each configuration whose name the set lacks, in the order of the configurations. If they lack a
// guard of the set, it does nothing. open makes a guard; one for which it fails is left out. An operation that is under way does not see new guards.
func (s *Set) Grow(configs []Config, open func(Config) (*Guard, error)) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, g := range s.guards {
		if !slices.ContainsFunc(configs, func(cfg Config) bool { return cfg.Name == g.name }) {
			return nil
		}
	}
	var next []*Guard
	var errs []error
	for _, cfg := range configs {
		if at := slices.IndexFunc(s.guards, func(g *Guard) bool { return g.name == cfg.Name }); at >= 0 {
			next = append(next, s.guards[at])
			continue
		}
		g, err := open(cfg)
		if err != nil {
			errs = append(errs, err)
			continue
		}
		next = append(next, g)
	}
	s.guards = next
	return errors.Join(errs...)
}

// Unseen returns the names of the guards that were started, but cannot see whether their services run.
func (s *Set) Unseen() []string {
	var names []string
	for _, g := range s.all() {
		if g.driver.unseen() && !g.health.Load().command.isSet() {
			names = append(names, g.name)
		}
	}
	return names
}

// Start starts the guards one after the other and returns the first error. Guards that were
// started before it keep running.
func (s *Set) Start(ctx context.Context, env []string) error {
	for _, g := range s.all() {
		if err := g.Start(ctx, env); err != nil {
			return g.placed(err)
		}
	}
	return nil
}

// EarlyError is an error of [Set.Start] or [Set.Watch] that concerns a guard before the address.
type EarlyError struct{ error }

// Unwrap returns the guard's own error.
func (e EarlyError) Unwrap() error { return e.error }

// placed marks the error of a guard that comes before the address.
func (g *Guard) placed(err error) error {
	if g.Early() {
		return EarlyError{err}
	}
	return err
}

// Where returns the guards for which is returns want, as a set of their own.
func (s *Set) Where(is func(*Guard) bool, want bool) *Set {
	return NewSet(slices.DeleteFunc(slices.Clone(s.all()), func(g *Guard) bool { return is(g) != want })...)
}

// Named returns the guard with this name; nil: there is none.
func (s *Set) Named(name string) *Guard {
	for _, g := range s.all() {
		if g.name == name {
			return g
		}
	}
	return nil
}

// Stop stops the guards in reverse order, and continues after a failure. It returns nil only
// if all are verified to be stopped.
func (s *Set) Stop(ctx context.Context) error {
	var errs []error
	for _, g := range slices.Backward(s.all()) {
		errs = append(errs, g.Stop(ctx))
	}
	return errors.Join(errs...)
}

// StopWhile stops the guards in reverse order, as Stop does, but gives each its Grace. When permitted ends, the guards that have a
// Grace are killed at once, all at the same time. The others go on, each within its StopTimeout. When ctx ends, they are killed too.
// permitted has to end with ctx.
func (s *Set) StopWhile(ctx, permitted context.Context) error {
	guards := s.all()
	errs := make([]error, len(guards))
	last := make(chan struct{})
	close(last)
	for i, g := range slices.Backward(guards) {
		turn, done := last, make(chan struct{})
		last = done
		go func() {
			defer close(done)
			errs[i] = g.stopInTurn(ctx, permitted, turn)
			<-turn
		}()
	}
	<-last
	return errors.Join(errs...)
}

// stopInTurn stops the service when its turn has come, or kills it as soon as it may no longer take its time.
func (g *Guard) stopInTurn(ctx, permitted context.Context, turn <-chan struct{}) error {
	t := g.cfg.times.Load()
	if t.grace > 0 {
		ctx = permitted
	}
	select {
	case <-turn:
	case <-ctx.Done():
	}
	if ctx.Err() == nil {
		if err := g.stop(ctx, t.toStop()); err == nil || ctx.Err() == nil {
			return err
		}
	}
	return g.Kill(context.WithoutCancel(ctx))
}

// Kill kills all guards at the same time. It returns nil only if all are verified to be stopped.
func (s *Set) Kill(ctx context.Context) error {
	guards := s.all()
	errs := make([]error, len(guards))
	var wg sync.WaitGroup
	for i, g := range guards {
		wg.Go(func() { errs[i] = g.Kill(ctx) })
	}
	wg.Wait()
	return errors.Join(errs...)
}

// BeginKill is Kill for a caller that has to finish other work on the set first. It sends the first signals in the background, and
// returns the function that completes the kill.
func (s *Set) BeginKill() func(context.Context) error {
	var signals sync.WaitGroup
	for _, g := range s.all() {
		signals.Go(func() { g.interrupt(killing) })
	}
	return func(ctx context.Context) error {
		signals.Wait()
		return s.Kill(ctx)
	}
}

// Close closes all guards.
func (s *Set) Close() {
	for _, g := range s.all() {
		g.Close()
	}
}
