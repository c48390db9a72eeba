package damping

import (
	"slices"
	"time"

	"github.com/solovip/solovip/internal/core/readiness"
)

// distress follows the holder, for the failures at which it does not hand over unasked.
type distress struct {
	holder string
	best   uint8     // the highest priority that it has reported
	since  time.Time // since when it has needed a rescue; zero: it does not
}

// WatchHolder takes the other node that holds the claim. Its Name is empty if there is none.
func (r *Record) WatchHolder(now time.Time, self, holder readiness.Node) {
	d := &r.distress
	if holder.Name != d.holder {
		*d = distress{holder: holder.Name}
	}
	d.best = max(d.best, holder.Priority)
	// A holder that has always been lowered may serve well, as one that lacks the weight of a leader.
	fell := holder.Lowered() && holder.Priority < d.best
	// It hands over only while some node is ready.
	lacksPart := holder.Has(readiness.MissingPart) && self.Has(readiness.ServiceFailed) && !r.fitness.ailing
	needsRescue := fell || lacksPart || failsAlone(holder, self)
	switch {
	case !needsRescue:
		d.since = time.Time{}
	case d.since.IsZero():
		d.since = now
	}
}

// rescueAt returns from when on this node may relieve that holder, whatever its failback waits for; zero: never.
func (r *Record) rescueAt(b Bid) time.Time {
	rescuesToo := func(n readiness.Node) bool {
		return n.Takes() && n.Preempts && n.Priority > b.Holder.Priority && n.Level == readiness.Ready
	}
	leavesItToOthers := b.Self.FailedTrial() && slices.ContainsFunc(b.Ranking.Nodes, rescuesToo)
	if r.distress.since.IsZero() || leavesItToOthers {
		return time.Time{}
	}
	// VRRP's own timer has run out long ago. Without its wait, one failed run of a script would move the claim.
	due := r.distress.since.Add(b.Delay)
	// A holder that has only lost some priority still serves. A node with a sick service would cause an outage at each such dip.
	if r.failures.owedTry && b.Holder.Has(readiness.CheckFails) {
		return due
	}
	return latest(due, r.failures.nextRescue)
}

// failsAlone reports whether a weighted check fails on the holder, and none on the other node.
func failsAlone(holder, other readiness.Node) bool {
	return holder.Has(readiness.CheckFails) && !other.Has(readiness.CheckFails)
}
