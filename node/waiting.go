package node

import (
	"slices"
	"strings"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/fencing"
	"github.com/solovip/solovip/internal/core/wording"
)

// formerWait is the wait of a new holder for the guarded services of an earlier one, which may still be stopping.
type formerWait struct {
	from    time.Time // end of the wait: this node's own services are not started earlier
	waiting time.Time // its start
	off     []string  // nodes that an operator has confirmed to be off, and that were not heard since
	release offer     // the last message of a peer that it has let go, and that no services were left anywhere
	logged  bool
}

type (
	// AskPower asks the fence agents whether another node is switched off. It switches nothing. PeerPower follows.
	AskPower struct{ Peer string }
	// PeerPower is the result. Off is set only if an agent's status has said so.
	PeerPower struct {
		Peer string
		Off  bool
	}
)

func (AskPower) action() {}
func (PeerPower) event() {}

// power is what the fence agents say about a peer.
type power struct {
	asked time.Time
	runs  bool      // an agent has not answered yet
	off   time.Time // the peer was switched off at some instant after this one; zero: that was never shown
}

// done handles the agents' answer.
func (p *power) done(off bool) {
	if p.runs && off {
		p.off = p.asked // not now: the host may have been switched on while the answer was on its way
	}
	p.runs = false
}

// awaitFormer sets the earliest start of the services. If the previous holder released the claim, its services are
// stopped. If its permission ran out instead, nobody knows, so this node waits for the longest time that killing them
// takes, or until something shows that they are off. In mode lease, promises of all other nodes show that, so there is no wait.
func (s *services) awaitFormer(now time.Time) {
	s.from = now
	s.logged = false
	if !s.c.permission.Vouched(now) {
		s.off = nil // a confirmation is for one takeover: the node may have been switched on since
	}
	limit := s.c.permission.GuardLimit()
	// The offer does not count if another node has tried to get the claim since.
	offered := s.c.offered(now) && s.c.offer.token >= s.c.permission.Highest() && !s.c.offer.unsettled
	if !s.c.cfg.Guarded || !s.c.permission.FormerMayRun(now, limit, offered) {
		return
	}
	s.from = now.Add(limit)
	s.waiting = now
}

// guardsMayStart reports whether no other node can be running the services: the wait is over, the nodes that might have let go
// since, or no node is in doubt any more.
func (s claimView) guardsMayStart() bool {
	limit := s.permission.GuardLimit()
	if !s.now.Before(s.services.from) || s.permission.FormerStopped(s.now, limit) {
		return true
	}
	// No holding lies between a release and the next token. An older release may be from before tokens were lost.
	r := s.services.release
	recent := s.services.waiting.Sub(r.at) < offerFor
	byPredecessor := r.token != 0 && r.token+1 == s.token
	if byPredecessor && s.permission.FormerReleased(s.now, limit, recent) {
		return true
	}
	// A node that was removed from the members is not asked, so without AllAnswer its services would be overlooked.
	return s.permission.AllAnswer(s.now, limit) && len(s.inDoubt()) == 0
}

// inDoubt returns the other nodes whose services have not been shown to be off since the wait began: by their own answer, or because
// the host is off. What they said earlier may be out of date.
func (c *claim) inDoubt() []string {
	since := c.services.waiting
	return slices.DeleteFunc(slices.Clone(c.n.peers.nodes), func(name string) bool {
		p, a := c.n.peers.by[name], c.asking.answers[name]
		last, _ := p.report.Claim(c.cfg.Name)
		answered := !a.asked.Before(since) && !a.yes && !a.guards
		left := p.report.Leaving && !p.said.Before(since) && !last.Holds && !last.Guards
		switchedOff := !p.power.off.Before(since) || slices.Contains(c.services.off, name)
		return answered || left || switchedOff
	})
}

