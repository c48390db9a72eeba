package damping

import (
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter/readiness"
)

// This file decides when a backup may rescue a claim, which means asking a failing holder for it without the long waits of a failback.
// For example, n1 is waiting out a ten-minute penalty when a weighted script fails on the holder n2. n2 only lowers its priority, and
// does not hand over by itself. Without a rescue, clients would stay on the broken node for the rest of the ten minutes.
//
// A failback is the ordinary return of a claim to the node with the higher priority. A node is "lowered" while a failing tracker reduces
// its priority, and a Bid is what a backup knows about itself and the holder when it considers asking.

// holderFailure tracks those failures of the holder for which it does not hand over by itself.
type holderFailure struct {
	holder string
	best   uint8     // the highest priority that the holder has reported
	since  time.Time // since when the holder has needed a rescue; zero if it does not
}

// WatchHolder records the state of the other node that holds the claim. holder.Name is empty if no other node holds it.
func (r *Record) WatchHolder(now time.Time, self, holder readiness.Node) {
	d := &r.holderFailure
	if holder.Name != d.holder {
		*d = holderFailure{holder: holder.Name}
	}
	d.best = max(d.best, holder.Priority)
	// Only a drop in priority counts. A holder whose priority has always been lowered may serve well: it may merely fail a check with a
	// positive weight that is meant to pass on one node only, such as "is this the primary?".
	fell := holder.Lowered() && holder.Priority < d.best
	// A holder that lacks an address or route hands over by itself only to a fully ready node. This node is not fully ready if its services
	// failed when it last held the claim (ServiceFailed). If it is otherwise healthy, it is still the better choice, so it has to ask.
	lacksPart := holder.Has(readiness.MissingPart) && self.Has(readiness.ServiceFailed) && !r.fitness.unhealthy
	needsRescue := fell || lacksPart || failsAlone(holder, self)
	switch {
	case !needsRescue:
		d.since = time.Time{}
	case d.since.IsZero():
		d.since = now
	}
}

// rescueAt returns the time from which this node may rescue the claim, or the zero time if it may not. A node that failed when it last
// held the claim leaves the rescue to a fully ready node, if there is one.
func (r *Record) rescueAt(b Bid) time.Time {
	rescuesToo := func(n readiness.Node) bool {
		return n.Takes() && n.Preempts && n.Priority > b.Holder.Priority && n.Level == readiness.Ready
	}
	leavesItToOthers := b.Self.FailedTrial() && slices.ContainsFunc(b.Ranking.Nodes, rescuesToo)
	if r.holderFailure.since.IsZero() || leavesItToOthers {
		return time.Time{}
	}
	// b.Delay is how long VRRP waits before it preempts, including preempt_delay. This node may have outranked the holder for much longer
	// than that, so the delay is counted again from the holder's failure. Otherwise a single failed run of a script would move the claim.
	due := r.holderFailure.since.Add(b.Delay)
	// A node that has itself failed with this claim normally waits until nextRescue. It skips that wait if the services have run properly
	// on a holder since (owedTry), and a service check now fails on the holder: that is a new outage, and this node may have been repaired.
	// A holder that has merely lost some priority still serves, and a rescue by a broken node would cause an outage at each such dip.
	if r.failures.owedTry && b.Holder.Has(readiness.CheckFails) {
		return due
	}
	return latest(due, r.failures.nextRescue)
}

// failsAlone reports whether a weighted check fails on the holder, and none on the other node.
func failsAlone(holder, other readiness.Node) bool {
	return holder.Has(readiness.CheckFails) && !other.Has(readiness.CheckFails)
}
