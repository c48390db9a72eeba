package daemon

import (
	"context"
	"fmt"
	"net/netip"
	"slices"

	"github.com/solovip/solovip/holding"
	"github.com/solovip/solovip/holding/routing"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/node/settings"
	"github.com/solovip/solovip/vrrp/vip"
)

// openRouting creates the keeper of the routes and rules of claims. It takes over those that the previous run left.
func (d *daemon) openRouting() error {
	var err error
	d.routing, err = routing.New(routing.Config{
		Log: d.log, Record: d.run.setExtras, Promote: d.kernel.PromoteSecondaries, Leaving: d.leaving,
		Virtual: func(iface string, a netip.Addr) bool { return d.placer.Virtual(iface)(a) },
		Mended:  func(claim, found string) { d.mended.add(d.often, "route", claim, found) },
	}, d.run.data.Extras)
	return err
}

// keepSubnets restores the routes to the subnets of virtual addresses until ctx ends. Its failure must not cost any claim.
func (d *daemon) keepSubnets(ctx context.Context) {
	for again := true; again; again = pause(ctx, observeAfter) {
		if err := d.kernel.KeepSubnets(ctx, d.placer.ClaimOf, d.subnetRestored); err != nil {
			d.often.Error("restoring the addresses of this host", "err", err)
		}
	}
}

// subnetRestored logs the attempt to restore the route to the subnet of a virtual address.
func (d *daemon) subnetRestored(claim string, a holding.Address, err error) {
	if err != nil {
		d.often.Error("restoring the addresses of this host", "err", fmt.Errorf("add the route to the subnet of %s: %w", a, err))
		return
	}
	d.mended.add(d.often, "route", claim, a.String()+": the route to its subnet was gone")
}

// leaving reports whether this run or the previous one may have a virtual address at this place that the configuration no longer has.
func (d *daemon) leaving(at holding.Place) bool {
	here := func(a holding.Address) bool { return a.Place() == at }
	for _, c := range d.settings.Claims {
		if slices.ContainsFunc(c.Addresses, here) {
			return false
		}
	}
	for _, c := range d.run.data.Claims {
		if slices.ContainsFunc(c.Addresses, here) {
			return true
		}
	}
	return false
}

// yielding is the kernel for virtual addresses. It does not remove one that has become a static address, but hands it over.
type yielding struct {
	*vip.Kernel
	d *daemon
}

// Remove is vip.Kernel.Remove.
func (y yielding) Remove(a holding.Address) error {
	if static, err := y.d.routing.Inherit(a, y.Kernel.Remove); static {
		return err
	}
	return y.Kernel.Remove(a)
}

// Delete is vip.Kernel.Delete.
func (y yielding) Delete(a holding.Address) error {
	if static, err := y.d.routing.Inherit(a, y.Kernel.Remove); static {
		return err
	}
	return y.Kernel.Delete(a)
}

// setExtras records which routes and rules of a claim may be on this host. If the file lists them all, tidy updates it after the
// step. Those of the host change outside of a step.
func (r *runState) setExtras(claim string, e holding.Extras) error {
	before := r.data.Extras[claim]
	r.listExtras(claim, e)
	if claim != routing.Host && e.Without(before).Empty() {
		r.stale = r.stale || !before.Without(e).Empty()
		return nil
	}
	err := r.write()
	if err != nil {
		r.listExtras(claim, before)
	}
	return err
}

// listExtras changes what the next write lists for a claim.
func (r *runState) listExtras(claim string, e holding.Extras) {
	delete(r.encoded.extras, claim)
	if r.data.Extras[claim] = e; e.Empty() {
		delete(r.data.Extras, claim)
	}
}

// addExtras adds the routes and rules of a held claim. If that fails, the claim is held all the same.
// coming are addresses of the claim that are about to be added.
func (d *daemon) addExtras(claim string, coming ...holding.Address) {
	set, without := d.claim(claim), d.added[claim].Without
	for _, a := range set.Addresses {
		if slices.Contains(without, a.Prefix.Addr()) {
			coming = append(coming, a)
		}
	}
	d.limitExtras(claim)
	if err := d.routing.Hold(claim, set.Extras, coming...); err != nil {
		d.log.Error("the routes and rules of a claim cannot be added", "claim", claim, "err", err)
	}
}

// updateStanding applies the interfaces and static items of a reloaded configuration, and then tells the placer its virtual
// addresses, in the same order as at the start. The placer would otherwise take a static address that is about to go for the host's own.
func (d *daemon) updateStanding() {
	d.keepLinks()
	d.addStatic()
	if err := d.configurePlacer(d.settings); err != nil {
		d.log.Error("the addresses of this host cannot be read", "err", err)
	}
}

// updateExtras applies the routes and rules that held claims have in a reloaded configuration.
func (d *daemon) updateExtras() {
	for _, claim := range sortedKeys(d.added) {
		on := holding.Extras{Addresses: d.run.data.Claims[claim].Addresses}
		wanted := holding.Extras{Addresses: d.placer.Wanted(claim, d.claim(claim).Addresses)}
		d.addExtras(claim, wanted.Without(on).Addresses...)
	}
}

// addStatic adds the static addresses, routes and rules of the configuration to the host.
func (d *daemon) addStatic() {
	if err := d.routing.Hold(routing.Host, d.settings.Config.Static); err != nil {
		d.log.Error("static addresses, routes and rules cannot be added", "err", err)
	}
}

// dropStanding removes what is on this host whoever holds the claims: static addresses, routes and rules, and the interfaces of
// instances. The kernel may be slow.
func (d *daemon) dropStanding() {
	d.routing.Drop(routing.Host)
	d.links.Keep(nil)
}

// dropExtras removes the routes and rules that the previous run left, except for those of the kept claims.
func (d *daemon) dropExtras(kept []string) {
	for _, claim := range d.routing.Claims() {
		if claim != routing.Host && !slices.Contains(kept, claim) {
			d.routing.Drop(claim)
		}
	}
}

// watchStatic reports whether everything that a track_group tracks is present.
func (d *daemon) watchStatic(ctx context.Context, t settings.Tracker) {
	d.routing.Follow(ctx, t.Name, func(whole bool) {
		d.log.Info("track group", "group", t.Name, "whole", whole)
		d.post(node.Tracked{Tracker: t.Tracker, Value: node.Up(whole)})
	})
}
