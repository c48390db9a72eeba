package damping

import (
	"time"

	"github.com/solovip/solovip/arbiter/readiness"
)

// forgetAfter is how long a node has to go without trouble before its next failure counts as a first failure again.
const forgetAfter = 10 * time.Minute

// Record is one node's memory of the recent moves and failures of one claim. The node feeds it through the Watch methods and [Record.Fail],
// and asks it before each voluntary move. The zero Record is ready to use.
type Record struct {
	failures      failures
	trial         Trial
	fitness       fitness
	overload      overload
	handover      handover
	holderFailure holderFailure
	outage        outage
}

// Reason says why a claim should not move yet.
type Reason uint8

// The reasons.
const (
	None       Reason = iota // nothing speaks against the move
	Ordered                  // an operator has chosen the holder with `solovip handover`
	Worse                    // this node has a problem of its own, and would serve no better than the holder
	NoLink                   // nothing shows that clients reach this node
	Recovering               // this node has not been healthy for long enough
	Unproven                 // this node's guarded services or VIPs failed when it last held the claim
	TakeFailed               // this node's last attempt to take the claim failed
	Grace                    // the holder's problem is recent, and may be over in a moment
	Overloaded               // a health check fails on whichever node holds the claim, which suggests overload
	Lossy                    // this node's network port seems to lose packets
)

// Wait says why a claim has to stay on its holder, and until when. The zero Wait means that the claim may move now.
type Wait struct {
	Reason Reason
	Until  time.Time // zero if the wait does not end by itself
}

// waitUntil returns a Wait that ends at end, or the zero Wait if that time has already come.
func waitUntil(now, end time.Time, why Reason) Wait {
	if now.Before(end) {
		return Wait{Reason: why, Until: end}
	}
	return Wait{}
}

// Bid is the input of [Record.Preempt]: what a backup knows when its priority is higher than the holder's.
type Bid struct {
	Ranking      readiness.Ranking
	Self, Holder readiness.Node
	Delay        time.Duration // VRRP's wait, with preempt_delay
	LinkShown    bool          // something shows that clients reach this node
	Lossy        bool          // this node's network port seems to lose packets
	// Testable says that a failed failback would be noticed and undone quickly, so that it is cheap to try. See [Record.UsualLimit].
	Testable bool
	// SteadyAt is when this node's `run_on always` services will have run long enough since their last failure to be trusted again. It
	// is zero if they have not failed.
	SteadyAt time.Time
}

// Preempt decides whether this node may ask a holder of lower priority for the claim. It returns the zero Wait if it may.
//
// There are two kinds of move. A failback takes the claim from a holder that works, and can afford to wait. A rescue takes it from a holder
// that is failing. If a rescue is allowed, the wait ends as soon as either kind of move is due, so that the long waits of a failback do not
// prolong an outage.
func (r *Record) Preempt(now time.Time, b Bid) Wait {
	switch {
	// An operator has moved the claim away from this node, and a failback would undo that.
	case r.handover.active:
		return Wait{Reason: Ordered}
	// This node is broken, or so much less healthy than the holder that it would hand the claim straight back.
	case !b.Ranking.MayPreempt(b.Self, b.Holder):
		return Wait{Reason: Worse}
	}
	wait := r.failback(now, b)
	// rescue is the time from which this node may relieve a failing holder. It is zero if the holder works, or if a healthier node will do
	// the rescue.
	rescue := r.rescueAt(b)
	if wait.Reason == None || rescue.IsZero() {
		return wait
	}
	if wait.Until.IsZero() || rescue.Before(wait.Until) {
		return waitUntil(now, rescue, wait.Reason)
	}
	return wait
}

// failback returns the wait for a move away from a holder that works. Such a move cuts the clients' connections and gains them nothing, so
// this node first has to show that it is healthy. The cases go from the most serious doubt about this node to the least.
func (r *Record) failback(now time.Time, b Bid) Wait {
	unproven := b.Self.FailedTrial() // this node's services or VIPs failed when it last held the claim
	holderFails := b.Holder.Lowered() || b.Holder.Level == readiness.Broken
	switch {
	case now.Before(b.SteadyAt):
		return Wait{Reason: Recovering, Until: latest(b.SteadyAt, r.fitness.provenAt(b.Delay))}
	// Only holding the claim can show that an unproven node is repaired, so such a node gets one automatic failback as a trial. There is no
	// trial if that one has been used (Spent), or if another failure would not be noticed and undone quickly.
	case unproven && (r.trial.Spent || !b.Testable):
		return Wait{Reason: Unproven}
	// The trial is still available, but is not due yet.
	case unproven && now.Before(r.trial.Due):
		return Wait{Reason: Unproven, Until: r.trial.Due}
	case now.Before(r.failures.nextFailback):
		return Wait{Reason: TakeFailed, Until: r.failures.nextFailback}
	// A failing tracker has lowered the holder's VRRP priority. As in keepalived, the claim then moves at once. The exception is a node
	// that has recently handed the claim over because of a problem of its own (gaveWay), which has to pass the remaining cases.
	case b.Holder.Lowered() && !r.fitness.gaveWay:
		return Wait{}
	// This node would not serve properly now, or one of its health checks has just begun to fail.
	case r.fitness.unhealthy, b.Self.Has(readiness.HealthDoubted):
		return Wait{Reason: Worse}
	case !b.LinkShown && !holderFails: // the VIP could move to a dead port, which is worth the risk only if the holder fails
		return Wait{Reason: NoLink}
	// Clients would get a slower service than they have. But that is better than a holder that fails in any way.
	case b.Lossy && b.Holder.IsSound():
		return Wait{Reason: Lossy}
	// Recent moves have not helped, because a health check has failed on each node as soon as the clients arrived there.
	case r.Overload(now).Reason != None:
		return r.Overload(now)
	}
	// provenAt is when this node will have been healthy for b.Delay, plus a penalty if it has repeatedly had to hand the claim over.
	return waitUntil(now, r.fitness.provenAt(b.Delay), Recovering)
}

// unfitGrace is how long a holder may be unfit before it hands over, so that a link which is down for a moment does not move the claim.
// "Unfit" means that it has a problem, such as a dead link or a failing health check, for which it should give way to a better node.
const unfitGrace = 5 * time.Second

// Holding is the input of [Record.Relieve]: what a holder knows when [Record.Unfit] is true.
type Holding struct {
	Since time.Time // when this node got the claim
	// LinkDue is when the holder's link will have been dead for as long as a backup waits for adverts. It is zero if the link works.
	LinkDue time.Time
	// Shared says that the health checks which fail on the holder also fail on the node that would take over.
	Shared bool
	// Served is when its service last showed that it serves clients, although a health check fails.
	Served time.Time
}

// Relieve decides whether an unfit holder should hand the claim to a better node now. It returns the zero Wait if it should.
func (r *Record) Relieve(now time.Time, h Holding) Wait {
	// If the service seems to be overloaded but still serves some clients, a move would cut them off, and stays says how long to put the
	// move off. Otherwise stays is the zero Wait.
	stays := r.protectClients(now, h.Served)
	switch {
	case r.fitness.healthFails && !h.Shared && stays.Reason == None:
		return Wait{} // the check has already failed health_fall times, so no further grace period is needed
	case !h.LinkDue.IsZero():
		return waitUntil(now, h.LinkDue, Grace)
	// unfitSince is set for a problem other than a health check, such as a missing route.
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
