package rehearsal

import (
	"slices"
	"time"

	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/vrrp/vip"
)

// Routers and switches limit ARP, so a port sends one question in calmEvery. But the nodes compare their results where they do not reach
// each other, and an old result must not meet a new one. So there each sign of a change begins a burst, which ends when the results
// are steady again. One such sign is a change in another node's report.
const (
	calmEvery    = 5 * time.Second
	burstEvery   = 250 * time.Millisecond
	longestBurst = 4 * time.Second

	// inARow is how many questions have to end alike before a target counts as answering, or as silent.
	inARow = 3
	// inARowAlone is the same when only this node has a reason to ask. Meanwhile the others see its report, and ask too.
	inARowAlone = 7
)

// port decides when the targets on one interface are asked. It reads no clock, and sends nothing.
type port struct {
	name     string
	targets  []*target
	last     view
	apart    bool // a live node is not reached here
	compared bool // that, or a live node compares the results in any case

	asked    time.Time
	turn     int       // counts the questions in calm
	burstEnd time.Time // at the latest; zero: calm
	needed   int       // results in a row, in this burst
}

func (p *port) calm() bool { return p.burstEnd.IsZero() }

// hurry begins a burst, or prolongs the present one.
func (p *port) hurry(now time.Time) {
	for _, t := range p.targets {
		if p.calm() || t.streak > 0 { // earlier answers say nothing about the new sign
			t.streak = 0
		}
	}
	p.burstEnd = now.Add(longestBurst)
	p.needed = inARow
}

// withdraw begins a burst, and takes back a state until that has confirmed it.
func (p *port) withdraw(now time.Time, state node.TargetState) {
	p.hurry(now)
	for _, t := range p.targets {
		if t.state == state {
			t.state = node.TargetUnsteady
		}
	}
}

// watch looks for signs of a change.
func (p *port) watch(v view) {
	p.apart, p.compared = false, false
	for name, is := range v.peers {
		was, known := p.last.peers[name]
		apart := !v.reaches(p.name, name)
		compares := apart || is.older
		switch {
		case apart && p.last.reaches(p.name, name):
			p.withdraw(v.now, node.TargetSilent) // the port worked until now, so that silence had another cause
		case apart && !known, compares && p.calm() && p.disputed(was, is):
			p.hurry(v.now)
		}
		p.apart = p.apart || apart
		p.compared = p.compared || compares
	}
	onlyAdvertsTell := p.apart && v.now.Sub(v.worked[p.name]) > liveFor
	if onlyAdvertsTell && v.ceased[p.name] {
		p.withdraw(v.now, node.TargetAnswers) // their sender cannot know, and sees this in the next report
	}
	for _, t := range p.targets {
		if p.apart || t.state != node.TargetSilent { // otherwise nothing rests on the time, and each round would be an event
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

// takeDue returns the targets to ask now.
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

// note takes the result of a question. The zero MAC is no answer.
func (p *port) note(now time.Time, t *target, answerer vip.MAC) {
	p.asked = now
	t.count(now, answerer)
	if !p.calm() {
		t.judge(p.needed)
		return
	}
	surprise := !t.confirmed(1)
	if surprise && p.compared {
		p.hurry(now)
		p.needed = inARowAlone - 1 // this result was the first
		return
	}
	if t.streak != -1 { // one lost packet changes nothing
		t.judge(inARow)
	}
}
