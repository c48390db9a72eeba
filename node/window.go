package node

import (
	"cmp"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/node/pacing"
	"github.com/solovip/solovip/node/permission"
	"github.com/solovip/solovip/vrrp"
)

// This file connects the claims with the window of package pacing. The window limits how many claims move at once, so that a node with
// hundreds of claims still has time to renew those it holds. A claim asks for a slot before a take, a failback or a release for standby
// mode. While it is queued, Step skips it.
//
// A take gets a claim that has no holder, and a failback gets it from a working holder of lower priority. keeper.Needed is true in the
// modes in which a node needs permission to hold a claim.

// enterWindow asks for a slot, and reports whether the claim may begin the move now.
func (c *claim) enterWindow(now time.Time, m pacing.Move) bool {
	return c.n.agenda.window.Enter(now, c.cfg.Name, &c.slot, m)
}

func (c *claim) leaveWindow(now time.Time) { c.n.agenda.window.Leave(now, &c.slot) }

// renewPeriod returns how often this node has to renew what it holds: its permissions, or in a mode without them the lifetimes of its
// addresses.
func (n *Node) renewPeriod() time.Duration { return cmp.Or(n.cfg.Timing.Renew, extendEvery) }

// paceTake reports whether this node may ask for permission to take the claim now. Some takes need no slot.
func (c *claim) paceTake(now time.Time, wish permission.Wish) bool {
	// Another node is still stopping the claim's services (Stopping), and has not released the claim to this one yet (Offered). The take
	// would occupy a slot for all that time, and that node's releases set the pace anyway.
	awaitsStop := wish.Stopping && !wish.Offered
	// The bucket is an object store that a pair of nodes can use as its third voter. One write to it gets permission for all claims that
	// ask, so letting them ask in batches would only add slow writes.
	sharesWrite := c.n.keeper.Bucket != nil
	// A reload may move a VRRP instance, with its VIPs, from a claim that this node holds into this one (inherits). The VIPs stay up only
	// if this claim is taken promptly, so it skips the queue too.
	if awaitsStop || sharesWrite || inherits(c) {
		c.leaveWindow(now)
		return true
	}
	return c.enterWindow(now, pacing.Take)
}

// paceStandby queues a held claim for its release in standby mode. A release for any other reason is never delayed.
func (c *claim) paceStandby(now time.Time) {
	if c.n.kept.Standby && c.is(Held) && c.n.keeper.Needed() {
		c.enterWindow(now, pacing.Release)
	}
}

// waitsToRelease reports whether the claim is still held only because its release is queued.
func (c *claim) waitsToRelease() bool { return c.slot.Waits() && c.is(Held) }

// waitsToGet reports whether only the window keeps this node from asking for the claim.
func (c *claim) waitsToGet() bool { return c.slot.Waits() && c.is(Idle) }

// stillWaits reports whether a claim that is queued for a slot can ignore an action of its VRRP machine, because the action changes nothing
// for it. Otherwise hundreds of queued claims would each be evaluated once per advert interval.
func (in *instance) stillWaits(a vrrp.Action) bool {
	want, wants := a.(vrrp.Want)
	_, overdue := a.(vrrp.Overdue)
	// A backup repeats Want for as long as it wishes to be the master. Alive says that it would replace a master that it still hears, and
	// in.preempts is what the previous Want said.
	repeats := wants && want.Alive == in.preempts
	// Overdue says that an advert is missing. In a mode with permissions, neither action can make the claim more urgent: missing adverts do
	// not let this node take it before the holder's permission has expired.
	late := (wants || overdue) && in.claim.n.keeper.Needed()
	return in.claim.waitsToGet() && (repeats || late)
}

// paceRefusal frees the claim's slot after the arbiter, which decides whether this node may take the claim, has said no.
func (c *claim) paceRefusal(now time.Time) {
	c.slot.EndBy(pacing.Take, now)
	// Suppose that this node wants a failback, and the arbiter knows of a holder (verdict.Peer), but no recent report of that holder has
	// arrived (preemption.holder is empty). The holder's next report will probably let the failback go on, so the claim keeps its slot or
	// its position in the queue.
	if c.want == arbiter.WantPreempt && c.verdict.Peer != "" && c.preemption.holder == "" {
		c.enterWindow(now, pacing.Failback)
		return
	}
	c.forgoFailback(now)
}

// forgoFailback frees the slot of a failback that this node is not pursuing now. If a request was sent recently, the slot is kept for as
// long as the holder may still answer it by handing over.
func (c *claim) forgoFailback(now time.Time) {
	c.slot.EndBy(pacing.Failback, later(now, c.request.at.Add(offerFor)))
}

// admit gives free slots to queued claims, and schedules those claims for evaluation.
func (a *agenda) admit(now time.Time, n *Node) {
	for _, name := range a.window.Advance(now, n.renewPeriod()) {
		if c := n.claims[name]; c != nil {
			c.turn.rest.is = false // a resting claim would be skipped
			a.note(c)
		}
	}
}
