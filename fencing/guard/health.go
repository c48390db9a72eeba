package guard

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/solovip/solovip/internal/async/wait"
	"github.com/solovip/solovip/internal/host/ocf"
)

// healthProbe returns why a service is not healthy, or nil.
type healthProbe interface {
	Check(ctx context.Context) error
}

// healthCheck is how a service is checked. It never changes: Tune replaces it.
type healthCheck struct {
	command           Command
	probe             healthProbe
	interval, timeout time.Duration
	fall              int
	replaced          chan struct{} // closed when another one counts
}

func healthOf(cfg Config) *healthCheck {
	cfg.fill()
	return &healthCheck{
		command: cfg.Health, probe: cfg.HealthProbe,
		interval: cfg.HealthInterval, timeout: cfg.HealthTimeout, fall: cfg.HealthFall, replaced: make(chan struct{}),
	}
}

func (h *healthCheck) equal(o *healthCheck) bool {
	sameTest := slices.Equal(h.command.Args, o.command.Args) && h.probe == o.probe
	return sameTest && h.interval == o.interval && h.timeout == o.timeout && h.fall == o.fall
}

// Fixed returns the configurations without the settings that Tune can change.
func Fixed(all []Config) []Config {
	all = slices.Clone(all)
	for i := range all {
		c := &all[i]
		c.Health, c.HealthInterval, c.HealthTimeout, c.HealthFall = Command{}, 0, 0, 0
		c.HealthProbe = nil
		c.StartTimeout, c.StopTimeout, c.Grace = 0, 0, 0
	}
	return all
}

// Tune gives each guard the health settings and the timeouts of the configuration with its name. The services are left as they
// are, and a start or stop that has begun keeps its time. If the health settings differ, failures are counted anew. Tune does not block.
func (s *Set) Tune(all []Config) {
	for _, cfg := range all {
		cfg.fill()
		next := healthOf(cfg)
		for _, g := range s.all() {
			if g.name != cfg.Name {
				continue
			}
			g.cfg.times.Store(timesOf(cfg))
			if !next.equal(g.health.Load()) {
				close(g.health.Swap(next).replaced)
			}
		}
	}
}

// Watch monitors a running service every HealthInterval. It returns an error when the service has ended or is
// unhealthy, or the error of ctx when that ends. An unknown state, for example because systemd does not
// answer, is not an error: see Config.Doubted. Watch does not change anything.
func (g *Guard) Watch(ctx context.Context) error {
	w := watch{Guard: g, by: g.health.Load()}
	tick := time.NewTicker(w.by.interval)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-w.by.replaced:
			w.tell(nil)
			w = watch{Guard: g, by: g.health.Load()}
			tick.Reset(w.by.interval)
		case <-tick.C:
			if err := w.check(ctx); err != nil {
				return err
			}
		}
	}
}

// watch is what Watch remembers between two checks.
type watch struct {
	*Guard
	by       *healthCheck
	failed   int // health checks in a row
	blind    wait.BackOff
	unknown  error // why the state is unknown, once that has been so often enough
	doubted  bool
	patience time.Duration // for the status command, once it has been too slow for health_timeout
}

// slowStatus is how long a status command may take before it counts as hanging, unless health_timeout is longer.
const slowStatus = 5 * time.Second

// check makes one check. An error ends the watch.
func (w *watch) check(ctx context.Context) error {
	if w.excused() {
		w.tell(nil)
		return nil
	}
	if w.blind.Due(time.Now()) {
		end, unknown := w.ended(ctx, max(w.by.timeout, w.patience))
		if end != nil && !w.excused() {
			return end
		}
		if slow, _ := errors.AsType[UnknownError](unknown); slow.Hangs {
			w.patience = slowStatus
		}
		if w.blind.Note(time.Now(), unknown != nil); unknown == nil || w.blind.Failures() >= w.by.fall {
			w.unknown = unknown
		}
	}
	switch err := w.healthy(ctx); {
	case ctx.Err() != nil:
		return ctx.Err()
	case err == nil, w.excused(), w.by != w.health.Load(): // a check that was replaced meanwhile does not count
		w.failed = 0
		w.tell(w.unknown)
	case errors.Is(err, errDemoted), errors.Is(err, ocf.NotRunning): // there is no doubt to wait out
		return fmt.Errorf("guard %s is not healthy, because %w", w.name, err)
	case w.failed+1 >= w.by.fall:
		return fmt.Errorf("guard %s is not healthy (%d failed checks in a row), because %w", w.name, w.failed+1, err)
	default:
		w.failed++
		w.tell(fmt.Errorf("guard %s is not healthy, because %w", w.name, err))
	}
	return nil
}

// tell reports a doubt, or with nil its end.
func (w *watch) tell(doubt error) {
	if doubt != nil || w.doubted {
		w.doubt(doubt)
	}
	w.doubted = doubt != nil
}

