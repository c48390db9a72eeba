package guard

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/solovip/solovip/internal/ocf"
	"github.com/solovip/solovip/internal/script"
	"github.com/solovip/solovip/internal/wait"
)

// A service with roles has two guards. One with Always runs it on every node. The other one, from NewRole, counts as running while
// the service is a primary: its start is a promotion, its stop a demotion, and its kill that of the service.

// Stateful is what a guard needs because its service has data.
type Stateful struct {
	Early bool // it comes before the address

	// Promote makes the service a primary. Demote makes it a standby, or stops it; without one the service is stopped in order. Role
	// prints a line with one of the words in primaries or standbys. An OCF agent needs no Role.
	Promote, Demote, Role Command

	Rejoin Command // makes a former primary follow the present one
}

// HasRoles reports whether the service runs on every node, and is promoted on one.
func (s Stateful) HasRoles() bool { return s.Promote.isSet() }

//nolint:gochecknoglobals // tables
var (
	primaries = []string{"primary", "master", "promoted"}
	standbys  = []string{"standby", "replica", "secondary", "slave", "unpromoted"}
)

// NewRole returns the guard for the role of a service. cfg is that of the service.
func NewRole(cfg Config, service *Guard) (*Guard, error) {
	if err := cfg.complete(); err != nil {
		return nil, fmt.Errorf("guard %q: %w", cfg.Name, err)
	}
	g := blank(cfg)
	g.driver = &role{cfg: g.cfg, service: service, mark: promotedMark(runFile(cfg.RunDir, cfg.Name))}
	return g, nil
}

// promotedMark returns the file that exists while the service with this run file may be a primary. A clean-up then kills the service.
func promotedMark(file string) string { return strings.TrimSuffix(file, fileSuffix) + ".promoted" }

func unmark(mark string) error {
	if err := os.Remove(mark); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	return nil
}

// role is the driver of the guard from NewRole.
type role struct {
	cfg     tuned
	service *Guard
	mark    string
	midway  bool // a promotion has begun and was not verified: the service may still become a primary by itself
	warning atomic.Pointer[Warning]

	mu    sync.Mutex // guards given
	given []string   // the environment of the last promotion
}

func (r *role) close()        {}
func (r *role) unseen() bool  { return false }
func (r *role) watched() bool { return true } // by probe

func (r *role) env() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Concat(r.service.driver.env(), r.given) // with its mark, so that what a command starts belongs to the service
}

func (r *role) state(ctx context.Context) (State, error) {
	s, err := r.asked(ctx)
	if s == Unknown {
		if of, _ := r.service.driver.state(ctx); of == Stopped {
			return Stopped, nil
		}
	}
	return s, err
}

// asked returns the role that the service says it has.
func (r *role) asked(ctx context.Context) (State, error) {
	if a, is := r.service.driver.(agent); is {
		switch code, err := a.monitor(ctx, 0); {
		case err != nil:
			return Unknown, err
		case code == ocf.Promoted || code == ocf.DegradedPromoted:
			return Running, nil
		case code == ocf.FailedPromoted:
			return Running, code
		case code.Runs() || code == ocf.NotRunning:
			return Stopped, nil
		default:
			return Unknown, fmt.Errorf("the OCF agent's monitor action returned %w", code)
		}
	}
	said, err := runSaying(ctx, slog.New(slog.DiscardHandler), "role", r.cfg.Stateful.Role.Args, r.env())
	if r.warning.Store(warningIn(r.cfg.Name, said)); err != nil {
		return Unknown, fmt.Errorf("the role command failed: %w", explain(ctx, err, said))
	}
	for _, line := range said {
		if word := strings.ToLower(strings.TrimSpace(line)); slices.Contains(primaries, word) {
			return Running, nil
		} else if slices.Contains(standbys, word) {
			return Stopped, nil
		}
	}
	return Unknown, script.Said(errors.New("the role command printed neither primary nor standby"), telling(said))
}

var errDemoted = errors.New("the service is no longer a primary")

// probe fails unless the service says that it is a primary.
func (r *role) probe(ctx context.Context, _ time.Duration) error {
	s, err := r.state(ctx)
	if s == Stopped {
		return errDemoted
	}
	return err
}

// change runs the promote or demote command, and waits until the service has the role.
func (r *role) change(ctx context.Context, what string, c Command, to State) error {
	if said, err := runSaying(ctx, r.cfg.Logger, what, c.Args, r.cfg.timed(ctx, r.env(), 0)); err != nil {
		return fmt.Errorf("its %s command has failed (%w)", what, explain(ctx, r.cfg.inWords(err), said))
	}
	for pause := r.cfg.paced(0); ; pause = r.cfg.paced(pause) {
		s, err := r.state(ctx)
		if s == to && err == nil {
			return nil
		}
		if !wait.Pause(ctx, pause) {
			return errors.Join(fmt.Errorf("the %s command has succeeded, but the role has not changed, and %w", what, context.Cause(ctx)), err)
		}
	}
}

// ErrPromoting is passed to [Config.Doubted] when a promotion begins whose StartTimeout is [NoLimit], and nil when it has ended.
// The caller decides how long it may take.
var ErrPromoting = errors.New("is still being promoted")

