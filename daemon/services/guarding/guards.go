package guarding

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"sync"

	"github.com/solovip/solovip/daemon/background"
	"github.com/solovip/solovip/daemon/executor"
	"github.com/solovip/solovip/daemon/settings"
	"github.com/solovip/solovip/fencing/guard"
	"github.com/solovip/solovip/internal/async/wait"
	"github.com/solovip/solovip/internal/host/boottime"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/vrrp/holding"
	"github.com/solovip/solovip/vrrp/vip"
)

// Guards manages the guarded services of all claims. It implements [executor.Follower] and [executor.Services]. Only the daemon's loop may
// call its methods, unless their comments say otherwise.
type Guards struct {
	bg      *background.Group
	claims  *executor.Claims
	runDir  string
	record  func(claim string, guards []string) error // see New
	byClaim map[string]*services
	changes sync.Mutex // held by the loop while it changes byClaim, and by other goroutines that read it

	endingByKill []string // the guards whose units need no stop command after SIGKILL: see survey.go
}

// New returns Guards that have no services yet. record must store the names of a held claim's guards in the run state.
func New(bg *background.Group, claims *executor.Claims, runDir string, record func(claim string, guards []string) error) *Guards {
	return &Guards{bg: bg, claims: claims, runDir: runDir, record: record, byClaim: map[string]*services{}}
}

// Begin creates the drivers of a claim's services.
func (gs *Guards) Begin(s executor.Scope) {
	if c := s.Claim; s.Whole {
		g := gs.open(c.Name, c.Generation, gs.withKnownEnds(c.Settings))
		gs.watchStrays(c.Name, g)
		gs.changes.Lock()
		defer gs.changes.Unlock()
		gs.byClaim[c.Name] = g
	}
}

// End closes the drivers of a claim's services.
func (gs *Guards) End(s executor.Scope) {
	if s.Whole {
		go gs.byClaim[s.Claim.Name].close() // closing may have to wait for a command
		gs.changes.Lock()
		defer gs.changes.Unlock()
		delete(gs.byClaim, s.Claim.Name)
	}
}

// Close stops watching all services, and leaves them as they are.
func (gs *Guards) Close() {
	for _, g := range gs.byClaim {
		g.close()
	}
}

// open creates the drivers of a claim's guarded services. They also take over services that a previous run of
// the daemon started.
func (gs *Guards) open(claim string, generation executor.Generation, set settings.Claim) *services {
	g := &services{
		only: guard.NewSet(), always: guard.NewSet(), generation: generation, off: true, surveyed: make(chan struct{}, 1),
		cancel: map[bool]context.CancelCauseFunc{}, stops: map[bool]*orderlyStop{}, turned: make(chan struct{}),
	}
	gs.grow(g, claim, set)
	return g
}

// grow creates a driver for each guard in the settings that does not have one yet.
func (gs *Guards) grow(g *services, claim string, set settings.Claim) {
	open := func(always bool) func(guard.Config) (*guard.Guard, error) {
		return func(cfg guard.Config) (*guard.Guard, error) {
			cfg.RunDir, cfg.Logger, cfg.Units, cfg.Always = gs.runDir, gs.bg.Log, SystemdUnits, always
			cfg.Exited = func(err error) {
				err = fmt.Errorf("the service of guard %s has exited (%w)", cfg.Name, cmp.Or(err, errEnded))
				ended := node.GuardsDone{Claim: claim, Always: always, On: true, Err: err, Before: cfg.Stateful.Early}
				// Exited is called from the guard's own goroutine, which must not wait for the loop.
				go gs.bg.PostResult(g.generation, ended)
			}
			cfg.Doubted = func(err error) { gs.bg.PostResult(g.generation, doubt(claim, always, err)) }
			cfg.Surveyed = func() { wait.Wake(g.surveyed) }
			if always || !cfg.Stateful.HasRoles() {
				return guard.New(cfg)
			}
			if service := g.always.Named(cfg.Name); service != nil {
				return guard.NewRole(cfg, service)
			}
			return nil, fmt.Errorf("guard %s cannot promote its service, because the service has not been set up on this node", cfg.Name)
		}
	}
	failed := g.always.Grow(set.Always, open(true))
	failed = errors.Join(failed, g.only.Grow(set.Guards, open(false)))
	g.mu.Lock()
	defer g.mu.Unlock()
	g.err = failed
}

// Reload creates the guards that a reload has added, and updates the health checks and timeouts of the existing ones.
func (gs *Guards) Reload() {
	for name, g := range gs.byClaim {
		set := gs.claims.Claim(name).Settings
		gs.grow(g, name, set)
		g.only.Tune(set.Guards)
		g.always.Tune(set.Always)
		gs.watchStrays(name, g)
		if err := gs.record(name, set.GuardNames()); err != nil {
			gs.bg.Log.Warn("a new guarded service cannot be recorded in the run directory, "+
				"so this node would have to release the VIP during a live upgrade", "claim", name, "err", err)
		}
	}
}

var errEnded = errors.New("exit status 0")

