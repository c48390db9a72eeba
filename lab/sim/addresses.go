package sim

import (
	"net/netip"
	"slices"
	"time"

	"github.com/solovip/solovip/daemon/executor"
	"github.com/solovip/solovip/vrrp/holding"
	"github.com/solovip/solovip/vrrp/vip"
)

// addresses is what a host's kernel knows about addresses, as package placer uses it. So the stories play the code with which
// the real daemon puts addresses on a host.
type addresses struct{ h *Host }

// virtual returns the addresses of a claim with their settings.
func (s Shape) virtual(claim int) []holding.Address {
	var all []holding.Address
	for _, a := range s.addresses(claim) {
		all = append(all, holding.Address{Prefix: netip.PrefixFrom(a, 24), Interface: linkName})
	}
	return all
}

// find returns the claim of an address, and its number there.
func (k addresses) find(a holding.Address) (claim, number int) {
	for claim = range k.h.kernel {
		if number = slices.Index(k.h.world.Shape.addresses(claim), a.Prefix.Addr()); number >= 0 {
			return claim, number
		}
	}
	panic("sim: there is no address " + a.String())
}

// Entries returns the virtual addresses on the interface, the oldest first. The host's own address does not matter.
func (k addresses) Entries(string) ([]holding.Entry, error) {
	if k.h.unplumbed {
		return nil, vip.ErrInterface
	}
	var all []holding.Entry
	for claim := range k.h.kernel {
		for i, a := range k.h.world.Shape.virtual(claim) {
			if gone := k.h.kernel[claim].addrs[i].gone; k.h.mono() < gone {
				all = append(all, holding.Entry{Address: a, Lifetime: gone - k.h.mono()})
			}
		}
	}
	added := func(e holding.Entry) int { claim, i := k.find(e.Address); return k.h.kernel[claim].addrs[i].order }
	slices.SortFunc(all, func(a, b holding.Entry) int { return added(a) - added(b) })
	return all, nil
}

// Add adds an address, or extends its lifetime.
func (k addresses) Add(a holding.Address, lifetime time.Duration) error {
	h := k.h
	switch {
	case h.unplumbed:
		return vip.ErrInterface
	case h.trouble.addFails, h.trouble.kernelFails && h.world.chance(2):
		return errKernel
	}
	claim, i := k.find(a)
	fresh := h.mono() >= h.kernel[claim].addrs[i].gone
	h.kernel[claim].addrs[i].add(h.mono(), lifetime, h.world.upTo(lifetimeLate))
	h.world.changed(claim)
	if fresh {
		h.kernel[claim].addrs[i].order = h.world.order
		k.report(a, true)
	}
	return nil
}

// Extend extends the lifetimes of addresses.
func (k addresses) Extend(all []vip.Extension) error {
	for _, a := range all {
		if err := k.Add(a.Address, a.Lifetime); err != nil {
			return err
		}
	}
	return nil
}

// Restore adds an address if it is missing.
func (k addresses) Restore(a holding.Address, lifetime time.Duration) (gone bool, err error) {
	if claim, i := k.find(a); k.h.mono() < k.h.kernel[claim].addrs[i].gone {
		return false, nil
	}
	return true, k.Add(a, lifetime)
}

// Remove removes an address.
func (k addresses) Remove(a holding.Address) error {
	h := k.h
	if h.trouble.kernelFails && h.world.chance(2) {
		h.refused = h.world.Now
		return errKernel
	}
	k.lose(a)
	return nil
}

// Delete removes an address with any prefix length. Here it has only one.
func (k addresses) Delete(a holding.Address) error { return k.Remove(a) }

// lose removes an address, whoever wants that.
func (k addresses) lose(a holding.Address) {
	claim, i := k.find(a)
	there := k.h.mono() < k.h.kernel[claim].addrs[i].gone
	k.h.kernel[claim].addrs[i].gone = 0
	if there {
		k.h.world.changed(claim)
		k.report(a, false)
	}
}

// report tells the daemon of a change a moment later, whoever has made it.
func (k addresses) report(a holding.Address, added bool) {
	if d := k.h.daemon; d != nil {
		d.after(k.h.world.upTo(reportTakes), func() { d.changed(vip.AddressEvent{Interface: a.Interface, Prefix: a.Prefix, Added: added}) })
	}
}

// reportTakes is the longest time until the daemon reads what the kernel reports.
const reportTakes = 5 * time.Millisecond

// configurePlacer tells the placer which claims the configuration has.
func (d *daemon) configurePlacer() {
	if err := d.placer.Configure(executor.PlacerClaims(d.exec.Claims.Settings()), nil, true); err != nil {
		panic("sim: " + err.Error())
	}
}

// changed handles a change on this host, as the real daemon does.
func (d *daemon) changed(ev vip.Event) {
	d.whenIdle(func() {
		look, _ := d.placer.Changed(ev) // the next extension finds what could not be restored
		d.exec.Repair(look)
	})
}

// reloadSettles is longer than an instance takes to move to another claim.
const reloadSettles = 20 * time.Second

// checkStrays is called when the daemon has nothing left to do. After a reload has changed the groups, each address that the host answers
// for has to belong to a held claim, and has to be behind the gate. Otherwise the host would still answer when another node takes the
// address. This shows such a fault much more often than waiting for another node to do so.
func (d *daemon) checkStrays() {
	h, w := d.host, d.host.world
	changesGroups := w.Shape.Renames || w.Shape.Regroups
	if !changesGroups || w.Now >= d.watchedUntil || h.trouble.kernelFails || !w.Check.Fine() {
		return
	}
	// Until the daemon has repeated a removal that the kernel refused, it rightly has the address, and tells the other nodes so.
	retries := w.Now <= h.refused+tryAgain
	var wanted []netip.Addr
	for c := range d.exec.Claims.Held() {
		wanted = append(wanted, executor.Gated(c.Addresses())...)
	}
	for claim := range h.kernel {
		for i, a := range w.Shape.addresses(claim) {
			switch {
			case !h.answersFor(claim, i):
			case !slices.Contains(wanted, a) && !retries:
				w.problem(OneHolder, "%s answers for %v, which none of its claims has", h.Name, a)
			case w.Shape.permits() && !h.kernel[claim].addrs[i].guarded:
				w.problem(OneHolder, "%s answers for %v without a gate", h.Name, a)
			}
		}
	}
}
