package node

import (
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/core/damping"
	"github.com/solovip/solovip/internal/core/readiness"
	"github.com/solovip/solovip/vrrp"
)

// A higher priority moves a claim only when the taker asks, because only the taker knows its nopreempt and preempt_delay. While adverts
// arrive, VRRP says when. The holder's reports have its priority too, so the same wait also runs without adverts.

// preemption follows the priority that the holder reports.
type preemption struct {
	holder string    // empty: no other node says that it holds
	since  time.Time // since when its priority is below this node's; zero: it is not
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
		*p = preemption{holder: holder.Name}
	}
	if holder.Priority < c.priority() && p.since.IsZero() {
		p.since = now
	}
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
		// While adverts arrive, VRRP says when.
		return in.mayPreempt() && !s.hearsAdverts(in) && !s.early(since.Add(in.preemptAfter()))
	})
}

// preemptAfter returns how long VRRP leaves the claim to a master of lower priority.
func (in *instance) preemptAfter() time.Duration {
	if in.cfg.VRRP.InitialMaster {
		return in.machine.MasterDownInterval() // as in package vrrp
	}
	return in.cfg.VRRP.PreemptDelay + in.machine.MasterDownInterval()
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

// preemptAfter returns that time for the first instance that would preempt.
func (c *claim) preemptAfter() (shortest time.Duration) {
	for _, in := range c.instances {
		isFirst := shortest == 0 || in.preemptAfter() < shortest
		if in.mayPreempt() && isFirst {
			shortest = in.preemptAfter()
		}
	}
	return shortest
}

// restraint says why this node does not ask a holder of lower priority for the claim.
func (s claimView) restraint() damping.Wait {
	if !s.n.cfg.Mode.Consults() && !s.damping.HandedOver() {
		return damping.Wait{}
	}
	ranking := s.ranking()
	holder := s.preemption.holder
	return s.damping.Preempt(s.now, damping.Bid{
		Ranking:   ranking,
		Self:      ranking.Of(s.n.cfg.Name),
		Holder:    ranking.Of(holder),
		Delay:     s.preemptAfter(),
		LinkShown: holder == "" || s.unshownLink(holder) == "",
		Testable:  s.testable(ranking.Of(holder)),
		SteadyAt:  s.alwaysSteadyAt(),
	})
}

// testable reports whether the claim would soon return to the holder if a failback failed.
func (s claimView) testable(holder readiness.Node) bool {
	if s.hasGuards() {
		return s.cfg.Guarded && s.usualLimit() > 0
	}
	silentHere := s.damping.Trial().VIPs.NotPassing()
	unprovenThere := func(vip string) bool { return holder.VIPs.Of(vip) != readiness.Passes }
	return len(silentHere) > 0 && !slices.ContainsFunc(silentHere, unprovenThere)
}
