package node

import (
	"slices"
	"strings"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/fencing"
	"github.com/solovip/solovip/node/wording"
)

// This file makes a new holder wait before it starts the guarded services of a claim.
//
// Suppose that n1 is cut off. Its permission expires and its VIP falls silent, so n2 may add the VIP. But n1 may still be killing its
// database, and n2 cannot see that. So n2 waits for as long as the kill can take. The wait ends early on proof that the services are
// off: n1 says so, a fence agent finds it powered off, or an operator confirms that.
//
// Guarded services are those that solovip starts and stops. GuardLimit is the longest time that killing them takes.

// formerWait is the state of a new holder's wait for the guarded services of an earlier holder.
type formerWait struct {
	from    time.Time // when the wait ends, and this node may start its own services
	waiting time.Time // when the wait began
	off     []string  // nodes that an operator has confirmed to be off, and that were not heard since
	release offer     // a peer's last message that it has released the claim, with no services left running anywhere
	logged  bool      // the delay has been logged
}

type (
	// AskPower tells the daemon to ask the fence agents whether a peer is powered off. It switches nothing. PeerPower follows.
	AskPower struct{ Peer string }
	// PeerPower reports the result of an AskPower. Off is true only if an agent has confirmed that the peer is off.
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
	off   time.Time // the peer was switched off at some instant after this one; zero if that was never shown
}

// done handles the agents' answer.
func (p *power) done(off bool) {
	if p.runs && off {
		p.off = p.asked // use the time of the question: the host may have been switched on again since
	}
	p.runs = false
}

// awaitFormer sets the earliest start of the services when this node takes the claim. If the previous holder released the claim, its
// services have stopped, and there is no wait. If its permission expired instead, this node waits for the longest time that killing them
// takes. permission.FormerMayRun decides whether an earlier holder's services may still be running.
func (s *services) awaitFormer(now time.Time) {
	s.from = now
	s.logged = false
	// Vouched means that this node holds by a forced takeover, for which an operator has just confirmed that nodes are off.
	if !s.c.permission.Vouched(now) {
		s.off = nil // a confirmation is for one takeover: the node may have been switched on since
	}
	limit := s.c.permission.GuardLimit()
	// An offer is a peer's message that it has released the claim. It shows that no services are left, except in two cases. If a higher
	// token than the offer's is known, another node may have held the claim since, because each new holder gets a higher token. And if the
	// offer is unsettled, its sender was itself still waiting for an earlier holder's services.
	offered := s.c.offered(now) && s.c.offer.token >= s.c.permission.Highest() && !s.c.offer.unsettled
	// cfg.Guarded says that some services run only on the holder. Those that run on every node need no wait.
	if !s.c.cfg.Guarded || !s.c.permission.FormerMayRun(now, limit, offered) {
		return
	}
	s.from = now.Add(limit)
	s.waiting = now
}

// guardsMayStart reports whether it is certain that no other node still runs the services. That is so when the wait is over, when the
// earlier holders have released the claim, or when every peer has been shown to run nothing.
func (s claimView) guardsMayStart() bool {
	limit := s.permission.GuardLimit()
	if !s.now.Before(s.services.from) || s.permission.FormerStopped(s.now, limit) {
		return true
	}
	// If this node's token directly follows the one in a peer's release message, normally nobody has held the claim in between. But a
	// witness that has lost its data may have forgotten a holder in between. If that may have happened, FormerReleased accepts only a
	// recent message: one that arrived shortly before the wait began, or later.
	r := s.services.release
	recent := s.services.waiting.Sub(r.at) < offerFor
	byPredecessor := r.token != 0 && r.token+1 == s.token
	if byPredecessor && s.permission.FormerReleased(s.now, limit, recent) {
		return true
	}
	// The last kind of proof is that no peer is in doubt. That covers only the current members, so AllAnswer first checks that no node
	// which was removed from the cluster can still be running the services.
	return s.permission.AllAnswer(s.now, limit) && len(s.inDoubt()) == 0
}

// inDoubt returns the peers that may still be running the services. A peer is cleared by its own answer, by a clean shutdown, or by
// being powered off. Only evidence from after the start of the wait counts, because the peer may have held the claim until then.
func (c *claim) inDoubt() []string {
	since := c.services.waiting
	return slices.DeleteFunc(slices.Clone(c.n.peers.nodes), func(name string) bool {
		p, a := c.n.peers.by[name], c.asking.answers[name]
		last, _ := p.report.Claim(c.cfg.Name)
		answered := !a.asked.Before(since) && !a.yes && !a.guards // asked since then, it neither holds nor runs the services
		// A report with Leaving is the peer's last one before a clean shutdown. It clears the peer if it shows neither addresses (Holds)
		// nor services (Guards), and was made after the wait began. p.said is the earliest time at which the report can have been made.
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
		// cfg.Agents says that fence agents are configured.
		agentIsDue := n.cfg.Agents && !p.power.runs && now.Sub(p.power.asked) >= retryEvery
		if agentIsDue && !p.heard(now, n.keeper.Fresh()) {
			p.power.asked = now
			p.power.runs = true
			n.emit(AskPower{Peer: name})
		}
	}
	// With cfg.Overlap the services may run on two nodes for a moment, so they have started without waiting.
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
	// serves says that the services should be running here, and MayRun that their start has begun.
	return s.cfg.Guarded && s.serves() && !s.services.Held.MayRun() && !s.guardsMayStart()
}

// startsWhen describes when the wait ends at the latest, and which nodes it is for.
func (s claimView) startsWhen() wording.Phrase {
	who := wording.FormerMember
	if names := s.inDoubt(); len(names) > 0 {
		who = wording.Verbatim(wording.AnyOf(names))
	}
	// The time is rounded up to whole seconds.
	left := (s.services.from.Sub(s.now) + time.Second - 1).Truncate(time.Second)
	return wording.StartsAtLatest(left, who.String())
}

// unheardInDoubt returns the unreachable peers that may still be running the services. An operator can confirm that they are off.
func (s claimView) unheardInDoubt() []string {
	return slices.DeleteFunc(s.inDoubt(), func(name string) bool { return s.n.peers.by[name].heard(s.now, s.n.keeper.Fresh()) })
}

// endWait handles an operator's confirmation that the nodes in off are powered off, so that the services can start at once. It returns
// an error unless the confirmation covers every node that is being waited for.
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

// recordConfirmation writes an operator's confirmation into the fencing history. The record is cleared at once, because it only documents
// the decision, and must not keep this node from the claim.
func (c *claim) recordConfirmation(now time.Time, why wording.Phrase) {
	s := c.at(now)
	r := s.n.fencings.record(s.now, s.cfg.Name, fencing.Word, why)
	r.Token = s.permission.Known()
	r.Evidence = s.inWords()
	r.Finish(s.now)
	r.Clear(s.now, "rule", wording.NoBan.String())
	s.n.fencings.write(r)
}

// released records a peer's message that it has released the claim.
func (d *formerWait) released(now time.Time, r arbiter.Request) {
	// An unsettled release means that the sender was itself still waiting for an earlier holder's services, so it must not end the wait.
	if !r.Unsettled && r.Token >= d.release.token {
		d.release = offer{at: now, from: r.From, token: r.Token}
	}
}

// forgetFormer notes that no other node runs the services, so that the next holder need not wait.
func (s *services) forgetFormer() {
	s.from = time.Time{}
	s.c.permission.Settled()
}