// start promotes the service. After an error the caller has to stop the guard.
func (r *role) start(ctx context.Context, env []string) error {
	r.mu.Lock()
	r.given = env
	r.mu.Unlock()
	if standing(r.service.standing.Load()) != isUpAndWatched {
		if err := r.service.Start(ctx, env); err != nil {
			return err
		}
	}
	if err := os.WriteFile(r.mark, nil, 0o600); err != nil {
		return err
	}
	if s, err := r.awaitRole(ctx); s != Stopped {
		return err
	}
	switch unlimited := r.cfg.times.Load().start == NoLimit; {
	case unlimited && r.cfg.Doubted != nil:
		r.cfg.Doubted(fmt.Errorf("guard %s %w", r.cfg.Name, ErrPromoting))
		defer r.cfg.Doubted(nil)
	case unlimited: // nobody else would limit the command
		var cancel context.CancelFunc
		ctx, cancel = limit{"start_timeout", Patience}.within(ctx)
		defer cancel()
	}
	r.midway = true
	err := r.change(ctx, ocf.Promote, r.cfg.Stateful.Promote, Running)
	r.midway = err != nil
	return err
}

// awaitRole waits until the service says which role it has. A database says nothing during its recovery, and could not be promoted.
func (r *role) awaitRole(ctx context.Context) (State, error) {
	ctx, end := r.service.cfg.times.Load().toStart().within(ctx)
	defer end()
	doubted := false
	for pause := r.cfg.paced(0); ; pause = r.cfg.paced(pause) {
		once, cancel := limit{"the time limit for querying the service's role", Patience}.within(ctx)
		s, err := r.asked(once)
		cancel()
		if r.cfg.Doubted != nil && ctx.Err() == nil && (doubted || s == Unknown) {
			r.cfg.Doubted(err)
		}
		if doubted = true; s != Unknown {
			return s, err
		}
		if of, _ := r.service.driver.state(ctx); of == Stopped {
			return Unknown, fmt.Errorf("the service exited before it reported its role (%w)", err)
		}
		if !wait.Pause(ctx, pause) {
			return Unknown, fmt.Errorf("the service does not report its role (%w), and %w", err, context.Cause(ctx))
		}
	}
}

// stop demotes the service, and kills it unless that is verified in time.
func (r *role) stop(ctx context.Context, l limit) error {
	if r.midway || !r.cfg.Stateful.Demote.isSet() {
		return r.stopService(ctx, l)
	}
	if l.time == NoLimit {
		l.time = Patience
	}
	ctx, cancel := l.within(ctx)
	defer cancel()
	if r.demoted(ctx) {
		return unmark(r.mark)
	}
	r.service.standing.Store(uint32(isExcused))
	if err := r.change(ctx, ocf.Demote, r.cfg.Stateful.Demote, Stopped); err != nil {
		r.cfg.Logger.Warn("the guarded service could not be demoted; killing it", "err", err)
		return r.kill(context.WithoutCancel(ctx))
	}
	return unmark(r.mark)
}

// demoted reports whether the service is no primary. It uses only a part of the time, because the service may hang.
func (r *role) demoted(ctx context.Context) bool {
	ctx, cancel := limit{"a quarter of stop_timeout", r.cfg.times.Load().stop / 4}.within(ctx)
	defer cancel()
	s, _ := r.state(ctx)
	return s == Stopped
}

// stopService is the demotion of a service that has no other. Its own guard may be stopping it, and nothing but a kill interrupts that.
func (r *role) stopService(ctx context.Context, l limit) error {
	if !r.midway && r.demoted(ctx) {
		return unmark(r.mark)
	}
	r.service.standing.Store(uint32(isExcused))
	if l.time != NoLimit {
		var cancel context.CancelFunc
		ctx, cancel = l.within(ctx)
		defer cancel()
	}
	stopped := make(chan error, 1)
	go func() { stopped <- r.service.stop(ctx, l) }()
	select {
	case err := <-stopped:
		return r.ended(err)
	case <-ctx.Done():
	}
	err := r.kill(context.WithoutCancel(ctx))
	<-stopped //nolint:errcheck // the kill decides, not the stop that it has cut short
	return err
}

func (r *role) kill(ctx context.Context) error {
	r.service.standing.Store(uint32(isExcused))
	return r.ended(r.service.Kill(ctx))
}

func (r *role) signalKnown() {
	r.service.standing.Store(uint32(isExcused))
	r.service.interrupt(killing)
}

// ended notes the result of stopping the whole service.
func (r *role) ended(err error) error {
	if err != nil {
		return err
	}
	r.midway = false
	return unmark(r.mark)
}

// standing says whether the end of a service is a failure.
type standing uint32

const (
	isNew          standing = iota
	isUpAndWatched          // Start has succeeded
	isExcused               // a demotion or the rejoin command may have stopped it: until the next Start that is no failure
)

func (g *Guard) excused() bool { return standing(g.standing.Load()) == isExcused }

// Rejoin runs the rejoin command, which may stop and start the service. A Start has to follow. Stop and Kill interrupt it.
func (g *Guard) Rejoin(ctx context.Context, env []string) error {
	ctx, done, err := g.begin(ctx, starting)
	if err != nil {
		return err
	}
	defer done()
	g.standing.Store(uint32(isExcused))
	if said, err := runSaying(ctx, g.cfg.Logger, "rejoin", g.cfg.Stateful.Rejoin.Args, slices.Concat(g.driver.env(), env)); err != nil {
		return fmt.Errorf("the rejoin command of guard %s failed: %w", g.name, explain(ctx, err, said))
	}
	return nil
}
