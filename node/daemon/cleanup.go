package daemon

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/fencing/gate"
	"github.com/solovip/solovip/fencing/guard"
	"github.com/solovip/solovip/holding"
	"github.com/solovip/solovip/holding/routing"
	"github.com/solovip/solovip/internal/format"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/node/settings"
	"github.com/solovip/solovip/vrrp/vip"
)

// cleanUpFormer is the first thing that a daemon does. It removes what the previous run left, and uses only the run
// state, because the configuration may have changed or be broken by now. The previous run is dead: this process has
// the lock of the run directory, which the kernel releases when its owner is gone. What was left in place on
// purpose stays for now.
func (d *daemon) cleanUpFormer(ctx context.Context) error {
	var err error
	if d.kernel, err = vip.Open(); err != nil {
		return err
	}
	if err := d.openRun(ctx); err != nil {
		return err
	}
	if d.left, err = d.run.take(); err != nil {
		d.log.Error("what the previous run left in place cannot be adopted", "err", err)
		d.left = nil
	}
	d.openPlacer()
	return d.cleanUpBut(ctx, d.inPlace())
}

// openRun reads the run state. If that is damaged, openRun stops all guarded services that a previous run may have
// started for a claim. assume handles the rest once the configuration is known.
func (d *daemon) openRun(ctx context.Context) error {
	var err error
	if d.run, err = openRunState(d.opt.RunDir); err != nil {
		if format.Refused(err) { // the kernel ends the addresses, but not the services
			d.killGuards(ctx, nil, func(g *guard.Guard) bool { return !g.Always() })
		}
		return err
	}
	if err = errors.Join(d.openRouting(), d.openLinks()); err != nil || d.run.damage == nil {
		return err
	}
	d.log.Error("unknown what the previous run left: removing everything that the configuration names", "err", d.run.damage)
	d.killGuards(ctx, nil, func(g *guard.Guard) bool { return !g.Always() })
	return nil
}

// assume records all claims of the configuration in a damaged run state, because any of them may have been held.
// Those of their addresses that have a lifetime were added by this program.
func (d *daemon) assume() error {
	if d.run.damage == nil {
		return nil
	}
	for name, set := range d.settings.Claims {
		c := runClaim{Gated: d.settings.Gated(), Guards: set.GuardNames()}
		for _, a := range set.Addresses {
			there, err := d.kernel.Entries(a.Interface)
			if err != nil && !errors.Is(err, vip.ErrInterface) {
				return err
			}
			for _, e := range there {
				if e.Place() == a.Place() && e.Lifetime != 0 {
					c.Addresses = append(c.Addresses, e.Address)
				}
			}
		}
		d.run.data.Claims[name] = c
	}
	if err := d.run.write(); err != nil {
		d.log.Error("the run state cannot be written: if this process dies, its successor does not know what to clean up", "err", err)
	}
	return nil
}

// cleanUpBut removes what the run state names, except for the kept claims. Claims whose addresses were still on are
// released when the node starts, unless one of their guarded services may still run or their token is unknown.
func (d *daemon) cleanUpBut(ctx context.Context, kept []string) error {
	d.dropExtras(kept)
	var names, guards []string
	listed := map[string][]holding.Entry{}
	for _, name := range sortedKeys(d.run.data.Claims) {
		if slices.Contains(kept, name) || slices.Contains(d.cleaned, name) {
			continue
		}
		c := d.run.data.Claims[name]
		if c.Gated && d.gate == nil {
			err := d.lockGate()
			if err == nil {
				d.gate, err = gate.Open(gateName, d.log)
			}
			if err != nil {
				return fmt.Errorf("clean up what the previous run left of %s: %w", name, err)
			}
		}
		on, err := d.anyThere(c.Addresses, listed)
		if err == nil {
			err = d.removeLeft(c.Addresses)
		}
		if err == nil && c.Gated {
			err = d.gate.Unguard(gated(c.Addresses))
		}
		if err != nil {
			return fmt.Errorf("clean up what the previous run left of %s: %w", name, err)
		}
		if on && d.run.damage == nil {
			d.former[name] = node.Former{Token: c.Token, Settled: c.Settled}
		}
		names, guards = append(names, name), append(guards, c.Guards...)
		if on || d.run.damage == nil {
			d.log.Warn("the previous run ended without releasing a claim: its addresses have been removed", "claim", name, "were_on", on)
		}
	}
	// A run that died while it let go has already dropped the claim from the run state, but its services may still
	// run. Their run files show that.
	if len(guards) > 0 || !d.swept {
		d.swept = true
		d.killGuards(ctx, guards, func(g *guard.Guard) bool {
			return slices.Contains(guards, g.Name()) || !g.Always() && !slices.ContainsFunc(kept, func(name string) bool {
				return slices.Contains(d.run.data.Claims[name].Guards, g.Name())
			})
		})
	}
	for _, name := range names {
		if slices.ContainsFunc(d.run.data.Claims[name].Guards, func(g string) bool { return slices.Contains(d.alive, g) }) {
			delete(d.former, name) // not released: the next holder has to wait for these services
		}
	}
	d.cleaned = append(d.cleaned, names...)
	return nil
}

