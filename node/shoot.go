package node

import (
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/fencing"
	"github.com/solovip/solovip/node/diagnose"
	"github.com/solovip/solovip/node/wording"
)

// In mode veto with on_isolation fence, an unreachable node is switched off before anything is taken from it. Two
// nodes that cannot hear each other must not shoot each other, so the second one shoots later: by then it has been
// switched off itself.

type (
	// ShootPeer has the fence agents switch another node off and verify it. PeerShot follows.
	ShootPeer struct{ Peer string }
	// PeerShot is the result. Err is nil if the node is verified to be off.
	PeerShot struct {
		Peer string
		Err  error
	}
	// FenceAgentsTested lists all fence agents, with the results of their periodic tests. Only the status uses them.
	FenceAgentsTested struct{ Agents []diagnose.FenceAgent }
)

func (ShootPeer) action()        {}
func (PeerShot) event()          {}
func (FenceAgentsTested) event() {}

// shoot prepares to switch a peer off, so that this node can take the claim, and does it when the delay is over.
func (c *claim) shoot(now time.Time, name string) {
	n, p := c.n, c.n.peers.by[name]
	if p == nil {
		return
	}
	wait := n.cfg.ShotJitter
	if !n.shootsFirst(p) {
		wait += n.cfg.ShotDelay
	}
	if p.shot.Begin(now, wait) {
		n.tell(Warning, c.cfg.Name, wording.WillSwitchOff, wording.NodeIn(name, wait.Round(time.Millisecond).String()))
	}
	if p.shot.Fire(now) {
		p.record = n.fencings.record(now, c.cfg.Name, fencing.Isolation, wording.Verbatim(c.verdict.Why))
		p.record.Target, p.record.Token, p.record.Evidence = name, c.permission.Known(), c.at(now).inWords()
		n.fencings.write(p.record)
		n.emit(ShootPeer{Peer: name})
	}
	c.again(p.shot.Due())
}

// shootsFirst decides which of two nodes shoots first: the one with the higher sum of priorities, or else the one
// whose name sorts last. Both nodes get the same result if they know each other's priorities.
func (n *Node) shootsFirst(p *peer) bool {
	ours, theirs := 0, 0
	for _, c := range n.inOrder() {
		if cr, ok := p.report.Claim(c.cfg.Name); ok {
			ours, theirs = ours+int(c.priority()), theirs+int(cr.Priority)
		}
	}
	if ours != theirs {
		return ours > theirs
	}
	return n.cfg.Name > p.name
}

// shot handles the result of the fence agents.
func (n *Node) shot(now time.Time, ev PeerShot) {
	p := n.peers.by[ev.Peer]
	if p == nil {
		return
	}
	why := ""
	if ev.Err != nil {
		why = ev.Err.Error()
	}
	p.shot.Answer(now, why)
	p.record.Step(now, wording.StepSwitchOff(ev.Peer).String(), ev.Err)
	p.missed = time.Time{}
	if ev.Err != nil {
		p.missed = now
		n.tell(Warning, "", wording.SwitchOffFailed, wording.Detailed(ev.Peer, why))
	} else {
		p.record.Finish(now)
		n.tell(Warning, "", wording.SwitchedOff, wording.Verbatim(ev.Peer))
	}
	n.fencings.write(p.record)
}

// shotTargets returns the peers that this node would have to switch off before it could take a claim.
func (n *Node) shotTargets() (targets []diagnose.Target) {
	// Until the daemon has listed its agents, it would seem that there are none.
	if n.fenceAgents == nil || !n.cfg.Mode.ByEvidence() || n.cfg.Isolation != arbiter.IsolationFence {
		return nil
	}
	for _, name := range n.peers.nodes {
		p := n.peers.by[name]
		shotFailed := p.missed.After(p.seen) // this also covers a peer that has never reported what it holds
		inTheWay := func(c *claim) bool {
			theirs, _ := p.report.Claim(c.cfg.Name)
			return c.is(Idle) && (theirs.Holds || shotFailed)
		}
		if slices.ContainsFunc(n.inOrder(), inTheWay) {
			targets = append(targets, diagnose.Target{Name: name, ShotFailed: shotFailed})
		}
	}
	return targets
}

// off says whether all unreachable peers are verified to be switched off. It returns the worst result.
func (s sight) off(peers []arbiter.Peer) arbiter.Tri {
	worst := arbiter.Yes
	for _, e := range peers {
		if !outOfSight(e) {
			continue
		}
		shot := s.shot(e)
		switch off := shot.Off(); {
		case off == arbiter.No:
			worst = arbiter.No
		case off == arbiter.Unknown && worst == arbiter.Yes:
			worst = arbiter.Unknown
		}
	}
	return worst
}

// outOfSight reports whether the peer is unreachable and may hold the claim.
func outOfSight(e arbiter.Peer) bool { return e.Alive == arbiter.No && e.Holds != arbiter.No }

// shot returns the state of the shot at a peer. A shot no longer counts if the peer was heard since.
func (s sight) shot(e arbiter.Peer) fencing.Shot {
	p := s.n.peers.by[e.Name]
	if !outOfSight(e) {
		return p.shot
	}
	heard := later(p.seen, p.direct)
	for _, c := range s.n.claims {
		heard = later(heard, c.asking.answers[e.Name].at)
	}
	return p.shot.At(s.now, heard)
}
