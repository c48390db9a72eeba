package node

import (
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/node/service"
	"github.com/solovip/solovip/node/wording"
	"github.com/solovip/solovip/status"
	"github.com/solovip/solovip/vrrp"
	"github.com/solovip/solovip/witness"
)

// A daemon that is to be replaced at once, for example by an upgrade, may leave what it holds in place: addresses,
// gate and guarded services. The next run adopts that once the old daemon is known to be dead. It holds the claims by
// the same permission, and not longer than that permission lasts. Nobody was promised the claims in between, because
// the old daemon held them to its end. The new one renews the permission under its own name.

// Kept is a claim that is left in place for the next run.
type Kept struct {
	Token    arbiter.Token
	Leased   time.Time // end of the witness's permission; zero: there was none
	Promised time.Time // end of the permission by promises; zero: there was none
	// Lasts is how long these promises bind. It may be longer than the new run's timing asks for.
	Lasts time.Duration
}

// Until returns the end of the permission; zero in modes without permission.
func (k Kept) Until() time.Time { return later(k.Leased, k.Promised) }

// Keep returns the held claims for the next run to adopt. The node must not be driven after that. An error says why
// the daemon cannot leave now; then nothing has changed.
func (n *Node) Keep(now time.Time) (map[string]Kept, error) {
	if n.stopping || n.started.IsZero() {
		return nil, wording.StartingOrStopping.Err()
	}
	if len(n.pending.moves) > 0 {
		return nil, wording.ReloadMovesInstances.Err()
	}
	if holder := n.dependentHolder(now); holder != "" { // the next run votes only after its start, or even later: S7
		return nil, wording.VoteIsNeeded(holder).Err()
	}
	all := map[string]Kept{}
	for _, c := range n.inOrder() {
		k := Kept{Token: c.token, Lasts: c.permission.Lasts()}
		switch {
		case c.is(Idle) && !c.permission.Doubtful():
			continue
		case !c.settled():
			return nil, wording.BeingTakenOrReleased(c.cfg.Name).Err()
		case len(c.sharing.without) > 0: // the next run would add them
			return nil, wording.HeldInPart(c.cfg.Name, wording.AllOf(c.sharing.without)).Err()
		case c.cfg.Guarded && c.services.Held.State() != service.Running:
			return nil, wording.ServicesNotAllUp(c.cfg.Name).Err()
		}
		var err error
		if k.Leased, k.Promised, err = c.permission.Kept(now, c.token); err != nil {
			return nil, wording.InGroup(c.cfg.Name, err.Error()).Err()
		}
		all[c.cfg.Name] = k
	}
	return all, nil
}

// dependentHolder returns another node that would lose its permission without this node's vote; empty: there is none.
func (n *Node) dependentHolder(now time.Time) string {
	facts := view{n, now}.clusterFacts()
	for _, peer := range facts.Heard() {
		present := peer.Fresh && !peer.Report.Leaving
		if present && slices.Contains(peer.Report.Needs, n.cfg.Name) {
			return peer.Report.Node
		}
	}
	return ""
}

// HandedOver returns the claims that an operator has given to another node, so that this node does not preempt their holder.
func (n *Node) HandedOver() []string {
	return slices.DeleteFunc(n.claimNames(), func(name string) bool { return !n.claims[name].damping.HandedOver() })
}

// grants returns the leases of the claims that were kept.
func (r Restored) grants() map[string]witness.Grant {
	all := map[string]witness.Grant{}
	for claim, k := range r.Kept {
		if !k.Leased.IsZero() {
			all[claim] = witness.Grant{Token: k.Token, Until: k.Leased}
		}
	}
	return all
}

// settled reports whether the claim is held and its token is stored.
func (c *claim) settled() bool {
	h, holds := c.phase.(*held)
	return holds && h.storing == 0
}

// adopt continues to hold a claim that the previous run has left in place, if the permission still allows it. If not,
// the settle that follows lets go. Notify scripts are not run, as nothing changes for them.
func (c *claim) adopt(now time.Time, k Kept) {
	n := c.n
	h := &held{}
	if e := n.kept.Holders[c.cfg.Name]; e.What == status.Holds && e.Member == n.cfg.Name && e.At.Before(now) {
		h.adopted = e.At
	}
	c.enter(now, h)
	c.token = k.Token
	c.damping.SetHandedOver(false) // an earlier release may have taken it back, and left the note of the handover
	c.permission.Adopt(k.Token, k.Promised, k.Lasts)
	if c.cfg.Guarded {
		c.services.Held.Adopt()
	}
	n.silent = true
	defer func() { n.silent = false }()
	for _, in := range c.instances {
		in.drive(now, vrrp.Start{})
	}
	c.verdict = arbiter.Decide(c.at(now).evidence())
	if c.verdict.Do != arbiter.Hold {
		return
	}
	n.tell(Info, c.cfg.Name, wording.Adopted, wording.Verbatim(c.verdict.Why))
	c.armed, c.extend = c.verdict.Until, now.Add(extendEvery)
	n.emit(ArmGate{Claim: c.cfg.Name, Until: c.armed})
	c.addAddresses(now, c.armed)
	for _, in := range c.instances {
		in.drive(now, vrrp.Grant{})
	}
	if c.cfg.Guarded {
		c.services.order(c.services.Held.Resume(), false)
	}
}
