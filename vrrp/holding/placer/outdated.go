package placer

import (
	"maps"
	"slices"

	"github.com/solovip/solovip/vrrp/holding"
)

// After a reload, a claim may be held with its old addresses for a while. If it was renamed, its successor has the same addresses, and a
// second reload can end either of the two. The configuration no longer says which of them keeps such an address.
//
// Suppose that the claim which ends took the address off, and out of the gate. The other claim would add it again at its next extension,
// as an address that neither the Placer nor the gate knows, and nothing would remove it afterwards. So an address is removed only by the
// last held claim that wants it.

// outdated has the addresses that held claims want, for those claims from which a reload may have taken some. The index by place keeps the
// release of a thousand such claims from taking quadratic time.
type outdated struct {
	byClaim map[string][]holding.Address
	byPlace map[holding.Place][]wish
}

// wish says that a claim wants an address.
type wish struct {
	claim   string
	address holding.Address
}

func newOutdated() outdated {
	return outdated{byClaim: map[string][]holding.Address{}, byPlace: map[holding.Place][]wish{}}
}

func (o outdated) has(claim string) bool {
	_, known := o.byClaim[claim]
	return known
}

func (o outdated) set(claim string, want []holding.Address) {
	o.forget(claim)
	o.byClaim[claim] = want
	for _, a := range want {
		o.byPlace[a.Place()] = append(o.byPlace[a.Place()], wish{claim, a})
	}
}

func (o outdated) forget(claim string) {
	for _, a := range o.byClaim[claim] {
		place := a.Place()
		o.byPlace[place] = slices.DeleteFunc(o.byPlace[place], func(w wish) bool { return w.claim == claim })
		if len(o.byPlace[place]) == 0 {
			delete(o.byPlace, place)
		}
	}
	delete(o.byClaim, claim)
}

// markOutdated is called at a reload. Until a held claim says otherwise, it is assumed to want the addresses that it has.
func (pl *Placer) markOutdated() {
	for claim, h := range pl.held {
		if !pl.outdated.has(claim) {
			pl.outdated.set(claim, h.addresses)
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
		pl.outdated.set(claim, want)
		return
	}
	pl.outdated.forget(claim)
}

// passOn takes the addresses that a claim gives up. Those that another held claim still wants become that claim's, and passOn returns
// their places.
func (pl *Placer) passOn(from string, addrs []holding.Address) (map[holding.Place]bool, error) {
	wantedBy := map[string][]holding.Address{}
	for _, a := range addrs {
		for _, w := range pl.outdated.byPlace[a.Place()] {
			if w.claim != from {
				wantedBy[w.claim] = append(wantedBy[w.claim], w.address)
			}
		}
	}
	passed := map[holding.Place]bool{}
	for _, to := range slices.Sorted(maps.Keys(wantedBy)) {
		h, shared := pl.held[to], slices.Collect(pl.places.wanted(slices.Values(wantedBy[to])))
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