// pollFormer asks the peers whether their services have stopped, and the fence agents about those that are not heard. It returns whether
// services of a previous holder may still be running.
func (s *services) pollFormer(now time.Time) (mayRun bool) {
	c, n := s.c, s.c.n
	// A node that is heard refutes the operator's confirmation that it is off.
	s.off = slices.DeleteFunc(s.off, func(name string) bool {
		p := n.peers.by[name]
		return p == nil || p.heard(now, n.keeper.Fresh())
	})
	if c.at(now).guardsMayStart() {
		return false
	}
	c.askHolders(now)
	for _, name := range c.inDoubt() {
		p := n.peers.by[name]
		agentIsDue := n.cfg.Agents && !p.power.runs && now.Sub(p.power.asked) >= retryEvery
		if agentIsDue && !p.heard(now, n.keeper.Fresh()) {
			p.power.asked = now
			p.power.runs = true
			n.emit(AskPower{Peer: name})
		}
	}
	delaysStart := !c.cfg.Overlap && now.Sub(s.waiting) >= slowAfter
	if delaysStart && !s.logged {
		s.logged = true
		n.tell(Info, c.cfg.Name, wording.StartDelayed, wording.TheyStart(c.at(now).startsWhen()))
	}
	c.wakeAt(now, s.from)
	c.wakeAt(now, c.asking.at.Add(askEvery))
	return true
}

// servicesWait reports whether the claim is held here, and its services wait for those of an earlier holder.
func (s claimView) servicesWait() bool {
	return s.cfg.Guarded && s.serves() && !s.services.Held.MayRun() && !s.guardsMayStart()
}

// startsWhen says when the wait ends, and for whom it is.
func (s claimView) startsWhen() wording.Phrase {
	who := wording.FormerMember
	if names := s.inDoubt(); len(names) > 0 {
		who = wording.Verbatim(wording.AnyOf(names))
	}
	left := (s.services.from.Sub(s.now) + time.Second - 1).Truncate(time.Second)
	return wording.StartsAtLatest(left, who.String())
}

// unheardInDoubt returns the nodes for which an operator's confirmation would end the wait.
func (s claimView) unheardInDoubt() []string {
	return slices.DeleteFunc(s.inDoubt(), func(name string) bool { return s.n.peers.by[name].heard(s.now, s.n.keeper.Fresh()) })
}

// endWait accepts an operator's confirmation that the nodes are off whose services this holder waits for.
func (c *claim) endWait(now time.Time, off []string) (text string, err error) {
	s := c.at(now)
	silent := s.unheardInDoubt()
	// A node that is heard is not off, whatever the operator says, and its services may still run.
	if len(silent) == 0 || len(silent) < len(s.inDoubt()) {
		return "", wording.AwaitedAreReachable(s.cfg.Name, s.startsWhen()).Err()
	}
	for _, name := range silent {
		if !slices.Contains(off, name) {
			return "", wording.NotConfirmedOff(name).Err()
		}
	}
	s.services.off = append(s.services.off, silent...)
	why := wording.ConfirmedOff(strings.Join(silent, ", "))
	c.recordConfirmation(now, why)
	s.n.tell(Warning, s.cfg.Name, wording.StartingWithoutProof, why)
	return wording.StartingConfirmed(s.cfg.Name, why).String(), nil
}

// recordConfirmation writes an operator's confirmation into the ledger.
func (c *claim) recordConfirmation(now time.Time, why wording.Phrase) {
	s := c.at(now)
	r := s.n.fencings.record(s.now, s.cfg.Name, fencing.Word, why)
	r.Token = s.permission.Known()
	r.Evidence = s.inWords()
	r.Finish(s.now)
	r.Clear(s.now, "rule", wording.NoBan.String())
	s.n.fencings.write(r)
}

// released notes a peer's message that it has let go of the claim.
func (d *formerWait) released(now time.Time, r arbiter.Request) {
	// An unsettled release leaves the services of an even earlier holder in doubt, so it must not end the wait.
	if !r.Unsettled && r.Token >= d.release.token {
		d.release = offer{at: now, from: r.From, token: r.Token}
	}
}

// forgetFormer notes that no other node runs the services, so that the next holder need not wait.
func (s *services) forgetFormer() {
	s.from = time.Time{}
	s.c.permission.Settled()
}
