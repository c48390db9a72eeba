package damping

import (
	"time"

	"github.com/solovip/solovip/internal/core/readiness"
)

// forgetAfter is the calm after which a failure counts as a first one.
const forgetAfter = 10 * time.Minute

// Record is what recent moves of one claim have shown to one node. The zero Record knows of none.
type Record struct {
	failures failures
	trial    Trial
	fitness  fitness
	overload overload
	handover handover
}

// Reason is why a claim does not move.
type Reason uint8

// The reasons.
const (
	None       Reason = iota // nothing speaks against the move
	Ordered                  // an operator has chosen the holder
	Worse                    // this node has a finding, and would serve no better
	NoLink                   // nothing shows that clients reach this node
	Recovering               // this node has not been healthy for long enough
	Unproven                 // its guarded services failed when it last had the claim
	TakeFailed               // it has failed to take the claim
	Grace                    // the holder's trouble may be over in a moment
	Overloaded               // the failure of a health check follows the claim
)

// Wait is why a claim stays where it is. The zero Wait lets it move.
type Wait struct {
	Reason Reason
	Until  time.Time // zero: time alone does not end it
}

// waitUntil returns a wait, unless its end has come.
func waitUntil(now, end time.Time, why Reason) Wait {
	if now.Before(end) {
		return Wait{Reason: why, Until: end}
	}
	return Wait{}
}

// Bid is what a node knows that has a higher priority than the holder.
type Bid struct {
	Ranking      readiness.Ranking
	Self, Holder readiness.Node
	Delay        time.Duration // VRRP's wait, with preempt_delay
	LinkShown    bool          // something shows that clients reach this node
	// Testable says that a failback is a cheap test of the guarded services: see StartLimit.
	Testable bool
}

// Preempt says why this node does not ask the holder for the claim.
func (r *Record) Preempt(now time.Time, b Bid) Wait {
	unproven := b.Self.Has(readiness.ServiceFailed)
	switch {
	case r.handover.stands:
		return Wait{Reason: Ordered}
	case !b.Ranking.MayPreempt(b.Self, b.Holder):
		return Wait{Reason: Worse}
	case failsAlone(b.Holder, b.Self):
		// A rescue. Only a failed take delays it, or the holder would let go in vain all the time.
		return waitUntil(now, r.failures.lastTake.Add(AfterTake), TakeFailed)
	case unproven && (r.trial.Spent || !b.Testable):
		return Wait{Reason: Unproven}
	case unproven && now.Before(r.trial.Due):
		return Wait{Reason: Unproven, Until: r.trial.Due}
	case now.Before(r.failures.nextBid):
		return Wait{Reason: TakeFailed, Until: r.failures.nextBid}
	case b.Holder.Has(readiness.CheckFails), loweredAlone(b.Holder, b.Self):
		return Wait{} // weights move a claim as in keepalived
	}
	return r.failback(now, b)
}

// failback is Preempt for a move that only the configured priorities want. Clients can only lose by it.
func (r *Record) failback(now time.Time, b Bid) Wait {
	holderFails := b.Holder.Lowered() || b.Holder.Level == readiness.Broken
	switch {
	case r.fitness.ailing, b.Self.Has(readiness.HealthDoubted):
		return Wait{Reason: Worse}
	case !b.LinkShown && !holderFails:
		return Wait{Reason: NoLink}
	case r.Overload(now).Reason != None:
		return r.Overload(now)
	}
	return waitUntil(now, r.fitness.provenAt(b.Delay), Recovering)
}

// failsAlone reports whether a weighted check fails on the holder, and none on the other node. Such a holder waits to be asked.
func failsAlone(holder, other readiness.Node) bool {
	return holder.Has(readiness.CheckFails) && !other.Has(readiness.CheckFails)
}

func loweredAlone(holder, other readiness.Node) bool { return holder.Lowered() && !other.Lowered() }

// unfitGrace is how long a holder may be unfit before it hands over. A link that is down for a moment moves nothing.
const unfitGrace = 5 * time.Second

// Holding is what a holder knows that is Unfit.
type Holding struct {
	Since time.Time
	// LinkDue is when its dead link has lasted as long as a backup waits for adverts; zero: its link is not dead.
	LinkDue time.Time
	Refuses bool // its service refuses the connections of a health check, so it is dead and not busy
}

// Relieve says why a holder that is Unfit does not hand the claim to a better node.
func (r *Record) Relieve(now time.Time, h Holding) Wait {
	stays := r.Overload(now)
	mayBeBusy := stays.Reason != None && !h.Refuses
	switch {
	case r.fitness.healthFails && !mayBeBusy:
		return Wait{} // health_fall was its grace
	case !h.LinkDue.IsZero():
		return waitUntil(now, h.LinkDue, Grace)
	case !r.fitness.unfitSince.IsZero():
		return waitUntil(now, latest(r.fitness.unfitSince, h.Since).Add(unfitGrace), Grace)
	}
	return stays
}

func latest(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
