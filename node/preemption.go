package node

import (
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/arbiter/readiness"
	"github.com/solovip/solovip/node/damping"
	"github.com/solovip/solovip/vrrp"
)

// This file decides when a backup with a higher priority asks the holder for a claim. The backup has to ask, because only it knows its own
// nopreempt and preempt_delay.
//
// While adverts arrive, the VRRP state machine says when to ask. If a firewall drops them, the holder's reports in the mesh still carry
// its priority, so the same wait is run here on those reports. Package damping may delay the request further.
//
// A failback is the claim's return to the node with the higher priority. A tracker is a script or another check that changes the priority.
// s.early(t) reports whether t is still in the future, and if so has the claim evaluated again at t.

// preemption tracks for how long the holder has reported a lower priority than this node's.
type preemption struct {
	holder string    // empty if no other node reports that it holds the claim
	since  time.Time // since when the holder's priority has been lower; zero if it is not
}

// watch updates the state from the peers' reports. The wait starts again when the holder changes or its priority recovers.
func (p *preemption) watch(now time.Time, c *claim, peers []arbiter.Peer) {
	i := slices.IndexFunc(peers, func(peer arbiter.Peer) bool { return peer.Holds == arbiter.Yes })
	// Idle means that nothing of the claim is on this host, and agreed that all its VRRP instances are in that state.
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
	// As in keepalived, an instance with `state MASTER` (InitialMaster) and the owner of the addresses preempt even with nopreempt.
	return v.Preempt || v.InitialMaster || v.Priority == vrrp.PriorityOwner
}

func (c *claim) mayPreempt() bool { return slices.ContainsFunc(c.instances, (*instance).mayPreempt) }

// outranksByReports reports whether this node should ask for the claim because the holder has reported a lower priority for long enough.
// It waits for the first results of its own trackers, which might lower its priority and send the claim straight back. It also waits while
// the holder is still starting the services that come before its VIP (unprepared), because that holder sends no adverts yet.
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
		return in.machine.MasterDownInterval() // with `state MASTER`, package vrrp ignores preempt_delay too
	}
	return in.cfg.VRRP.PreemptDelay + in.machine.MasterDownInterval()
}

// hearsAdverts reports whether the holder's adverts arrive on time. The limit is half of the master-down interval, so a gap shows well
// before VRRP would declare the master dead.
func (s claimView) hearsAdverts(in *instance) bool {
	return s.early(in.machine.MasterHeard().Add(in.machine.MasterDownInterval() / 2))
}

// awaitsResult reports whether a tracker without a result may yet lower the instance's priority.
func (s claimView) awaitsResult(in *instance) bool {
	_, awaited := s.n.tracked.AwaitedForPreemption(in.trackers)
	return awaited
}

// preemptAfter returns the shortest time for which VRRP leaves the claim to a master of lower priority, among the claim's instances that
// may preempt, or 0 if none may.
func (c *claim) preemptAfter() (shortest time.Duration) {
	for _, in := range c.instances {
		isFirst := shortest == 0 || in.preemptAfter() < shortest
		if in.mayPreempt() && isFirst {
			shortest = in.preemptAfter()
		}
	}
	return shortest
}

// failbackWait returns why this node does not yet ask a holder of lower priority for the claim, or the zero Wait if it may ask. A failback
// cuts the clients' connections, so package damping wants evidence that this node would serve them. This function gathers that evidence.
func (s claimView) failbackWait() damping.Wait {
	if !s.n.cfg.Mode.Consults() && !s.damping.HandedOver() { // plain VRRP has no ranking, so only an operator's handover delays it
		return damping.Wait{}
	}
	ranking := s.ranking()
	holder := s.preemption.holder
	// LinkShown says that this node's network ports are known to work: unverifiedLink returns an interface for which nothing shows that,
	// and the VIP must not move to a dead port. SteadyAt matters if services that run on every node have failed here. It is when they will
	// have run for long enough since then to be trusted again.
	return s.damping.Preempt(s.now, damping.Bid{
		Ranking:   ranking,
		Self:      ranking.Of(s.n.cfg.Name),
		Holder:    ranking.Of(holder),
		Delay:     s.preemptAfter(),
		LinkShown: holder == "" || s.unverifiedLink(holder) == "",
		Lossy:     s.n.portLoss.Doubted,
		Testable:  s.testable(ranking.Of(holder)),
		SteadyAt:  s.alwaysSteadyAt(),
	})
}

// testable reports whether it is safe to give this node a second chance without asking an operator. Suppose that nginx failed on n1, the
// preferred node, and the claim moved to n2. nginx runs only on the holder, so only a failback can show whether n1 has been repaired.
// Package damping risks one after an hour, but only if a new failure would soon send the claim back to n2.
func (s claimView) testable(holder readiness.Node) bool {
	// The claim has guarded services, which are those that solovip starts and stops.
	if s.hasGuards() {
		// usualLimit is the time after which an unhealthy start is abandoned and the claim moves on. It is 0 if there is no such limit, as
		// for a database. If no service runs only on the holder (Guarded), a failback would test nothing, because the services already run
		// here.
		return s.cfg.Guarded && s.usualLimit() > 0
	}
	// Without such services, the failure was a VIP that did not answer its health check while this node held it. Trial().VIPs has this
	// node's results from that time, and holder.VIPs has the holder's. If each of those VIPs answers on the holder, the claim has a working
	// node to return to.
	silentHere := s.damping.Trial().VIPs.NotPassing()
	unprovenThere := func(vip string) bool { return holder.VIPs.Of(vip) != readiness.Passes }
	return len(silentHere) > 0 && !slices.ContainsFunc(silentHere, unprovenThere)
}
