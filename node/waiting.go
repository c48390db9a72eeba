package node

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/fencing"
)

// doubt is the wait of a new holder for the guarded services of an earlier one, which may still be stopping.
type doubt struct {
	from    time.Time // end of the wait: this node's own services are not started earlier
	waiting time.Time // its start
	off     []string  // nodes that are off by an operator's word, and were not heard since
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
		p.off = p.asked
	}
	p.runs = false
}

// awaitFormer sets the earliest start of the services. If the previous holder released the claim, its services are
// stopped. If its permission ran out instead, nobody knows, so this node waits for the longest time that killing them
// takes, or until something shows that they are off. In mode lease, promises of all other nodes show that, so there is no wait.
func (s *services) awaitFormer(now time.Time) {
	s.from, s.logged = now, false
	if !s.c.permission.Vouched(now) {
		s.off = nil
	}
	limit := s.c.permission.GuardLimit()
	// The offer does not count if another node has tried to get the claim since.
	offered := s.c.offered(now) && s.c.offer.token >= s.c.permission.Highest() && !s.c.offer.unsettled
	if !s.c.cfg.Guarded || !s.c.permission.FormerMayRun(now, limit, offered) {
		return
	}
	s.from, s.waiting = now.Add(limit), now
}

// guardsMayStart reports whether no other node can be running the services: the wait is over, the nodes that might have let go
// since, or no node is in doubt any more.
func (s sight) guardsMayStart() bool {
	limit := s.permission.GuardLimit()
	if !s.now.Before(s.services.from) || s.permission.FormerStopped(s.now, limit) {
		return true
	}
	// No holding lies between a release and the next token. An older release may be from before tokens were lost.
	r := s.services.release
	recent := s.services.waiting.Sub(r.at) < offerFor
	if r.token != 0 && r.token+1 == s.token && s.permission.FormerReleased(s.now, limit, recent) {
		return true
	}
	return s.permission.AllAnswer(s.now, limit) && len(s.inDoubt()) == 0
}

// inDoubt returns the other nodes whose services have not been shown to be off since the wait began: by their own word, or because
// the host is off. What they said earlier may be out of date.
func (c *claim) inDoubt() []string {
	since := c.services.waiting
	return slices.DeleteFunc(slices.Clone(c.n.peers.nodes), func(name string) bool {
		p, a := c.n.peers.by[name], c.asking.answers[name]
		last, _ := p.report.Claim(c.cfg.Name)
		answered := !a.asked.Before(since) && !a.yes && !a.guards
		left := p.report.Leaving && !p.said.Before(since) && !last.Holds && !last.Guards
		return answered || left || !p.power.off.Before(since) || slices.Contains(c.services.off, name)
	})
}

// wait reports whether services of a previous holder may still be running. Meanwhile it asks the peers, and the fence agents about
// those that are not heard.
func (s *services) wait(now time.Time) bool {
	c, n := s.c, s.c.n
	s.off = slices.DeleteFunc(s.off, func(name string) bool {
		p := n.peers.by[name]
		return p == nil || p.heard(now, n.keeper.Fresh())
	})
	if c.at(now).guardsMayStart() {
		return false
	}
	c.askHolders(now)
	for _, name := range c.inDoubt() {
		if p := n.peers.by[name]; n.cfg.Agents && !p.heard(now, n.keeper.Fresh()) && !p.power.runs && now.Sub(p.power.asked) >= retryEvery {
			p.power.asked, p.power.runs = now, true
			n.emit(AskPower{Peer: name})
		}
	}
	if !s.logged && !c.cfg.Overlap && now.Sub(s.waiting) >= slowAfter {
		s.logged = true
		n.tell(Info, c.cfg.Name, "the start of the guarded services is delayed", "they start "+c.at(now).startsWhen())
	}
	c.early(now, s.from)
	c.early(now, c.asking.at.Add(askEvery))
	return true
}

// servicesWait reports whether the claim is held here, and its services wait for those of an earlier holder.
func (s sight) servicesWait() bool {
	return s.cfg.Guarded && s.serves() && !s.services.Held.MayRun() && !s.guardsMayStart()
}

// startsWhen says when the wait ends, and for whom it is.
func (s sight) startsWhen() string {
	who := "a former member"
	if names := s.inDoubt(); len(names) > 0 {
		who = strings.Join(names, " or ")
	}
	left := (s.services.from.Sub(s.now) + time.Second - 1).Truncate(time.Second)
	return fmt.Sprintf("in %v at the latest: %s may still be stopping its copy", left, who)
}

// unheardInDoubt returns the nodes for which an operator's word would end the wait.
func (s sight) unheardInDoubt() []string {
	return slices.DeleteFunc(s.inDoubt(), func(name string) bool { return s.n.peers.by[name].heard(s.now, s.n.keeper.Fresh()) })
}

// endWait accepts an operator's word that the nodes are off whose services this holder waits for.
func (s sight) endWait(off []string) (text string, err error) {
	silent := s.unheardInDoubt()
	if len(silent) == 0 || len(silent) < len(s.inDoubt()) {
		return "", fmt.Errorf("this node has %s already, and some of the nodes that it waits for are reachable; its guarded services start %s", s.cfg.Name, s.startsWhen())
	}
	for _, name := range silent {
		if !slices.Contains(off, name) {
			return "", fmt.Errorf("%s is unreachable, and you have not confirmed that it is off", name)
		}
	}
	s.services.off = append(s.services.off, silent...)
	why := "an operator confirms that these are off: " + strings.Join(silent, ", ")
	s.noteWord(why)
	s.n.tell(Warning, s.cfg.Name, "starting the guarded services without proof that they have stopped on the former holder", why)
	return fmt.Sprintf("starting the guarded services of %s: %s", s.cfg.Name, why), nil
}

// noteWord writes an operator's word into the ledger.
func (s sight) noteWord(why string) {
	r := s.n.fencings.record(s.now, s.cfg.Name, fencing.Word, why)
	r.Token, r.Evidence = s.permission.Known(), s.inWords()
	r.Finish(s.now)
	r.Clear(s.now, "rule", "it keeps nobody out")
	s.n.fencings.write(r)
}

// released notes a peer's message that it has let go of the claim.
func (d *doubt) released(now time.Time, r arbiter.Request) {
	if !r.Unsettled && r.Token >= d.release.token {
		d.release = offer{at: now, from: r.From, token: r.Token}
	}
}

// forgetFormer notes that no other node runs the services, so that the next holder need not wait.
func (s *services) forgetFormer() {
	s.from = time.Time{}
	s.c.permission.Settled()
}
