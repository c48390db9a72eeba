package placer

import (
	"errors"
	"maps"
	"slices"

	"github.com/solovip/solovip/vrrp/holding"
	"github.com/solovip/solovip/vrrp/vip"
)

// Changed handles a change on this host, whoever made it. It restores at once an address that somebody has removed,
// and removes an address of a claim that is not held here, because two nodes would answer for it. It returns the
// claims for which the caller has to call Hold, because more may have changed.
func (pl *Placer) Changed(ev vip.Event) (look []string, err error) {
	switch ev := ev.(type) {
	case vip.LinkEvent:
		pl.noteIndex(ev)
		return nil, pl.recount(ev.Interface)
	case vip.LifetimeEvent:
		if at := pl.places.get(holding.Place{Interface: ev.Interface, Addr: ev.Prefix.Addr()}); at.put {
			if h := pl.held[at.claim]; h != nil && pl.Lifetimes.turns(len(h.addresses)) > 1 {
				return nil, pl.yield(at) // its turn sets the lifetime right. Hold would make such an event itself, again and again
			}
			return pl.disturb(at.claim), pl.yield(at)
		}
	case vip.AddressEvent:
		a := holding.Address{Prefix: ev.Prefix, Interface: ev.Interface}
		at := pl.places.get(a.Place())
		if at.claim == "" {
			pl.checkNarrow(a, ev.Added)
		}
		if at.claim == "" && ev.Added && ev.Prefix.Addr().IsGlobalUnicast() {
			pl.beginPause() // the extensions would hide the host's own addresses from ntpd, too
		}
		switch {
		case at.claim == "" && ev.Added && pl.strays[ev.Prefix] != "" && pl.strays[ev.Prefix] != ev.Interface:
			return nil, pl.collect(a)
		case at.claim == "" && ev.Added:
			return pl.behind(a), nil
		case at.claim == "":
		case at.host == ev.Prefix:
			pl.places.keep(a, ev.Added)
		case at.put && !ev.Added:
			return pl.restore(at)
		case at.put:
			return pl.disturb(at.claim), pl.yield(at)
		case ev.Added:
			return nil, pl.expel(at, a)
		}
	}
	return nil, nil
}

// yield leaves an address owner's place to the host, if the host has got the address by its own configuration while the claim is
// held. This process adds no address without a lifetime, and none with another prefix length. A second entry without a subnet
// does not count: that is what `ip address add` makes if somebody types just the address.
func (pl *Placer) yield(at placed) error {
	h := pl.held[at.claim]
	if !at.owner || h == nil {
		return nil
	}
	on, err := pl.entries(at.want.Interface)
	for _, e := range on {
		ours := e.Place() == at.want.Place() && (e.Lifetime != 0 || pl.permanent(h)) &&
			slices.ContainsFunc(h.addresses, func(a holding.Address) bool { return a.Prefix == e.Prefix })
		byHand := e.Prefix.IsSingleIP() && e.Prefix != at.want.Prefix
		if e.Place() == at.want.Place() && !ours && !byHand {
			pl.places.keep(e.Address, true)
			pl.places.put([]holding.Address{at.want}, false)
			break
		}
	}
	return err
}

// recount checks which of the host's own addresses an interface still has. Nobody reports an address that was
// removed before the watch began.
func (pl *Placer) recount(iface string) error {
	own := pl.places.hosts(iface)
	if len(own) == 0 {
		return nil
	}
	there, err := pl.entries(iface)
	if err != nil {
		return err
	}
	for _, a := range own {
		pl.places.keep(a, slices.ContainsFunc(there, func(e holding.Entry) bool { return e.Prefix == a.Prefix }))
	}
	return nil
}

// noteIndex keeps the index of an interface. A name that is gone keeps it only if an address may have stayed on the interface.
func (pl *Placer) noteIndex(ev vip.LinkEvent) {
	if ev.Index != 0 {
		pl.indexes[ev.Interface] = ev.Index
		return
	}
	if !slices.Contains(slices.Collect(maps.Values(pl.strays)), ev.Interface) {
		delete(pl.indexes, ev.Interface)
	}
}

// collect removes an address from an interface that was renamed while the address was on it. An entry without a
// lifetime is the host's own and stays, unless addresses are permanent and the interface is the same.
func (pl *Placer) collect(a holding.Address) error {
	index, known := pl.indexes[pl.strays[a.Prefix]]
	renamed := known && index == pl.indexes[a.Interface]
	delete(pl.strays, a.Prefix)
	if renamed && pl.Lifetimes == Permanent {
		return pl.Kernel.Remove(a)
	}
	there, err := pl.entries(a.Interface)
	if i := slices.IndexFunc(there, func(e holding.Entry) bool { return e.Prefix == a.Prefix }); i < 0 || there[i].Lifetime == 0 {
		return err
	}
	return pl.Kernel.Remove(a)
}

// disturb makes the next Hold compare the claims with the kernel. It returns those of the claims that are held.
func (pl *Placer) disturb(claims ...string) (look []string) {
	for _, claim := range claims {
		if h := pl.held[claim]; h != nil {
			h.disturbed = true
			look = append(look, claim)
		}
	}
	return look
}

// behind returns the claims whose addresses may come before a new address of the host's own in the kernel's order.
// The host has to use its own address as source.
func (pl *Placer) behind(own holding.Address) []string {
	var claims []string
	for _, claim := range slices.Sorted(maps.Keys(pl.held)) {
		if slices.ContainsFunc(pl.held[claim].addresses, func(a holding.Address) bool {
			return a.Interface == own.Interface && (a.Prefix.Masked() == own.Prefix.Masked() || a.Prefix.IsSingleIP() && a.Prefix.Addr().Is4() && own.Prefix.Addr().Is4())
		}) {
			claims = append(claims, claim)
		}
	}
	return pl.disturb(claims...)
}

// restore adds an address again that somebody may have removed.
func (pl *Placer) restore(at placed) (look []string, err error) {
	h := pl.held[at.claim]
	if h == nil || !slices.Contains(h.addresses, at.want) {
		return nil, nil
	}
	pl.beginPause()
	lifetime := h.lifetime()
	if lifetime <= 0 {
		h.incomplete = true
		return nil, nil // the next Hold handles it, if there is one
	}
	gone, err := pl.Kernel.Restore(at.want, lifetime)
	h.incomplete = h.incomplete || err != nil
	switch {
	case errors.Is(err, vip.ErrInterface):
		pl.strays[at.want.Prefix] = at.want.Interface
		return nil, nil // removed together with its interface, which is another fault
	case err != nil:
		return nil, err
	case !gone:
		return pl.disturb(at.claim), nil // it is there, maybe with other settings
	}
	pl.Mended(at.claim, at.want.String()+": the address had been removed")
	pl.Greet(at.want)
	return nil, nil
}

// expel removes an address that somebody else has added to this host, of a claim that this host does not hold. For
// an address owner it is the host's own, and stays.
func (pl *Placer) expel(at placed, stray holding.Address) error {
	on, err := pl.entries(stray.Interface)
	there := slices.ContainsFunc(on, func(e holding.Entry) bool { return e.Place() == stray.Place() && e.Prefix != at.host })
	switch {
	case err != nil || !there: // it was this process's own, and is gone already
		return err
	case at.owner:
		pl.places.keep(stray, true)
		return nil
	}
	pl.Mended(at.claim, stray.String()+": somebody had added the address, although this node is not the holder")
	return pl.remove(at.want)
}
