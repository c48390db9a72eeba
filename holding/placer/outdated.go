package placer

import (
	"maps"
	"slices"

	"github.com/solovip/solovip/holding"
)

// After a reload, a claim may be held with its old addresses for a while. If it was renamed, its successor has the same addresses, and a
// second reload can end either of the two. The configuration no longer says which of them keeps such an address.
//
// Suppose that the claim which ends took the address off, and out of the gate. The other claim would add it again at its next extension,
// as an address that neither the Placer nor the gate knows, and nothing would remove it afterwards. So an address is removed only by the
// last held claim that wants it.

// markOutdated is called at a reload. Until a held claim says otherwise, it is assumed to want the addresses that it has.
func (pl *Placer) markOutdated() {
	for claim, h := range pl.held {
		if _, known := pl.outdated[claim]; !known {
			pl.outdated[claim] = h.addresses
		}
	}
}

// noteWanted remembers what a held claim wants, unless the configuration gives all of that to this claim.
func (pl *Placer) noteWanted(claim string, want []holding.Address) {
	notItsOwn := func(a holding.Address) bool {
		at := pl.places.get(a.Place())
		return at.claim != claim || at.past
	}
	if slices.ContainsFunc(want, notItsOwn) {
		pl.outdated[claim] = want
		return
	}
	delete(pl.outdated, claim)
}

// passOn takes the addresses that a claim gives up. Those that another held claim still wants become that claim's, and passOn returns
// their places.
func (pl *Placer) passOn(from string, addrs []holding.Address) (passed map[holding.Place]bool, err error) {
	if len(pl.outdated) == 0 || len(addrs) == 0 {
		return nil, nil
	}
	leaving := map[holding.Place]bool{}
	for _, a := range addrs {
		leaving[a.Place()] = true
	}
	passed = map[holding.Place]bool{}
	for _, to := range slices.Sorted(maps.Keys(pl.outdated)) {
		var shared []holding.Address
		for _, a := range pl.outdated[to] {
			if to != from && leaving[a.Place()] {
				shared = append(shared, a)
			}
		}
		shared = slices.Collect(pl.places.wanted(slices.Values(shared)))
		if len(shared) == 0 {
			continue
		}
		h := pl.held[to]
		all := union(h.addresses, shared)
		if err := pl.Record(to, all); err != nil {
			return nil, err
		}
		h.addresses, h.disturbed = all, true
		pl.places.lend(to, shared)
		for _, a := range shared {
			passed[a.Place()] = true
		}
	}
	return passed, nil
}

// lend makes a claim responsible for those of the addresses that are no longer in the configuration.
func (p *places) lend(claim string, addrs []holding.Address) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, a := range addrs {
		switch at := p.all[a.Place()]; {
		case at == nil:
			p.all[a.Place()] = &placed{claim: claim, want: a, put: true, past: true}
		case at.past:
			at.claim = claim
		}
	}
}
