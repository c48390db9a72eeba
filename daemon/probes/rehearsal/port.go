package rehearsal

import (
	"slices"
	"time"

	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/vrrp/vip"
)

// This file decides when the targets on one interface, a "port", are probed. Routers and switches limit the rate of ARP, so a port is
// normally "calm", and sends only one probe per calmEvery.
//
// That is too slow while two nodes are "apart", which means that they do not reach each other on the link. They then compare their results
// to find out whose port is dead. If the router fails, and one node has noticed while the other still reports an old answer, the first
// node's port would look dead. So in that situation every sign of a change starts a "burst" of probes, which ends when the results are
// steady again. One such sign is a change in another node's report.
const (
	calmEvery    = 5 * time.Second
	burstEvery   = 250 * time.Millisecond
	longestBurst = 4 * time.Second

	// inARow is how many probes in a row must have the same result before a target counts as answering, or as silent.
	inARow = 3
	// inARowAlone replaces inARow when only this node has seen the change. The extra probes give the other nodes time to see this node's
	// report, and to start their own bursts.
	inARowAlone = 7
)

// port decides when the targets on one interface are probed. It reads no clock, and sends nothing itself.
type port struct {
	name    string
	targets []*target
	last    view
	apart   bool // some live node cannot be reached on this interface, and so compares its results with ours

	asked    time.Time
	turn     int       // counts the probes outside bursts, so that the targets take turns
	burstEnd time.Time // when the burst ends at the latest; zero if there is no burst
	needed   int       // how many equal results in a row this burst needs
}

func (p *port) calm() bool { return p.burstEnd.IsZero() }

// hurry starts a burst, or prolongs the current one.
func (p *port) hurry(now time.Time) {
	for _, t := range p.targets {
		if p.calm() || t.streak > 0 { // answers from before the sign of a change prove nothing
			t.streak = 0
		}
	}
	p.burstEnd = now.Add(longestBurst)
	p.needed = inARow
}

// withdraw starts a burst, and makes the targets that are in the given state unsteady until the burst has confirmed their state.
func (p *port) withdraw(now time.Time, state node.TargetState) {
	p.hurry(now)
	for _, t := range p.targets {
		if t.state == state {
			t.state = node.TargetUnsteady
		}
	}
}

// watch compares the view with the previous one, and starts a burst if there is a sign that the link has changed.
func (p *port) watch(v view) {
	p.apart = false
	for name, is := range v.peers {
		was, known := p.last.peers[name]
		apart := !v.reaches(p.name, name)
		switch {
		case apart && p.last.reaches(p.name, name):
			p.withdraw(v.now, node.TargetSilent) // the port has worked until now, so it did not cause the earlier silence
		case apart && !known, apart && p.calm() && p.disputed(was, is):
			p.hurry(v.now)
		}
		p.apart = p.apart || apart
	}
	onlyAdvertsTell := p.apart && v.now.Sub(v.worked[p.name]) > liveFor
	if onlyAdvertsTell && v.ceased[p.name] {
		// The sender of the adverts cannot know that they no longer arrive. But the sender sees the unsteady target in this node's next
		// report, and then starts a burst too.
		p.withdraw(v.now, node.TargetAnswers)
	}
	for _, t := range p.targets {
		// The time at which a silent target's link last worked is posted to the node, but matters only while a peer is apart. Updating that
		// time in other situations would cause an event in every round.
		if p.apart || t.state != node.TargetSilent {
			t.worked = later(t.worked, v.worked[p.name])
		}
	}
	p.last = v
}

// disputed reports whether a peer's result for a target has changed, and differs from this node's.
func (p *port) disputed(was, is peer) bool {
	return slices.ContainsFunc(p.targets, func(t *target) bool {
		theirs := is.state(t.identity)
		return theirs != was.state(t.identity) && theirs != t.state
	})
}

// takeDue returns the targets to probe now. During a burst that is all of them, and otherwise one per calmEvery.
func (p *port) takeDue(now time.Time) []*target {
	unsure := slices.ContainsFunc(p.targets, func(t *target) bool { return !t.confirmed(inARow) })
	if unsure && now.Before(p.burstEnd) {
		return p.targets
	}
	p.burstEnd = time.Time{}
	if now.Sub(p.asked) < calmEvery {
		return nil
	}
	p.turn++
	return []*target{p.targets[p.turn%len(p.targets)]}
}

// note records the result of a probe. A zero MAC means that there was no answer.
func (p *port) note(now time.Time, t *target, answerer vip.MAC) {
	p.asked = now
	t.count(now, answerer)
	if !p.calm() {
		t.judge(p.needed)
		return
	}
	surprise := !t.confirmed(1)
	if surprise && p.apart {
		p.hurry(now)
		p.needed = inARowAlone - 1 // hurry has reset the streak, but this result counts as the first
		return
	}
	if t.streak != -1 { // a single lost packet must not change the state
		t.judge(inARow)
	}
}
