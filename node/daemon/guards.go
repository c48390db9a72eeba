package daemon

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"strings"
	"sync"
	"time"

	"github.com/coreos/go-systemd/v22/dbus"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/fencing/guard"
	"github.com/solovip/solovip/holding"
	"github.com/solovip/solovip/internal/boottime"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/node/settings"
	"github.com/solovip/solovip/vrrp/vip"
)

// guardSet is the guarded services of one claim. only has those with run_on master, always the others.
type guardSet struct {
	only, always *guard.Set

	mu          sync.Mutex                       // guards the fields below
	err         error                            // why a service could not be set up; then none can be started
	turn        int                              // counts the starts and stops of the services in only
	off         bool                             // the services in only are stopped, as far as this node knows
	stopLooking context.CancelFunc               // stops lookForStrays
	cancel      map[bool]context.CancelCauseFunc // by kind (true: always): stops a start that is under way, and the monitoring that follows it
	stops       map[bool]*orderlyStop            // by kind: the stop with permission that is under way
}

// orderlyStop is a stop in which the services may take their time.
type orderlyStop struct {
	hurry context.CancelFunc // kills those that have a kill_timeout
	cut   context.CancelFunc // kills all
}

// openGuards creates the drivers of a claim's guarded services. They also take over services that a previous run of
// the daemon started.
func (d *daemon) openGuards(claim string, set settings.Claim) *guardSet {
	g := &guardSet{only: guard.NewSet(), always: guard.NewSet(), off: true, cancel: map[bool]context.CancelCauseFunc{}, stops: map[bool]*orderlyStop{}}
	g.grow(d, claim, set)
	return g
}

// grow creates the drivers that the set lacks.
func (g *guardSet) grow(d *daemon, claim string, set settings.Claim) {
	var failed error
	for always, configs := range map[bool][]guard.Config{false: set.Guards, true: set.Always} {
		failed = errors.Join(failed, g.kind(always).Grow(configs, func(cfg guard.Config) (*guard.Guard, error) {
			cfg.RunDir, cfg.Logger, cfg.Units, cfg.Always = d.opt.RunDir, d.log, systemdUnits, always
			cfg.Exited = func(err error) {
				// Not in the guard's own goroutine: it must not wait for the loop.
				go d.post(node.GuardsDone{Claim: claim, Always: always, On: true, Err: fmt.Errorf("guard %s has ended: %w", cfg.Name, cmp.Or(err, errEnded))})
			}
			return guard.New(cfg)
		}))
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.err = failed
}

// broken returns why a service could not be set up; nil: all were.
func (g *guardSet) broken() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.err
}

// tuneGuards gives the claims the guards that a reload has added, and the guards their present health checks and timeouts.
func (d *daemon) tuneGuards() {
	for name, g := range d.guards {
		set := d.claim(name)
		g.grow(d, name, set)
		g.only.Tune(set.Guards)
		g.always.Tune(set.Always)
		d.watchStrays(name, g)
		if err := d.run.setGuards(name, set.GuardNames()); err != nil {
			d.log.Warn("the run state lacks a new guard: an upgrade would release the claim", "claim", name, "err", err)
		}
	}
}

var errTooLate = errors.New("the permission has ended meanwhile")

var errEnded = errors.New("exit status 0")

// nameUnits replaces aliases of guarded units by what systemd calls the units. Otherwise two files that name the same unit in
// different ways would have two services.
func nameUnits(ctx context.Context, cfg *config.Config, log *slog.Logger) {
	ctx, cancel := context.WithTimeout(ctx, time.Second) // the start must not wait for long
	defer cancel()
	for i := range cfg.Guards {
		if g := &cfg.Guards[i]; g.Systemd != "" {
			name, err := guard.UnitName(ctx, systemdUnits, g.Systemd)
			if err != nil {
				log.Warn("systemd was not asked whether a guarded unit is an alias", "unit", g.Systemd, "err", err)
			}
			g.Systemd = name
		}
	}
}

// systemdUnits connects to systemd.
func systemdUnits(ctx context.Context) (guard.Units, error) {
	conn, err := dbus.NewWithContext(ctx)
	if err != nil {
		return nil, fmt.Errorf("connect to systemd: %w: is this host run by systemd?", err)
	}
	return conn, nil
}

// close stops monitoring the services, but leaves the services as they are.
func (g *guardSet) close() {
	g.mu.Lock()
	for _, cancel := range g.cancel {
		cancel(nil)
	}
	if g.stopLooking != nil {
		g.stopLooking()
	}
	g.mu.Unlock()
	g.only.Close()
	g.always.Close()
}

func (g *guardSet) kind(always bool) *guard.Set {
	if always {
		return g.always
	}
	return g.only
}

// startGuards starts a claim's services in order, beside the loop, and then monitors them until they are stopped.
func (d *daemon) startGuards(a node.StartGuards) {
	g := d.guards[a.Claim]
	if !a.Always {
		if err := d.run.settle(a.Claim); err != nil {
			d.log.Warn("the run state cannot be written: if this daemon dies, the next holder waits for guarded services that no longer run", "claim", a.Claim, "err", err)
		}
	}
	ctx, cancel := context.WithCancelCause(d.workCtx)
	g.turns(a.Always)
	g.mu.Lock()
	if before := g.cancel[a.Always]; before != nil {
		before(nil) // after a pause the same services are started again, and must not be watched twice
	}
	g.cancel[a.Always] = cancel
	g.mu.Unlock()
	env := []string{"SOLOVIP_CLAIM=" + a.Claim, fmt.Sprintf("SOLOVIP_TOKEN=%d", a.Token)}
	d.lanes.Run(guardLane(a.Claim, a.Always), func(context.Context) {
		broken := g.broken()
		err := broken
		if err == nil && !a.Until.IsZero() && !boottime.Now().Before(a.Until) {
			err = errTooLate
		}
		if err == nil {
			err = g.kind(a.Always).Start(ctx, env)
		}
		d.post(node.GuardsDone{Claim: a.Claim, Always: a.Always, On: true, Err: err, Unseen: strings.Join(g.kind(a.Always).Unseen(), ", ")})
		if broken != nil {
			cancel(nil)
			return
		}
		d.work.Go(func() error {
			defer cancel(nil)
			d.watchGuards(ctx, a, g.kind(a.Always), err == nil)
			return nil
		})
	})
}

