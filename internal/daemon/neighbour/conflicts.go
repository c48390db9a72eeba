package neighbour

import (
	"time"

	"github.com/solovip/solovip/internal/boottime"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/vrrp/vip"
)

// conflictProbe sends periodic probes for the addresses that are held here. A station that has been given one of them
// answers its neighbours, and says nothing to anybody else. The observers hear the answers.
type conflictProbe struct {
	next time.Time
	rest []vip.Address // of this round
	gap  time.Duration // between two questions of this round
	met  map[node.AddressSeen]meeting
}

// meeting is about another station that was seen with an address. Its address is asked about each second, so that the status can say
// soon that it is gone.
type meeting struct{ seen, asked time.Time }

const (
	probeRound = 10 * time.Second       // a round of a few addresses
	probePause = 250 * time.Millisecond // the least time between two questions, so that a thousand addresses are no flood
	mostMet    = 8                      // how many addresses are asked about each second
)

// meet notes that another station was seen with an address that is held here.
func (p *conflictProbe) meet(now time.Time, ev node.AddressSeen) {
	m, known := p.met[ev]
	if !known && len(p.met) >= mostMet {
		return
	}
	if p.met == nil {
		p.met = map[node.AddressSeen]meeting{}
	}
	m.seen = now
	p.met[ev] = m
}

// again returns the stations whose addresses have to be asked about now.
func (p *conflictProbe) again(now time.Time) []node.AddressSeen {
	var all []node.AddressSeen
	for ev, m := range p.met {
		switch {
		case now.Sub(m.seen) > node.ContestedFor:
			delete(p.met, ev)
		case now.Sub(m.asked) >= time.Second:
			m.asked = now
			p.met[ev] = m
			all = append(all, ev)
		}
	}
	return all
}

// LookForConflicts asks about the next address if it is time.
func (n *Prober) LookForConflicts(now time.Time) {
	p := &n.conflicts
	for _, met := range p.again(now) {
		for _, a := range n.probeTargets(met.Claim) {
			if a.Prefix.Addr() == met.Station.Address {
				n.whoHas(a)
			}
		}
	}
	if now.Before(p.next) {
		return
	}
	if len(p.rest) == 0 {
		for c := range n.claims.Held() {
			p.rest = append(p.rest, n.probeTargets(c.Name)...)
		}
		p.gap = max(probeRound/time.Duration(max(len(p.rest), 1)), probePause)
	}
	p.next = now.Add(p.gap)
	if len(p.rest) == 0 {
		return
	}
	a := p.rest[0]
	p.rest = p.rest[1:]
	n.whoHas(a)
}

// whoHas asks the link who has an address. The observers hear the answers.
func (n *Prober) whoHas(a vip.Address) {
	if err := n.host.Kernel.Ask(a.Interface, a.Prefix.Addr()); err != nil {
		n.bg.Log.Debug("probing for other hosts that use a VIP failed", "err", err)
	}
}

// Seen notes that another station was seen with an address.
func (n *Prober) Seen(ev node.AddressSeen) {
	if n.claims.Claim(ev.Claim).Held {
		n.conflicts.meet(boottime.Now(), ev)
	}
}