// CleanUp removes what a previous run of the daemon left, as the next start would, but starts nothing. If that run
// is still alive, CleanUp returns an error; with kill, it kills that run first.
func CleanUp(ctx context.Context, opt Options, kill bool) error {
	if pid, err := control.Owner(opt.RunDir); err == nil && kill {
		opt.Logger.Warn("killing what is left of the daemon", "process", pid)
		if err := syscall.Kill(pid, syscall.SIGKILL); err != nil {
			return fmt.Errorf("kill process %d: %w", pid, err)
		}
		for err == nil && pause(ctx, cleanUpEvery) {
			_, err = control.Owner(opt.RunDir)
		}
	}
	socket, err := control.Listen(opt.RunDir)
	if err != nil {
		return err
	}
	defer socket.Close()
	d := newDaemon(opt)
	if d.kernel, err = vip.Open(); err != nil {
		return err
	}
	defer d.kernel.Close()
	if err := d.openRun(ctx); err != nil {
		return err
	}
	defer d.routing.Close()
	defer d.links.Close()
	d.routing.Drop(routing.Host)
	if d.run.damage != nil {
		err = d.planCleanUp(ctx)
	}
	err = errors.Join(err, d.cleanUpBut(ctx, nil))
	if err == nil && d.unsure && d.settings == nil {
		err = d.planCleanUp(ctx)
	}
	if err == nil && d.settings != nil {
		d.stopOthers(ctx)
	}
	if err == nil && len(d.alive) > 0 {
		err = fmt.Errorf("guarded services cannot be shown to be stopped: %v", d.alive)
	}
	if err != nil {
		return err
	}
	d.closeGate()
	d.run.forget(d.cleaned...)
	d.tidy()
	d.links.Keep(nil)
	d.openRouted(nil)
	d.routed.Close()
	return err
}

// planCleanUp reads the configuration for what the run state does not contain. After damage it removes the routes and rules
// of all claims.
func (d *daemon) planCleanUp(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, planWithin)
	defer cancel()
	cfg, err := d.awaitConfig(ctx)
	if err != nil {
		return err
	}
	host, err := vip.LocalAddresses()
	if err != nil {
		return err
	}
	if d.settings, err = settings.New(cfg, host); err != nil {
		return err
	}
	if d.run.damage != nil {
		for _, name := range sortedKeys(d.settings.Claims) {
			d.routing.Sweep(name, d.settings.Claims[name].Extras)
		}
	}
	return d.assume()
}

// planWithin is how long the clean-up waits for the configuration.
const planWithin = 10 * time.Second

// cleanUpEvery is how often CleanUp checks whether a killed process is gone.
const cleanUpEvery = 10 * time.Millisecond

// anyThere reports whether one of the addresses is on this host exactly as this program adds it. The host's own
// configuration may have the same address with another prefix length. listed has the interfaces that were listed already.
func (d *daemon) anyThere(addrs []vip.Address, listed map[string][]holding.Entry) (bool, error) {
	for _, a := range addrs {
		there, known := listed[a.Interface]
		if !known {
			var err error
			if there, err = d.kernel.Entries(a.Interface); err != nil && !errors.Is(err, vip.ErrInterface) {
				return false, err
			}
			listed[a.Interface] = there
		}
		if slices.ContainsFunc(there, func(e holding.Entry) bool { return e.Prefix == a.Prefix }) {
			return true, nil
		}
	}
	return false, nil
}

// killGuards kills, in parallel, the guarded services that which selects. It finds them by their run files; those in
// names are found without one, too. Services that are confirmed stopped are added to killed, the others to alive.
func (d *daemon) killGuards(ctx context.Context, names []string, which func(*guard.Guard) bool) {
	left, err := guard.Adopt(d.opt.RunDir, names, systemdUnits, d.log)
	if err != nil {
		d.unsure = true
		d.log.Error("a run file of a guarded service cannot be used; its service is stopped when the configuration has been read", "err", err)
	}
	var all sync.WaitGroup
	var mu sync.Mutex // guards killed and alive
	for _, g := range left {
		if !which(g) {
			g.Close()
			continue
		}
		all.Go(func() {
			defer g.Close()
			err := d.insist(ctx, g.Kill)
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				d.log.Error("a guarded service of the previous run cannot be shown to be stopped", "guard", g.Name(), "err", err)
				d.alive = append(d.alive, g.Name())
				return
			}
			d.killed = append(d.killed, g.Name())
		})
	}
	all.Wait()
}

