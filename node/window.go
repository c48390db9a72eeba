package node

import (
	"cmp"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/core/pacing"
	"github.com/solovip/solovip/permission"
	"github.com/solovip/solovip/vrrp"
)

// Takes and voluntary moves go through the window of package pacing. A claim that waits for a place rests.

// enterWindow reports whether the claim may begin a move now.
func (c *claim) enterWindow(now time.Time, m pacing.Move) bool {
	return c.n.agenda.window.Enter(now, c.cfg.Name, &c.place, m)
}

func (c *claim) leaveWindow(now time.Time) { c.n.agenda.window.Leave(now, &c.place) }

// renewPeriod returns how often this node has to renew what it holds. Without permissions that is the lifetimes of its addresses.
func (n *Node) renewPeriod() time.Duration { return cmp.Or(n.cfg.Timing.Renew, extendEvery) }

// paceTake reports whether this node may ask for permission now.
func (c *claim) paceTake(now time.Time, wish permission.Wish) bool {
	awaitsStop := wish.Stopping && !wish.Offered // that takes as long as it takes, and the holder's releases set the pace
	sharesWrite := c.n.keeper.Bucket != nil      // one slow write to the bucket has all claims that ask
	if awaitsStop || sharesWrite || inherits(c) {
		c.leaveWindow(now)
		return true
	}
	return c.enterWindow(now, pacing.Take)
}

// paceStandby makes a held claim wait for its turn to be released. Any other reason for a release does not wait.
func (c *claim) paceStandby(now time.Time) {
	if c.n.kept.Standby && c.is(Held) && c.n.keeper.Needed() {
		c.enterWindow(now, pacing.Release)
	}
}

func (c *claim) waitsToRelease() bool { return c.place.Waits() && c.is(Held) }

// waitsToGet reports whether only the window keeps this node from asking for the claim.
func (c *claim) waitsToGet() bool { return c.place.Waits() && c.is(Idle) }

// stillWaits reports whether what VRRP says is no news for a claim that waits for a place. Late adverts are none where the end of a
// permission shows a lost holder.
func (in *instance) stillWaits(a vrrp.Action) bool {
	want, wants := a.(vrrp.Want)
	_, overdue := a.(vrrp.Overdue)
	repeats := wants && want.Alive == in.preempts
	late := (wants || overdue) && in.claim.n.keeper.Needed()
	return in.claim.waitsToGet() && (repeats || late)
}

// paceRefusal ends the place of a take. A failback that only lacks a fresh report of the holder stays in the line.
func (c *claim) paceRefusal(now time.Time) {
	c.place.EndBy(pacing.Take, now)
	if c.want == arbiter.WantPreempt && c.verdict.Peer != "" && c.preemption.holder == "" {
		c.enterWindow(now, pacing.Failback)
		return
	}
	c.forgoFailback(now)
}

// forgoFailback ends the place of a failback that this node does not ask for now, unless a request may still bring the claim.
func (c *claim) forgoFailback(now time.Time) {
	c.place.EndBy(pacing.Failback, later(now, c.request.at.Add(offerFor)))
}

// admit notes the claims that get their places now.
func (a *agenda) admit(now time.Time, n *Node) {
	for _, name := range a.window.Advance(now, n.renewPeriod()) {
		if c := n.claims[name]; c != nil {
			c.turn.rest.is = false
			a.note(c)
		}
	}
}
