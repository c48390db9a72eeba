package node

import (
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/node/wording"
	"github.com/solovip/solovip/vrrp"
)

// storing is the phase in which the token is stored. In plain VRRP, a preempted master lets go meanwhile.
type storing struct{}

// preemptLead is how long before the addresses are added a live master of plain VRRP is told to let go. That is
// enough for it to react, even on a busy host. keepalived tells it afterwards, so that both hold the addresses for a
// moment.
const preemptLead = 30 * time.Millisecond

// settle adds the addresses once the token is stored and a preempted master has had time to react, unless something
// has changed.
func (s *storing) settle(now time.Time, c *claim) {
	switch {
	case c.verdict.Do != arbiter.Hold:
		s.abandon(now, c, wording.Verbatim(c.verdict.Why))
	case c.permission.Durable() < c.token:
	case !c.n.cfg.Mode.Consults() && c.early(now, c.since.Add(preemptLead)):
	case c.n.keeper.Needed() && c.permission.Outdated(now, c.token):
		// The token may be that of this node's own lease: others can tell of it before the witness's reply arrives.
		if replyDue := c.since.Add(askEvery); c.permission.Doubtful() && now.Before(replyDue) {
			c.again(replyDue)
			return
		}
		if s.outbidLate(now, c) {
			s.askAgain(now, c)
			return
		}
		s.abandon(now, c, wording.TokenUsed(c.token))
	case c.n.cfg.Mode.ByEvidence() && !s.alone(now, c):
	default:
		c.n.keeper.Learn(c.cfg.Name, c.token)
		c.prepare(now)
	}
}

// stored handles the result of storing the token.
func (s *storing) stored(now time.Time, c *claim, err error) {
	if err != nil {
		c.n.tell(Warning, c.cfg.Name, wording.TakeFailsOnDisk, wording.Verbatim(err.Error()))
		c.fails(now, wording.TokenNotStored, err)
		s.abandon(now, c, wording.Verbatim(err.Error()))
		return
	}
	c.verdict = arbiter.Decide(c.at(now).evidence())
	s.settle(now, c)
}

// alone reports whether no live peer is about to take the claim too. In mode veto there is no permission, so it is
// not enough that each peer said earlier that it does not hold the claim: two nodes that tell each other so at the
// same instant would both take it. So a node that has decided to take the claim asks once more. It goes on only after
// every live peer has answered that it neither holds nor takes the claim; two nodes cannot both get that answer. If
// both are taking it, the arbiter makes the lower-ranked one give way.
func (*storing) alone(now time.Time, c *claim) bool {
	for _, name := range c.n.peers.nodes {
		if p := c.n.peers.by[name]; p.report.Leaving || c.at(now).peer(p).Alive != arbiter.Yes {
			continue // it has stopped; or it is unreachable, and on_isolation has decided about that already
		}
		if a := c.asking.answers[name]; a.takes || a.asked.Before(c.since) {
			c.askHolders(now)
			c.again(c.asking.at.Add(takeEvery))
			return false
		}
	}
	return true
}

// outbidLate reports whether a voter has answered, after the majority, that this node's token may already be in use, although no holding
// with such a token is known here. Usually that voter remembers the token from an earlier round of this node, which failed.
func (*storing) outbidLate(now time.Time, c *claim) bool {
	byMajority := c.n.cfg.Mode == arbiter.ModeQuorum && c.permission.Grant(now).By == arbiter.ByPromises
	return byMajority && c.permission.Known() < c.token && c.token <= c.permission.Highest()
}

// askAgain returns to the vote, which goes on with a higher token, just as if the late answer had come in time (S10). If this node gave up
// the take instead, its release would invite the other nodes, and a handover would end on the wrong node.
func (*storing) askAgain(now time.Time, c *claim) {
	c.permission.Free()
	voting := &idle{}
	c.enter(now, voting)
	voting.settle(now, c)
}

// abandon gives up a take before any address was added.
func (*storing) abandon(now time.Time, c *claim, why wording.Phrase) {
	c.n.tell(Info, c.cfg.Name, wording.TakeCancelled, why)
	c.permission.Spend(c.token) // the others are told that this token is released, so no holding may have it
	c.release(now, releaseReason{why: why})
}

// add arms the gate and then adds the addresses.
func (c *claim) add(now time.Time) {
	c.enter(now, &adding{})
	c.damping.SetHandedOver(false)
	c.request.given = false
	c.retakenAt = time.Time{}
	c.offer, c.vacancy = offer{}, vacancy{} // used up: they must not make this node take the claim back later
	c.armed, c.extend = c.verdict.Until, now.Add(extendEvery)
	c.n.emit(ArmGate{Claim: c.cfg.Name, Until: c.armed})
	// Since this node asked for the permission, a reload may have added an address, or another node may have released one. Such an address
	// waits until a renewal lists it (S21). The addresses that were granted do not wait, even if the witness has just lost its records.
	late := left(c.cfg.addresses(), slices.Concat(c.sharing.granted, c.sharing.without))
	c.sharing = sharing{fresh: c.at(now).unrecorded(late), without: c.sharing.without} // the request may have left those out
	c.addAddresses(now, c.armed)
}

// adding is the phase in which the addresses are being added.
type adding struct{}

func (*adding) settle(now time.Time, c *claim) {
	if c.verdict.Do != arbiter.Hold {
		c.letGo(now, releaseReason{why: wording.Verbatim(c.verdict.Why)}, "")
	} else if until := c.verdict.Until; until.Before(c.armed) || c.armed.IsZero() && !until.IsZero() { // a reload has the gate armed anew
		c.armed = c.verdict.Until
		c.n.emit(ArmGate{Claim: c.cfg.Name, Until: c.armed})
	}
}

// added begins to hold the claim, now that the addresses are on.
func (*adding) added(now time.Time, c *claim) {
	c.enter(now, &held{})
	c.leaveWindow(now)
	c.asking.since = time.Time{} // not earlier: a peer that is taken for dead, as it did not answer, must stay so during the take
	c.n.tell(Debug, c.cfg.Name, wording.NowHolding, wording.Verbatim(c.verdict.Why))
	for _, in := range c.instances {
		in.drive(now, vrrp.Grant{})
	}
}
