package node

import (
	"time"

	"github.com/solovip/solovip/arbiter"
)

// claimView is what this node knows about a claim at one instant. Its predicates change neither the claim nor the node.
type claimView struct {
	*claim
	now time.Time
	// wake collects the first instant at which an answer of this view changes by itself; nil: the caller sets no timer.
	wake *earliest
}

// sight is another name of claimView. New code does not use it.
type sight = claimView

// at returns what is known about the claim at an instant.
func (c *claim) at(now time.Time) claimView { return claimView{claim: c, now: now} }

// early reports whether the instant is still to come, and notes in wake for how long that answer holds. The two belong together: a
// comparison that forgot its timer would leave a claim waiting for good.
func (s claimView) early(at time.Time) bool {
	before := s.now.Before(at)
	if before && s.wake != nil {
		s.wake.add(at)
	}
	return before
}

// wakeAt makes the claim due at an instant that is still to come. One that has passed would make it due again and again.
func (c *claim) wakeAt(now, at time.Time) {
	if now.Before(at) {
		c.again(at)
	}
}

// hears reports whether a member's last report is fresh, and is no goodbye.
func (s claimView) hears(p *peer) bool { return p.heard(s.now, s.n.keeper.Fresh()) }

// unheardMembers returns the members of which that is not so.
func (s claimView) unheardMembers() []string { return s.n.peers.unheard(s.now, s.n.keeper.Fresh()) }

// peerThat returns a node that is heard, and whose report on the claim is so; empty: there is none.
func (s claimView) peerThat(so func(arbiter.ClaimReport) bool) string {
	for _, name := range s.n.peers.nodes {
		p := s.n.peers.by[name]
		said, knowsClaim := p.report.Claim(s.cfg.Name)
		if knowsClaim && so(said) && s.hears(p) {
			return name
		}
	}
	return ""
}

// isFenced reports whether this node has a fencing of the claim that is not cleared.
func (c *claim) isFenced() bool { return c.n.fencings.open[c.cfg.Name] != nil }

// hasGuards reports whether the claim has guarded services of either kind.
func (c *claim) hasGuards() bool { return c.cfg.Guarded || c.cfg.GuardedAlways }
