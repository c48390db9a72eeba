package holding

import (
	"cmp"
	"fmt"
	"slices"
)

// Step is one change to the addresses of an interface.
type Step struct {
	On bool // add the address; else remove it, with exactly this prefix length
	Address
}

// Compare returns the steps that lead to the wanted addresses of a claim, in the order in which to apply them.
// found describes, for the operator, what others have changed about addresses that had been added.
//
// was is what has been added for the claim so far. there is everything on its interfaces, in the kernel's order.
// host reports which entries are the host's own: they stay, and no other entry is needed at their place.
func Compare(want, was []Address, there []Entry, host func(Entry) bool) (steps []Step, found []string) {
	at, had, wanted, leading := map[Place][]Entry{}, map[Place][]Address{}, map[Place]bool{}, leaders(there, host)
	for _, e := range there {
		at[e.Place()] = append(at[e.Place()], e)
	}
	for _, a := range was {
		had[a.Place()] = append(had[a.Place()], a)
	}
	for _, w := range want {
		wanted[w.Place()] = true
		more, why := settle(w, at[w.Place()], leading, host)
		steps = append(steps, more...)
		if why != "" && slices.ContainsFunc(had[w.Place()], w.same) {
			found = append(found, fmt.Sprintf("%v: %s", w, why))
		}
	}
	for _, e := range there {
		if had[e.Place()] != nil && !wanted[e.Place()] && !host(e) {
			steps = append(steps, Step{Address: e.Address})
		}
	}
	return steps, found
}

// settle returns the steps for one wanted address, and what differed from it. there are the entries at its place.
func settle(w Address, there []Entry, leading map[Address]bool, host func(Entry) bool) (steps []Step, found string) {
	hosts := slices.ContainsFunc(there, host)
	on := hosts
	for _, e := range there {
		if host(e) {
			continue
		}
		switch why := e.misfit(w, leading[e.Address] && !hosts); {
		case why != "" || hosts:
			steps, found = append(steps, Step{Address: e.Address}), why
		default:
			on = true
			if e.Lifetime == 0 {
				found = "the address had lost its lifetime (valid_lft)" // the next extension sets it again
			}
		}
	}
	if !on {
		steps = append(steps, Step{On: true, Address: w})
		found = cmp.Or(found, "the address had been removed")
	}
	return steps, found
}

// misfit returns why an entry at the place of w cannot stay; empty: it can.
func (e Entry) misfit(w Address, leads bool) string {
	switch {
	case e.Prefix != w.Prefix:
		return fmt.Sprintf("the address had been changed to %v", e.Prefix)
	case e.plain().Label != w.plain().Label:
		return fmt.Sprintf("the address had the label %q", e.Label)
	case !e.same(w):
		return fmt.Sprintf("the address had broadcast %v and scope %s", e.Broadcast, e.Scope)
	case leads:
		return "the address was listed before the host's own address, so the host used it as its source address"
	}
	return ""
}

// leaders returns the entries that come before the first of the host's own addresses in their subnet. Linux uses the
// first address of a subnet as source, and the next one when the first is removed. A /32 has no subnet, but the first address of an
// interface is the source on its routes without a gateway. For IPv6 the order does not matter: vip.Kernel makes the host use its own addresses.
func leaders(there []Entry, host func(Entry) bool) map[Address]bool {
	leading, before, reached := map[Address]bool{}, map[Address][]Address{}, map[Address]bool{}
	for _, e := range there {
		subnet, single := Address{Prefix: e.Prefix.Masked(), Interface: e.Interface}, Address{Interface: e.Interface, Scope: e.plain().Scope}
		switch {
		case e.Prefix.Addr().Is6():
		case host(e):
			for _, among := range []Address{subnet, single} {
				for _, a := range before[among] {
					leading[a] = true
				}
				reached[among], before[among] = true, nil
			}
		case e.Prefix.IsSingleIP() && !reached[single]: // the kernel sorts by scope first
			before[single] = append(before[single], e.Address)
		case !reached[subnet]:
			before[subnet] = append(before[subnet], e.Address)
		}
	}
	return leading
}

// OfHost reports whether an address found at the place of a wanted one, when the node starts, is the host's own. An
// address that the previous run left, or another program with the same configuration, looks exactly as configured;
// the host's own address rarely does. owner is set if the virtual router's address belongs to this host (RFC 9568
// section 1.6: priority 255). An owner also keeps an address without a lifetime, because this program adds none such.
func OfHost(e Entry, want Address, owner bool, there []Entry) bool {
	if e.Prefix != want.Prefix {
		return true
	}
	if e.Prefix.Addr().Is6() {
		asConfigured := e.Deprecated || (want.Preferred > 0 && e.Lifetime != 0)
		return owner && !asConfigured
	}
	alone := !slices.ContainsFunc(there, func(o Entry) bool {
		return o.Interface == e.Interface && o.Prefix != e.Prefix && o.Prefix.Addr().Is4()
	})
	return owner && (alone || e.Lifetime == 0 || e.plain().Broadcast != want.plain().Broadcast)
}