// watchGuards reports when a service has ended or is ill, and when all of them run again. The node cancels ctx when it restarts
// them. It does not during an operator's pause: then the operator starts them.
func (d *daemon) watchGuards(ctx context.Context, a node.StartGuards, set *guard.Set, run bool) {
	for ; ; run = !run {
		wait := set.Await
		if run {
			wait = set.Watch
		}
		err := wait(ctx)
		if ctx.Err() != nil {
			return
		}
		d.post(node.GuardsDone{Claim: a.Claim, Always: a.Always, On: true, Err: err})
	}
}

// stopGuards stops the services in reverse order. It first cancels a start that is under way.
func (d *daemon) stopGuards(a node.StopGuards) {
	g := d.guards[a.Claim]
	turn := g.turns(a.Always)
	g.mu.Lock()
	if cancel := g.cancel[a.Always]; cancel != nil {
		cancel(guard.ErrStopFollows)
	}
	g.mu.Unlock()
	stop := g.stopper(a)
	if _, on := d.added[a.Claim]; !on && !a.Always {
		go d.disconnect(a.Claim, d.claim(a.Claim).Addresses)
	}
	d.lanes.Run(guardLane(a.Claim, a.Always), func(ctx context.Context) {
		err := stop(ctx)
		g.mu.Lock()
		g.off = g.off || err == nil && !a.Always && g.turn == turn
		g.mu.Unlock()
		d.post(node.GuardsDone{Claim: a.Claim, Always: a.Always, Err: err})
	})
}

// stopper returns the function that carries out the stop. From now on the stop can be hurried.
func (g *guardSet) stopper(a node.StopGuards) func(context.Context) error {
	set := g.kind(a.Always)
	switch {
	case a.Kill:
		return set.Kill
	case !a.Permitted:
		return set.Stop
	}
	lasts, cut := context.WithCancel(context.Background())
	permitted, hurry := context.WithCancel(lasts)
	g.mu.Lock()
	defer g.mu.Unlock()
	g.stops[a.Always] = &orderlyStop{hurry: hurry, cut: cut}
	return func(ctx context.Context) error {
		defer context.AfterFunc(ctx, cut)()
		defer cut()
		err := set.StopWhile(lasts, permitted)
		g.mu.Lock()
		defer g.mu.Unlock()
		delete(g.stops, a.Always)
		return err
	}
}

// hurry kills the services that are taking their time to stop.
func (g *guardSet) hurry(a node.HurryGuards) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if stop := g.stops[a.Always]; stop != nil && a.All {
		stop.cut()
	} else if stop != nil {
		stop.hurry()
	}
}

// takingTheirTime reports whether the services of some claim are being stopped with permission.
func takingTheirTime(all map[string]*guardSet) bool {
	for _, g := range all {
		g.mu.Lock()
		stop := g.stops[false]
		g.mu.Unlock()
		if stop != nil {
			return true
		}
	}
	return false
}

// disconnect ends the connections of clients with addresses that have left this host. A service that stops in an orderly way
// would else wait for them, and the next holder for the service.
func (d *daemon) disconnect(claim string, all []holding.Address) {
	var addrs []netip.Addr
	for _, a := range all {
		addrs = append(addrs, a.Prefix.Addr())
	}
	if n, err := vip.Disconnect(addrs); n > 0 || err != nil {
		d.log.Debug("ended the connections with addresses that have left this host", "claim", claim, "connections", n, "err", err)
	}
}

// turns records that the services are being started or stopped, and returns the number of that turn.
func (g *guardSet) turns(always bool) int {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !always {
		g.turn, g.off = g.turn+1, false
	}
	return g.turn
}

// strayEvery is how often to check whether somebody else has started guarded services here, by hand or by a package
// upgrade.
const strayEvery = 500 * time.Millisecond

// watchStrays reports guarded services that run although the node has not started them, until g is closed.
func (d *daemon) watchStrays(claim string, g *guardSet) {
	if g.only.Empty() || g.stopLooking != nil {
		return
	}
	ctx, cancel := context.WithCancel(d.workCtx)
	g.stopLooking = cancel
	d.work.Go(func() error {
		d.lookForStrays(ctx, claim, g)
		return nil
	})
}

func (d *daemon) lookForStrays(ctx context.Context, claim string, g *guardSet) {
	for pause(ctx, strayEvery) {
		g.mu.Lock()
		turn, off := g.turn, g.off
		g.mu.Unlock()
		if !off {
			continue
		}
		runs := g.strays(ctx)
		g.mu.Lock()
		same := g.turn == turn
		g.mu.Unlock()
		if runs && same {
			d.post(node.GuardsDone{Claim: claim, Stray: true})
		}
	}
}

// strays reports whether one of the services in only is known to run.
func (g *guardSet) strays(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, 15*time.Second) // a status command may be slow, or hang
	defer cancel()
	state, _ := g.only.Running(ctx) // an unknown state is not reported
	return state == guard.Running
}

func guardLane(claim string, always bool) string {
	return fmt.Sprintf("guards %s %t", claim, always)
}
