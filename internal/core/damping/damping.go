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
	distress distress
	outage   outage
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
	Unproven                 // its guarded services or its VIPs failed when it last had the claim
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
	// Testable says that a failback is a cheap test of the guarded services: see UsualLimit.
	Testable bool
	// SteadyAt is when the services that run on every node will have run for long enough since their failure; zero: they had none.
	SteadyAt time.Time
}

// Preempt says why this node does not ask the holder for the claim.
func (r *Record) Preempt(now time.Time, b Bid) Wait {
	switch {
	case r.handover.stands:
		return Wait{Reason: Ordered}
	case !b.Ranking.MayPreempt(b.Self, b.Holder):
		return Wait{Reason: Worse}
	}
	wait := r.failback(now, b)
	rescue := r.rescueAt(b)
	if wait.Reason == None || rescue.IsZero() {
		return wait
	}
	if wait.Until.IsZero() || rescue.Before(wait.Until) {
		return waitUntil(now, rescue, wait.Reason)
	}
	return wait
}

// failback is Preempt for a holder that serves. Clients can only lose by that move, so it needs proof.
func (r *Record) failback(now time.Time, b Bid) Wait {
	unproven := b.Self.FailedTrial()
	holderFails := b.Holder.Lowered() || b.Holder.Level == readiness.Broken
	switch {
	case now.Before(b.SteadyAt):
		return Wait{Reason: Recovering, Until: latest(b.SteadyAt, r.fitness.provenAt(b.Delay))}
	case unproven && (r.trial.Spent || !b.Testable):
		return Wait{Reason: Unproven}
	case unproven && now.Before(r.trial.Due):
		return Wait{Reason: Unproven, Until: r.trial.Due}
	case now.Before(r.failures.nextBid):
		return Wait{Reason: TakeFailed, Until: r.failures.nextBid}
	case b.Holder.Lowered() && !r.fitness.gaveWay:
		return Wait{} // weights move a claim as in keepalived
	case r.fitness.ailing, b.Self.Has(readiness.HealthDoubted):
		return Wait{Reason: Worse}
	case !b.LinkShown && !holderFails:
		return Wait{Reason: NoLink}
	case r.Overload(now).Reason != None:
		return r.Overload(now)
	}
	return waitUntil(now, r.fitness.provenAt(b.Delay), Recovering)
}

// unfitGrace is how long a holder may be unfit before it hands over. A link that is down for a moment moves nothing.
const unfitGrace = 5 * time.Second

// Holding is what a holder knows that is Unfit.
type Holding struct {
	Since time.Time
	// LinkDue is when its dead link has lasted as long as a backup waits for adverts; zero: its link is not dead.
	LinkDue time.Time
	// Shared says that its failed health checks are down on the better node, too.
	Shared bool
	// Served is when its service last showed that it serves clients, although a health check fails.
	Served time.Time
}

// Relieve says why a holder that is Unfit does not hand the claim to a better node.
func (r *Record) Relieve(now time.Time, h Holding) Wait {
	stays := r.protectClients(now, h.Served)
	switch {
	case r.fitness.healthFails && !h.Shared && stays.Reason == None:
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

func earliest(a, b time.Time) time.Time {
	if a.Before(b) {
		return a
	}
	return b
}
