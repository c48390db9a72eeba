package neighbour

import (
	"time"

	"github.com/solovip/solovip/internal/host/boottime"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/vrrp/vip"
)

// conflictProbe schedules regular probes for the VIPs that this node holds.
//
// Suppose that somebody gives a VIP to another host by mistake. That host answers when a neighbour asks for the address, but nobody else
// sees those answers, so listening alone would not reveal the conflict. The holder therefore asks for each VIP in turn, and the observers
// (see observe.go) hear the answers.
type conflictProbe struct {
	next time.Time     // when the next probe is due
	rest []vip.Address // the addresses that remain in this round
	gap  time.Duration // the time between two probes of this round
	met  map[node.AddressSeen]meeting
}

// meeting records when another station was last seen with a VIP, and when that VIP was last probed. Such a VIP is probed every second, so
// that the status soon shows when the conflict is over.
type meeting struct{ seen, asked time.Time }

const (
	probeRound = 10 * time.Second       // how long a round lasts, unless there are many addresses
	probePause = 250 * time.Millisecond // the minimum time between two probes, so that a thousand VIPs cause no flood
	mostMet    = 8                      // the maximum number of conflicts that are probed every second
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

// again returns the known conflicts whose next probe is due. It forgets those whose station has not been seen for a while.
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

// LookForConflicts sends the probes that are due: those for known conflicts, and the one for the next VIP of the current round.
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

// Seen notes that another station was seen with a VIP. If this node holds the VIP, it is probed more often from now on.
func (n *Prober) Seen(ev node.AddressSeen) {
	if n.claims.Claim(ev.Claim).Held {
		n.conflicts.meet(boottime.Now(), ev)
	}
}
