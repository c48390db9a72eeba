package sim

import (
	"log/slog"
	"net/netip"
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/daemon/executor"
	"github.com/solovip/solovip/daemon/executor/restart"
	"github.com/solovip/solovip/daemon/settings"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/vrrp/holding"
	"github.com/solovip/solovip/vrrp/holding/placer"
)

// connect gives the daemon the executor and the placer of the real one, on the simulated host.
func (d *daemon) connect(s *settings.Settings) {
	h, log := d.host, slog.New(slog.DiscardHandler)
	d.placer = placer.New(placer.Config{
		Kernel: addresses{h}, Log: log, Beat: func() {}, Greet: func(holding.Address) {},
		Record: journal{d}.list,
		Freed: func(off []holding.Address) error {
			return executor.UnguardUnused(gate{h}, d.exec.Claims, d.placer, off)
		},
		Mended: func(claim, found string) { h.world.note("%s %s: restored %s", h.Name, claim, found) },
	})
	claims := executor.NewClaims()
	claims.Use(s)
	w := watcher{daemon: d}
	d.exec = executor.New(executor.Config{
		Node: w, Claims: claims, Clock: bootClock{h}, Gate: gate{h}, Placer: d.placer, Journal: journal{d},
		After: []executor.Resource{w}, Followers: []executor.Follower{w}, Services: driver{d}, Effects: d, Log: log,
	})
	d.configurePlacer()
}

// bootClock is the [executor.Clock] of a host.
type bootClock struct{ h *Host }

func (c bootClock) Now() time.Time { return c.h.boot() }

func (bootClock) Beat() {}

// Wake arms the gate again by the boot clock after a suspension.
func (c bootClock) Wake() time.Time {
	if h := c.h; h.exposed {
		for i := range h.kernel {
			h.kernel[i].rearm(h.mono(), h.boot())
		}
		h.exposed = false
		h.changed()
	}
	return c.Now()
}

// gate is the [executor.Gate] of a host.
type gate struct{ h *Host }

// each calls do for these addresses. The checker sees all of a claim change at the same instant.
func (g gate) each(addrs []netip.Addr, do func(k *kernel, a *slot)) {
	for claim := range g.h.kernel {
		k, changed := &g.h.kernel[claim], false
		for i, a := range g.h.world.Shape.addresses(claim) {
			if slices.Contains(addrs, a) {
				do(k, &k.addrs[i])
				changed = true
			}
		}
		if changed {
			g.h.world.changed(claim)
		}
	}
}

// Guard may fail. What it does shows with the next Arm, which always follows.
func (g gate) Guard([]netip.Addr) error {
	if g.h.trouble.kernelFails && g.h.world.chance(2) {
		return errKernel
	}
	return nil
}

func (g gate) Arm(until time.Time, addrs []netip.Addr) (err error) {
	slack := g.h.world.upTo(gateSlack)
	g.each(addrs, func(k *kernel, a *slot) {
		if !a.arm(g.h.mono(), until.Sub(g.h.boot()), slack) {
			err = arbiter.ErrLate
			return
		}
		k.until, a.until = until, until
	})
	return err
}

func (g gate) Prolong(until time.Time, addrs []netip.Addr) error { return g.Arm(until, addrs) }

func (g gate) Shut(addrs []netip.Addr) error {
	g.each(addrs, func(_ *kernel, a *slot) { a.armed = 0 })
	return nil
}

func (g gate) Unguard(addrs []netip.Addr) error {
	g.each(addrs, func(_ *kernel, a *slot) { a.guarded, a.armed = false, 0 })
	return nil
}

// journal is the [executor.Journal] in a host's run state.
type journal struct{ d *daemon }

func (j journal) Knows(claim string) bool {
	_, known := j.d.host.run.Listed[claim]
	return known
}

func (j journal) Record(claims ...*executor.Claim) error {
	h := j.d.host
	for _, c := range claims {
		if !j.Knows(c.Name) {
			h.run.Listed[c.Name] = restart.Claim{Token: h.disk.Tokens[c.Name], Addresses: j.d.placer.Wanted(c.Name, c.Settings.Addresses), Guards: c.Settings.GuardNames()}
		}
	}
	return nil
}

func (j journal) RecordAddresses(c *executor.Claim) error {
	all := slices.Clip(j.d.host.run.Listed[c.Name].Addresses)
	for _, a := range j.d.placer.Wanted(c.Name, c.Settings.Addresses) {
		if !slices.Contains(all, a) {
			all = append(all, a)
		}
	}
	return j.list(c.Name, all)
}

// list notes which addresses of a known claim may be on the host.
func (j journal) list(claim string, all []holding.Address) error {
	j.change(claim, func(c *restart.Claim) { c.Addresses = all })
	return nil
}

func (j journal) Settle(claim string) { j.change(claim, func(c *restart.Claim) { c.Settled = true }) }

func (j journal) change(claim string, do func(*restart.Claim)) {
	if c, known := j.d.host.run.Listed[claim]; known {
		do(&c)
		j.d.host.run.Listed[claim] = c
	}
}

func (j journal) Forget(claim string) { delete(j.d.host.run.Listed, claim) }

// watcher shows the checker what node and executor do. It is the executor's Node, a Resource and a Follower.
type watcher struct {
	executor.Untimed
	*daemon
}

func (d watcher) Step(now time.Time, ev node.Event) []node.Action {
	actions := d.node.Step(now, ev)
	d.spend(len(actions))
	if what := node.Overlooked(d.node, now); what != "" {
		d.host.world.Check.Problem(d.host.world.Now, Attends, "%s overlooks %s", d.host.Name, what)
	}
	ordersPromotion(d.daemon, actions)
	prepares(d.daemon, now, actions)
	return actions
}

// Acquire is called when the addresses are on.
func (d watcher) Acquire(c *executor.Claim) error {
	h, claim := d.host, d.host.world.Shape.claim(c.Name)
	if h.world.Shape.permits() {
		bare := slices.ContainsFunc(h.kernel[claim].addrs[:], func(a slot) bool { return h.mono() < a.gone && !a.guarded })
		h.world.Check.Gated(h.world.Now, c.Name, h.Name, !bare)
	}
	if !d.holds[claim] {
		d.holds[claim], d.handing[claim] = true, false
		d.took(claim)
		if h.world.Shape.hasData(claim) {
			opens(h)
		}
		h.security[claim].taken = h.world.Now
		h.world.look()
	}
	return nil
}

func (watcher) Release(*executor.Claim) error { return nil }

// Begin lets the sockets of a claim report their state a moment later.
func (d watcher) Begin(s executor.Scope) {
	h, claim := d.host, d.host.world.Shape.claim(s.Claim.Name)
	d.changing[claim], d.running[claim] = false, running{d.file.Setting, d.configured(s.Claim.Name)}
	d.after(h.world.upTo(reportTakes), func() { d.speaks(d.configured(s.Claim.Name)) })
}

// configured returns a claim as the daemon's present configuration has it; zero: it has none of that name.
func (d *daemon) configured(name string) node.ClaimConfig {
	for _, c := range d.exec.Claims.Settings().Node.Claims {
		if c.Name == name {
			return c
		}
	}
	return node.ClaimConfig{}
}

func (watcher) End(executor.Scope) {}

func (watcher) Reload() {}