// Start starts a claim's services one after another in the background, and then monitors them until they are stopped.
func (gs *Guards) Start(a node.StartGuards) {
	g := gs.byClaim[a.Claim]
	ctx, cancel := context.WithCancelCause(gs.bg.Ctx)
	turn := g.turns(a.Always)
	g.mu.Lock()
	if before := g.cancel[a.Always]; before != nil {
		before(nil) // after `solovip guard pause` the same services are started again, and must not be watched twice
	}
	g.cancel[a.Always] = cancel
	g.mu.Unlock()
	env := []string{"SOLOVIP_CLAIM=" + a.Claim, fmt.Sprintf("SOLOVIP_TOKEN=%d", a.Token)}
	gs.bg.Lanes.Run(guardLane(a.Claim, a.Always), func(context.Context) {
		set, broken := g.kind(a.Always), g.broken()
		if a.Before {
			set = set.Where((*guard.Guard).Early, true)
		}
		err := broken
		if err == nil && executor.Late(a.Until, boottime.Now()) {
			err = executor.ErrTooLate // the deadline has passed while this start was queued
		}
		if err == nil {
			err = set.Start(ctx, env)
		}
		if err == nil && !a.Always && !a.Before {
			g.noteUp(turn)
		}
		done := started(a, err)
		done.Unseen = strings.Join(set.Unseen(), ", ")
		gs.bg.PostResult(g.generation, done)
		if broken != nil {
			cancel(nil)
			return
		}
		gs.bg.Go(func() {
			defer cancel(nil)
			gs.watchGuards(ctx, g, a, set, err == nil)
		})
	})
}

// watchGuards reports when a service exits or becomes unhealthy, and when all services are running again. run says whether they are running
// at first. Normally the node restarts a failed service, which cancels ctx. But while an operator has paused the guards, the operator
// starts the service, and only this function notices that.
func (gs *Guards) watchGuards(ctx context.Context, g *services, a node.StartGuards, set *guard.Set, run bool) {
	for ; ; run = !run {
		wait := set.Await
		if run {
			wait = set.Watch
		}
		err := wait(ctx)
		if ctx.Err() != nil {
			return
		}
		// The node may order a start before it gets this report, as it does after a demotion. The report is then dropped. Otherwise the
		// node would take it for the result of that start, and restart a database that has just begun its crash recovery.
		gs.bg.PostReport(ctx, g.generation, started(a, err))
	}
}

// started returns the event that says whether the services of a start are running.
func started(a node.StartGuards, err error) node.GuardsDone {
	return node.GuardsDone{Claim: a.Claim, Always: a.Always, On: true, Err: err, Before: errors.As(err, new(guard.EarlyError))}
}

// doubt returns the event that reports a first sign of trouble with a service. A nil error reports that the trouble is over.
func doubt(claim string, always bool, err error) node.GuardsDone {
	unknown, is := errors.AsType[guard.UnknownError](err)
	promotes := errors.Is(err, guard.ErrPromoting)
	return node.GuardsDone{Claim: claim, Always: always, Doubt: true, Err: err, Unknown: is, Hangs: unknown.Hangs, Promotes: promotes}
}

// Stop stops the services in reverse order. It first cancels a start that is under way.
func (gs *Guards) Stop(a node.StopGuards) {
	g := gs.byClaim[a.Claim]
	turn := g.turns(a.Always)
	g.mu.Lock()
	if cancel := g.cancel[a.Always]; cancel != nil {
		cancel(guard.ErrStopFollows)
	}
	if g.endRejoin != nil && a.Kill {
		g.endRejoin()
	}
	g.mu.Unlock()
	stop := g.stopper(a)
	if c := gs.claims.Claim(a.Claim); !c.Held && !a.Always {
		go gs.disconnect(a.Claim, c.Settings.Addresses)
	}
	gs.bg.Lanes.Run(guardLane(a.Claim, a.Always), func(ctx context.Context) {
		err := stop(ctx)
		g.mu.Lock()
		g.off = g.off || err == nil && !a.Always && !a.After && g.turn == turn
		g.mu.Unlock()
		gs.bg.PostResult(g.generation, node.GuardsDone{Claim: a.Claim, Always: a.Always, Err: err})
	})
}

// Hurry cuts an orderly stop short when the permission has ended. It kills the services that have a kill_timeout, or all of them if a.All
// is set.
func (gs *Guards) Hurry(a node.HurryGuards) {
	g := gs.byClaim[a.Claim]
	g.mu.Lock()
	defer g.mu.Unlock()
	if stop := g.stops[a.Always]; stop != nil && a.All {
		stop.cut()
	} else if stop != nil {
		stop.hurry()
	}
}

// Stopping reports whether an orderly stop is under way for the services that follow any claim's VIPs.
func (gs *Guards) Stopping() bool {
	for _, g := range gs.byClaim {
		g.mu.Lock()
		stop := g.stops[false]
		g.mu.Unlock()
		if stop != nil {
			return true
		}
	}
	return false
}

// disconnect closes the clients' connections to VIPs that have left this host. Otherwise a service that shuts down gracefully would wait
// for those clients, and the next holder would wait for the service.
func (gs *Guards) disconnect(claim string, all []holding.Address) {
	var addrs []netip.Addr
	for _, a := range all {
		addrs = append(addrs, a.Prefix.Addr())
	}
	if n, err := vip.Disconnect(addrs); n > 0 || err != nil {
		gs.bg.Log.Debug("closed the connections to VIPs that are no longer on this host",
			"claim", claim, "connections", n, "err", err)
	}
}

// guardLane names the work queue in which the starts and stops of a claim's services run, one after the other. The services that run on
// every node have a queue of their own.
func guardLane(claim string, always bool) string {
	return fmt.Sprintf("guards %s %t", claim, always)
}
