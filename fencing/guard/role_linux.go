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

	"github.com/solovip/solovip/internal/async/wait"
	"github.com/solovip/solovip/internal/host/ocf"
	"github.com/solovip/solovip/internal/host/script"
)

// This file promotes and demotes a service with roles, such as a database that is the primary on one node and a standby on the others.
//
// Such a service has two guards. The first has Config.Always set, and runs the service on every node. The second comes from NewRole, and
// counts as running while the service is a primary. Starting that guard promotes the service, stopping it demotes the service, and killing
// it kills the service.

// Stateful holds the settings for a service that has data, such as a database.
type Stateful struct {
	Early bool // the service is started or promoted before the VIPs are added

	// Promote makes the service a primary. Demote makes it a standby, or stops it. If there is no Demote, the service is stopped cleanly
	// instead. Role prints a line with one of the words in primaries or standbys. An OCF agent needs no Role.
	Promote, Demote, Role Command

	Rejoin Command // makes a former primary replicate from the current one
}

// HasRoles reports whether the service runs on every node, and is promoted on one.
func (s Stateful) HasRoles() bool { return s.Promote.isSet() }

//nolint:gochecknoglobals // tables
var (
	primaries = []string{"primary", "master", "promoted"}
	standbys  = []string{"standby", "replica", "secondary", "slave", "unpromoted"}
)

// NewRole returns the guard that promotes and demotes a service. cfg is the configuration of the service's own guard.
func NewRole(cfg Config, service *Guard) (*Guard, error) {
	if err := cfg.complete(); err != nil {
		return nil, fmt.Errorf("guard %q: %w", cfg.Name, err)
	}
	g := blank(cfg)
	g.driver = &role{cfg: g.cfg, service: service, mark: promotedMark(runFile(cfg.RunDir, cfg.Name))}
	return g, nil
}

// promotedMark returns the path of a file that exists while the service with this run file may be a primary. A clean-up after a crash kills
// the service if it finds that file.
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
	midway  bool // a promotion has begun but was not verified, so the service may still become a primary
	warning atomic.Pointer[Warning]

	mu    sync.Mutex // guards the field below
	given []string   // the environment of the last promotion
}

func (r *role) close()        {}
func (r *role) unseen() bool  { return false }
func (r *role) watched() bool { return true } // the method probe notices when the service is no longer a primary

func (r *role) env() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	// The guard of a service with commands recognises that service's processes by the variable SOLOVIP_GUARD_MARK. The role's commands get
	// the service's environment, so that whatever they start counts as a part of the service.
	return slices.Concat(r.service.driver.env(), r.given)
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

// asked queries the service's role. It returns Running for a primary, and Stopped for a standby.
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

// change runs the promote or demote command, and waits until the service reports the new role.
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

// ErrPromoting is passed to [Config.Doubted] when a promotion begins while StartTimeout is [NoLimit]. The caller then decides how long the
// promotion may take. Doubted is called with nil when the promotion has ended.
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
	case unlimited: // without Doubted, no caller can limit the promotion
		var cancel context.CancelFunc
		ctx, cancel = limit{"start_timeout", Patience}.within(ctx)
		defer cancel()
	}
	r.midway = true
	err := r.change(ctx, ocf.Promote, r.cfg.Stateful.Promote, Running)
	r.midway = err != nil
	return err
}

// awaitRole waits until the service reports its role. A database does not answer during its crash recovery, and could not be promoted then.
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

// stop demotes the service. If the demotion is not verified in time, it kills the service.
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

// demoted reports whether the service is known not to be a primary. The service may hang, so the query gets only a part of the stop's time.
func (r *role) demoted(ctx context.Context) bool {
	ctx, cancel := limit{"a quarter of stop_timeout", r.cfg.times.Load().stop / 4}.within(ctx)
	defer cancel()
	s, _ := r.state(ctx)
	return s == Stopped
}

// stopService ends the primary role by stopping the whole service. It is used if there is no demote command, or if a promotion was
// interrupted. The service's own guard may already be stopping it, and only a kill can interrupt that. So the stop runs in a goroutine, and
// the service is killed when the time is up.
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

// ended takes the result of stopping the whole service. After a success, ended records that the service is no longer a primary.
func (r *role) ended(err error) error {
	if err != nil {
		return err
	}
	r.midway = false
	return unmark(r.mark)
}

// standing says whether it counts as a failure if the service exits.
type standing uint32

const (
	isNew          standing = iota
	isUpAndWatched          // Start has succeeded
	isExcused               // a demotion or Rejoin may stop the service, so an exit is no failure until the next Start
)

func (g *Guard) excused() bool { return standing(g.standing.Load()) == isExcused }

// Rejoin runs the command that makes a former primary replicate from the current one. That command may stop and start the service. The
// caller must call Start afterwards. Stop and Kill interrupt the command.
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