// A guarded service of the previous run is killed every insistEvery, insistTimes at most. Together that is less
// than the guardian's timeout for a start.
const (
	insistEvery = time.Second
	insistTimes = 5
)

// insist kills a guarded service until it is confirmed stopped. A machine on which a daemon has just died may be
// too busy to confirm that at once.
func (d *daemon) insist(ctx context.Context, kill func(context.Context) error) error {
	for try := 1; ; try++ {
		err := kill(ctx)
		if err == nil || try == insistTimes || !pause(ctx, insistEvery) {
			return err
		}
		d.log.Warn("a guarded service of the previous run cannot be shown to be stopped yet", "err", err)
	}
}

// remember records claims in the run state before anything of them is on this host.
func (d *daemon) remember(claims ...string) error {
	fresh := map[string]runClaim{}
	for _, claim := range claims {
		if d.run.knows(claim) {
			continue
		}
		set := d.claim(claim)
		fresh[claim] = runClaim{
			Token: d.store.token(claim), Gated: d.gate != nil, Addresses: d.placer.Wanted(claim, set.Addresses), Guards: set.GuardNames(),
		}
		d.run.listExtras(claim, d.run.data.Extras[claim].Join(set.Extras)) // which saves a write for each claim
	}
	return d.run.remember(fresh)
}

// rememberAll records all claims that are about to get addresses, in a single write. If that fails, each claim
// tries again when its turn comes, and reports the error.
func (d *daemon) rememberAll(actions []node.Action) {
	var claims []string
	for _, a := range actions {
		if a, is := a.(node.AddAddresses); is && !d.run.knows(a.Claim) {
			claims = append(claims, a.Claim)
		}
	}
	if len(claims) > 1 {
		_ = d.remember(claims...)
	}
}

// tidy removes released claims from the run state's file. If that fails, a successor looks for them and finds nothing.
func (d *daemon) tidy() {
	if err := d.run.tidy(); err != nil {
		d.log.Warn("the run state still lists claims that are released", "err", err)
	}
}

// tidySoon is tidy, unless the file has just been written. Then lookAround does it: a thousand releases would take seconds otherwise.
func (d *daemon) tidySoon() {
	if d.run.stale && !time.Now().Before(d.run.rested) {
		d.tidy()
	}
}

// cleanUp removes what the configuration names and the run state does not: left by a run whose run directory is
// gone, or by another program. At the start this node holds nothing.
func (d *daemon) cleanUp(ctx context.Context) error {
	for _, name := range sortedKeys(d.settings.Claims) {
		if _, kept := d.restored.Kept[name]; kept {
			continue
		}
		d.routing.Sweep(name, d.settings.Claims[name].Extras)
		off, err := d.placer.Drop(name, d.settings.Claims[name].Addresses)
		if err != nil {
			return fmt.Errorf("claim %s: cleaning up what the previous run left: %w", name, err)
		}
		if err := d.openForGood(off); err != nil {
			return fmt.Errorf("claim %s: %w", name, err)
		}
	}
	d.beating(func() { d.stopOthers(ctx) })
	return nil
}

// beating calls do, which may take long, and meanwhile tells the guardian that this process does not hang.
func (d *daemon) beating(do func()) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		do()
	}()
	beat := time.NewTicker(beatEvery)
	defer beat.Stop()
	for {
		select {
		case <-done:
			return
		case <-beat.C:
			d.opt.Beat()
		}
	}
}

// stopOthers stops guarded services that the configuration names and killGuards has not killed. Somebody else has
// started them, so they are stopped in order. A claim whose services cannot be confirmed stopped is not released.
func (d *daemon) stopOthers(ctx context.Context) {
	var all sync.WaitGroup
	var mu sync.Mutex // guards the daemon's fields
	for _, name := range sortedKeys(d.settings.Claims) {
		set := d.settings.Claims[name]
		if _, kept := d.restored.Kept[name]; kept || !slices.ContainsFunc(set.Guards, func(g guard.Config) bool { return !slices.Contains(d.killed, g.Name) }) {
			continue
		}
		all.Go(func() {
			left := d.openGuards(name, set)
			err := left.broken()
			if err == nil {
				err = left.only.Stop(ctx)
			}
			left.close()
			mu.Lock()
			defer mu.Unlock()
			d.alive = slices.DeleteFunc(d.alive, func(g string) bool { return err == nil && slices.Contains(set.GuardNames(), g) })
			if err != nil {
				d.log.Error("guarded services that ran before cannot be shown to be stopped: the claim is not released, and they are killed again", "claim", name, "err", err)
				delete(d.former, name)
				d.strays = append(d.strays, name)
			}
		})
	}
	all.Wait()
}
