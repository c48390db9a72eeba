package damping

import (
	"time"

	"github.com/solovip/solovip/arbiter/readiness"
	"github.com/solovip/solovip/node/backoff"
)

// This file decides how long a node keeps away from a claim after it has failed to take it or to run its services. Without these waits,
// a broken node with the highest priority would take the claim, fail, release it, and take it again in a loop.
//
// A backup can ask the holder for it in two ways: a "failback" takes it from a holder that works, and a "rescue" takes it from one that is
// failing. The "trial" is this node's record of whether the services worked when it last held the claim.
//
// For example, nginx fails on n1, which gives the claim to n2. n1 stays out for 30 s as long as n2 serves. If nginx fails on n2 too, n1 may
// take over sooner, but first leaves n2 a "turn": some undisturbed time in which to get the service running. The nodes' failures belong to
// one "outage" until the service has run properly somewhere.

// Cause says which step of taking or serving a claim has failed.
type Cause uint8

// The causes.
const (
	Permission Cause = iota // the permission to hold did not come, or expired during the take; nothing is wrong with the host
	Take                    // the fencing token could not be stored, or an address could not be added
	EarlyGuard              // a service that has to start before the VIP is added has failed, which ends the holding
	Service                 // the guarded services have used up their restarts
)

// Failure describes one failure of this node to take or serve a claim.
type Failure struct {
	Cause Cause
	Why   string
	Next  readiness.Node // for the cause Service, the node that gets the claim next
}

// AfterTake is how long a node leaves the claim to others after it has failed to take it.
const AfterTake = 10 * time.Second

const (
	// maxFailbackDelay limits the wait for a failback after failed takes.
	maxFailbackDelay = 10 * time.Minute
	// afterService is how long a node whose services have failed leaves the claim to a node that serves.
	afterService = 30 * time.Second
	// promptTurn is how long the next node is left undisturbed if the services have failed only on this node.
	promptTurn = 2 * time.Second
	// These are the limits of that undisturbed time if the services have failed on the next node too.
	turnAtLeast = 30 * time.Second
	turnAtMost  = 5 * time.Minute
)

// failures holds the deadlines that follow this node's failures. Which one applies depends on the other nodes: the better they serve,
// the longer this node keeps away. See StaysOut.
type failures struct {
	last Failure

	// These four grow with repeated failures. They set the deadlines retry, nextFailback, turn and nextRescue, in that order.
	retries       int
	failbackDelay time.Duration
	turnLength    time.Duration
	rescueLength  time.Duration

	retry        time.Time // before this, the node does not take the claim at all
	turn         time.Time // before this, it does not take the claim from another holder, even a failing one
	stayOut      time.Time // before this, it does not take the claim while another node serves or would serve
	nextRescue   time.Time // before this, it does not ask a failing holder for the claim
	nextFailback time.Time // before this, it does not ask a working holder for the claim

	// owedTry says that another holder has served properly since this node's last failure. If a check then fails on that holder, this
	// node may try a rescue without waiting for nextRescue.
	owedTry bool
}

// Fail records a failure of this node, and starts the waits that follow from its cause. Repeated failures lengthen the waits.
func (r *Record) Fail(now time.Time, failure Failure) {
	f := &r.failures
	// If the configuration allows no restarts, the first crash leads straight here, while the services are still recorded as running. So
	// their stop is recorded first. Otherwise the next call of WatchServices could conclude that they had run long enough to end the
	// outage, and would erase the failure that is recorded below.
	if failure.Cause == Service {
		r.WatchServices(now, r.outage.holder, false)
	}
	// Earlier failures are forgotten after a long quiet time, but only if the services are not known to be broken here. Time alone does not
	// repair them, and a broken node would be back at its shortest wait. trial.Failed is the reason for their last failure, and stays set
	// until they have worked on this node again.
	proven := r.trial.Failed == ""
	longAgo := now.Sub(latest(f.nextFailback, f.retry)) > forgetAfter
	if proven && longAgo {
		*f = failures{}
	}
	f.last = failure
	f.owedTry = false
	switch failure.Cause {
	case Permission:
		f.delayFailback(now)
	case Take:
		f.delayFailback(now)
		f.delayRetry(now)
		f.stayOut = latest(f.stayOut, now.Add(AfterTake))
	case EarlyGuard:
		f.delayRetry(now)
	case Service:
		if !proven {
			f.delayRescue(now)
		}
		// The next node gets a long turn if the services seem to fail everywhere: either they have failed there in this outage, or they
		// failed when it last held the claim (ServiceFailed) and have now failed here twice in a row.
		bothKeepFailing := !proven && failure.Next.Has(readiness.ServiceFailed)
		f.delayTurn(now, bothKeepFailing || r.FailedInOutage(failure.Next))
		r.outage.giveUp(failure.Next.Name) // this node has had its try in this outage, and the next node is offered one
		f.stayOut = now.Add(afterService)
		r.trial.fail(now, failure.Why) // until the services work here again, this node gets at most one automatic failback
		r.GaveWay()                    // if this keeps happening, the node has to stay healthy for longer before a failback
	}
}

