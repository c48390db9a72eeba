package node

import (
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/core/readiness"
	"github.com/solovip/solovip/vrrp"
)

// A higher priority moves a claim only when the taker asks, because only the taker knows its nopreempt and preempt_delay. While adverts
// arrive, VRRP says when. The holder's reports have its priority too, so the same wait also runs without adverts.

// preemption follows the priority that the holder reports.
type preemption struct {
	holder   string    // empty: no other node says that it holds
	priority uint8     // as it has last reported
	since    time.Time // since when that is below this node's; zero: it is not
	fell     bool      // the holder's priority fell at that time. Otherwise this node's rose, and the move is a failback
}

// watch notes what the holder reports.
func (p *preemption) watch(now time.Time, c *claim, peers []arbiter.Peer) {
	i := slices.IndexFunc(peers, func(peer arbiter.Peer) bool { return peer.Holds == arbiter.Yes })
	isBackup := c.is(Idle) && c.agreed(vrrp.StateBackup)
	if i < 0 || !isBackup {
		*p = preemption{}
		return
	}
	holder := peers[i]
	if holder.Name != p.holder || holder.Priority >= c.priority() {
		*p = preemption{holder: holder.Name, priority: holder.Priority}
	}
	if holder.Priority < c.priority() && p.since.IsZero() {
		p.since = now
		p.fell = holder.Priority < p.priority
		c.n.agenda.passesBy = later(c.n.agenda.passesBy, now.Add(c.patience()))
	}
	p.priority = holder.Priority
}

// mayPreempt reports whether the instance's settings let it take over from a live master.
func (in *instance) mayPreempt() bool {
	v := in.cfg.VRRP
	return v.Preempt || v.InitialMaster || v.Priority == vrrp.PriorityOwner
}

func (c *claim) mayPreempt() bool { return slices.ContainsFunc(c.instances, (*instance).mayPreempt) }

// outranksByReports reports whether the holder's reports have had a lower priority for long enough.
func (s claimView) outranksByReports() bool {
	since := s.preemption.since
	if since.IsZero() || s.unprepared() || slices.ContainsFunc(s.instances, s.awaitsResult) {
		return false
	}
	return slices.ContainsFunc(s.instances, func(in *instance) bool {
		delay := in.cfg.VRRP.PreemptDelay
		if in.cfg.VRRP.InitialMaster {
			delay = 0 // as in package vrrp
		}
		switch {
		case !in.mayPreempt():
			return false
		case delay == 0 && s.failureIsConfirmed():
			return true
		case s.hearsAdverts(in): // VRRP says when
			return false
		}
		return !s.early(since.Add(delay + in.machine.MasterDownInterval()))
	})
}

// hearsAdverts reports whether the holder's adverts arrive on time.
func (s claimView) hearsAdverts(in *instance) bool {
	return s.early(in.machine.MasterHeard().Add(in.machine.MasterDownInterval() / 2))
}

// awaitsResult reports whether a tracker without a result may yet lower the instance's priority.
func (s claimView) awaitsResult(in *instance) bool {
	_, awaited := s.n.tracked.AwaitedForPreemption(in.trackers)
	return awaited
}

// failureIsConfirmed reports whether the wait of three adverts would only make an outage longer. That wait keeps one failed run from moving
// the claim. It also gives a fault that all nodes share the time to show here.
func (s claimView) failureIsConfirmed() bool {
	if !s.preemption.fell || !s.checksPassedSince(s.preemption.since) {
		return false
	}
	ranking := s.ranking()
	holder := ranking.Of(s.preemption.holder)
	return holder.Confirmed && ranking.Successor().Name == s.n.cfg.Name
}

// restraint is why a node of higher priority does not ask the holder for the claim.
type restraint uint8

const (
	unrestrained restraint = iota
	byOperator             // an operator has chosen the holder
	byBackoff              // its services have failed lately. It only offers itself, and the holder decides
	byFinding              // it would serve worse than the holder
	byLink                 // nothing shows that clients reach it
)

// lasts reports whether the node leaves the claim to its holder for good, and does not merely wait.
func (r restraint) lasts() bool { return r != unrestrained && r != byBackoff }

func (s claimView) restraint() restraint {
	switch {
	case s.given.ordered:
		return byOperator
	case s.backsOff():
		return byBackoff
	case s.preemption.holder == "":
		return unrestrained
	}
	ranking := s.ranking()
	self := ranking.Of(s.n.cfg.Name)
	holder := ranking.Of(s.preemption.holder)
	holderFails := holder.Lowered() || holder.Level == readiness.Broken
	switch {
	case !ranking.MayPreempt(self, holder):
		return byFinding
	case holderFails:
		return unrestrained
	case s.unfitness.gaveWay: // some findings show only on a holder, so the claim would go back and forth
		return byFinding
	case s.unshownLink(holder.Name) != "":
		return byLink
	}
	return unrestrained
}