func (g *Guard) doubt(err error) {
	if g.cfg.Doubted != nil {
		g.cfg.Doubted(err)
	}
}

// Await waits until the service runs and is healthy, whoever has started it. It returns an error only when ctx ends.
func (g *Guard) Await(ctx context.Context) error {
	var blind wait.BackOff
	for wait.Pause(ctx, g.health.Load().interval) {
		if !blind.Due(time.Now()) {
			continue
		}
		look, cancel := context.WithTimeout(ctx, g.health.Load().timeout)
		s, err := g.driver.state(look)
		cancel()
		if blind.Note(time.Now(), g.unknown(s, err) != nil); s == Running && !errors.Is(err, errPartly) && g.healthy(ctx) == nil {
			g.byHand.Store(errors.Is(err, errOutside))
			return nil
		}
	}
	return ctx.Err()
}

// ended returns an error if the service is verified to have ended, or else why that is unknown. It waits so long for an answer.
func (g *Guard) ended(ctx context.Context, patience time.Duration) (end, unknown error) {
	ctx, cancel := limit{"health_timeout", patience}.within(ctx)
	defer cancel()
	if g.driver.watched() { // Exited reports its end
		g.follow(ctx)
		return nil, g.unverifiable(ctx)
	}
	switch s, err := g.recentState(ctx); {
	case s == Stopped:
		return fmt.Errorf("the service of guard %s has stopped", g.name), nil
	case errors.Is(err, errPartly), errors.Is(err, errOutside) && !g.byHand.Load():
		return fmt.Errorf("the service of guard %s is considered stopped, because %w", g.name, err), nil
	case err == nil:
		return nil, g.unverifiable(ctx)
	default:
		return nil, g.unknown(s, err)
	}
}

// unverifiable runs the status command of a service whose processes show that it runs. Without its answer a stop could not be verified.
func (g *Guard) unverifiable(ctx context.Context) error {
	if c, is := g.driver.(*commands); is && c.cfg.Status.isSet() && c.hasProcesses() {
		return g.unknown(c.status(ctx))
	}
	return nil
}

// follow finds the service's new containers, so that a kill knows them without asking.
func (g *Guard) follow(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, g.health.Load().timeout)
	defer cancel()
	_, _ = g.cages.look(ctx) // a kill looks again
}

// healthy runs the driver's own check and the health command. It returns nil if there is neither.
func (g *Guard) healthy(ctx context.Context) error {
	health := g.health.Load()
	ctx, cancel := limit{"health_timeout", health.timeout}.within(ctx)
	defer cancel()
	if p, has := g.driver.(prober); has {
		if err := p.probe(ctx, health.interval); err != nil {
			return err
		}
	}
	if health.probe != nil && !g.IsRole() {
		return health.probe.Check(ctx)
	}
	if !health.command.isSet() || g.IsRole() { // the guard of the service runs it
		return nil
	}
	follow := func(r *os.File) { g.out.follow(r, "health", slog.LevelDebug) }
	if err := run(ctx, health.command.Args, g.driver.env(), follow); err != nil {
		return fmt.Errorf("its health command has failed (%w)", err)
	}
	return nil
}

// awaitHealth waits until a service that has just started is healthy.
func (g *Guard) awaitHealth(ctx context.Context) error {
	if g.IsRole() {
		return nil // the promotion is verified
	}
	if u, is := g.driver.(*unit); is {
		var cancel context.CancelFunc
		ctx, cancel = u.toStart().within(ctx)
		defer cancel()
	}
	w := watch{Guard: g}
	for pause := g.cfg.paced(0); ; pause = g.cfg.paced(pause) {
		err := g.healthy(ctx)
		if err == nil {
			w.tell(nil)
			return nil
		}
		if end, _ := g.ended(ctx, g.health.Load().timeout); end != nil || errors.Is(err, ocf.NotRunning) {
			return fmt.Errorf("the service exited before it was healthy, and %w", err)
		}
		if ctx.Err() == nil {
			w.tell(fmt.Errorf("guard %s is up, but not healthy, because %w", g.name, err))
		}
		if !wait.Pause(ctx, pause) {
			return fmt.Errorf("the service is up, but not healthy, and %w; %w", context.Cause(ctx), err)
		}
	}
}

// Await waits until all services of the set run and are healthy. It returns an error only when ctx ends.
func (s *Set) Await(ctx context.Context) error {
	for _, g := range s.all() {
		if err := g.Await(ctx); err != nil {
			return err
		}
	}
	return nil
}

// Watch monitors all guards of the set and returns when the first service has ended or is unhealthy.
func (s *Set) Watch(ctx context.Context) error {
	guards := s.all()
	if len(guards) == 0 {
		<-ctx.Done()
		return ctx.Err()
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	found := make(chan error, len(guards))
	var wg sync.WaitGroup
	for _, g := range guards {
		wg.Go(func() { found <- g.placed(g.Watch(ctx)) })
	}
	first := <-found
	cancel()
	wg.Wait()
	return first
}