// delayFailback keeps a preferred node that cannot take the claim from interrupting the service again and again.
func (f *failures) delayFailback(now time.Time) {
	f.failbackDelay = backoff.Double(f.failbackDelay, AfterTake, maxFailbackDelay)
	f.nextRescue = latest(f.nextRescue, now.Add(AfterTake))
	f.nextFailback = now.Add(f.failbackDelay)
}

// delayRescue lengthens the wait before this node tries to rescue the claim, after it has failed again. A holder whose weighted check fails
// may still serve some clients, and each failed rescue would interrupt them. So the wait grows quickly: 30 s, 2 minutes, 8 minutes and so
// on, up to an hour (trialAfter).
func (f *failures) delayRescue(now time.Time) {
	f.rescueLength = min(max(4*f.rescueLength, afterService), trialAfter)
	f.nextRescue = now.Add(f.rescueLength)
}

func (f *failures) delayRetry(now time.Time) {
	f.retries++
	f.retry = now.Add(min(backoff.Pause(f.retries), AfterTake))
}

// delayTurn sets how long the next holder is left undisturbed. If the services fail everywhere, that time doubles, so that the claim
// does not circle between the nodes. If they have failed only here, it stays short, because this node may be repaired by the time the
// next holder fails.
func (f *failures) delayTurn(now time.Time, everywhere bool) {
	if !everywhere {
		f.turn = now.Add(promptTurn)
		return
	}
	f.turnLength = backoff.Double(f.turnLength, turnAtLeast, turnAtMost)
	f.turn = now.Add(f.turnLength)
}

// LastFailure returns the most recent failure, or the zero Failure if there is none or it has been forgotten.
func (r *Record) LastFailure() Failure { return r.failures.last }

// StaysOut returns the time before which this node should not take the claim, given the best that the other nodes offer. If no other
// node would take the claim, only the short pause between retries applies, because the clients have nothing in the meantime.
func (r *Record) StaysOut(others readiness.Offer) time.Time {
	until := r.failures.retry
	// The offers are ordered: Nobody, then Failing (another node holds the claim but does not serve), then Serving (another node serves, or
	// would). limitTurn shortens the turn if this node has not had a try in the current outage.
	if others >= readiness.Failing {
		until = latest(until, r.outage.limitTurn(r.failures.turn))
	}
	if others >= readiness.Serving {
		until = latest(until, r.failures.stayOut)
	}
	return until
}

// NextBid returns the time from which this node may preempt again after failed takes. Plain VRRP has no ranking, so it uses NextBid
// instead of [Record.Preempt].
func (r *Record) NextBid() time.Time { return r.failures.nextFailback }

// Chosen ends the waits in favour of other nodes. Call it when this node is taking the claim again. Otherwise the node would release the
// claim as soon as any other node became ready.
func (r *Record) Chosen() {
	r.failures.turn = time.Time{}
	r.failures.stayOut = time.Time{}
}

// HasFailed reports whether a failure is on record, which [Record.Proven] would clear.
func (r *Record) HasFailed() bool { return r.failures.last.Why != "" || r.trial.Failed != "" }

// Proven clears the failures on record. Call it once the guarded services, or the VIPs, have worked properly on this holder.
func (r *Record) Proven(now time.Time) {
	r.failures = failures{}
	if r.trial.Failed != "" {
		r.trial.Failed = ""
		r.trial.Proven = now
	}
}

// Resume ends the waits after failures, because an operator says that this node is repaired.
func (r *Record) Resume() {
	r.failures = failures{}
	r.outage.failedHere = false
	r.trial.forgetFailures()
	r.AllowVIPTry()    // VIPs that did not answer on this node may be tried here again
	r.fitness.forget() // drops the extra wait for having handed the claim over repeatedly
}
