package damping

import (
	"time"

	"github.com/solovip/solovip/internal/core/backoff"
	"github.com/solovip/solovip/internal/core/readiness"
)

// Cause is what has failed.
type Cause uint8

// The causes.
const (
	Permission Cause = iota // the permission did not come, or ended during the take. The host is sound
	Take                    // the token could not be stored, or an address could not be added
	EarlyGuard              // a guard that comes before the address has failed, which ends the holding
	Service                 // the guarded services have used up their restarts
)

// Failure is one failure to serve.
type Failure struct {
	Cause Cause
	Why   string
	Next  readiness.Node // with Service: the node that gets the claim
}

// AfterTake is how long a node stays out after a failed take.
const AfterTake = 10 * time.Second

const (
	// bidAtMost limits the wait for a failback after failed takes.
	bidAtMost = 10 * time.Minute
	// afterService is how long a node whose services have failed stays out beside one that serves.
	afterService = 30 * time.Second
	// promptTurn is the time that another node gets to serve, after the services have failed only here.
	promptTurn = 2 * time.Second
	// The limits of that time after they have failed everywhere.
	turnAtLeast = 30 * time.Second
	turnAtMost  = 5 * time.Minute
)

// failures has the waits of a node that has failed to serve. Which one counts depends on what the other nodes offer.
type failures struct {
	last Failure

	retries      int
	bidLength    time.Duration
	turnLength   time.Duration
	rescueLength time.Duration

	retry      time.Time // no take before then
	turn       time.Time // none before then while another node has the claim, even if it fails too
	stayOut    time.Time // none before then while another node serves, or would
	nextRescue time.Time // it does not even ask a failed holder before then, which would let go in vain all the time
	nextBid    time.Time // no failback before then

	owedTry bool // a holder has served in full since the last failure, so nextRescue does not count once a check fails there
}

// Fail counts a failure.
func (r *Record) Fail(now time.Time, failure Failure) {
	f := &r.failures
	if failure.Cause == Service { // with `restart 0` the services have run until this very moment
		r.WatchServices(now, r.outage.holder, false)
	}
	// Time alone does not show that services are repaired. Otherwise a broken node would be back at its shortest wait.
	proven := r.trial.Failed == ""
	longAgo := now.Sub(latest(f.nextBid, f.retry)) > forgetAfter
	if proven && longAgo {
		*f = failures{}
	}
	f.last = failure
	f.owedTry = false
	switch failure.Cause {
	case Permission:
		f.delayBid(now)
	case Take:
		f.delayBid(now)
		f.delayRetry(now)
		f.stayOut = latest(f.stayOut, now.Add(AfterTake))
	case EarlyGuard:
		f.delayRetry(now)
	case Service:
		if !proven {
			f.delayRescue(now)
		}
		// A failure of the next node before this outage counts only if this node keeps failing, too.
		bothKeepFailing := !proven && failure.Next.Has(readiness.ServiceFailed)
		f.delayTurn(now, bothKeepFailing || r.FailedInOutage(failure.Next))
		r.outage.giveUp(failure.Next.Name)
		f.stayOut = now.Add(afterService)
		r.trial.fail(now, failure.Why)
		r.GaveWay()
	}
}

// delayBid keeps a preferred node that cannot take the claim from interrupting the service again and again.
func (f *failures) delayBid(now time.Time) {
	f.bidLength = backoff.Double(f.bidLength, AfterTake, bidAtMost)
	f.nextRescue = latest(f.nextRescue, now.Add(AfterTake))
	f.nextBid = now.Add(f.bidLength)
}

// delayRescue is for services that have failed once more. A holder whose weighted check fails may still serve some clients.
func (f *failures) delayRescue(now time.Time) {
	f.rescueLength = min(max(4*f.rescueLength, afterService), trialAfter)
	f.nextRescue = now.Add(f.rescueLength)
}

func (f *failures) delayRetry(now time.Time) {
	f.retries++
	f.retry = now.Add(min(backoff.Pause(f.retries), AfterTake))
}

// delayTurn keeps a claim whose services fail everywhere from going round. A node that has failed alone may have been repaired by the
// time that its successor fails, so it stays prompt.
func (f *failures) delayTurn(now time.Time, everywhere bool) {
	if !everywhere {
		f.turn = now.Add(promptTurn)
		return
	}
	f.turnLength = backoff.Double(f.turnLength, turnAtLeast, turnAtMost)
	f.turn = now.Add(f.turnLength)
}

// LastFailure returns it; its Why is empty if none counts.
func (r *Record) LastFailure() Failure { return r.failures.last }

// StaysOut returns until when this node does not take the claim, beside these others. So a claim that nobody else takes is without
// a holder only until the next retry.
func (r *Record) StaysOut(others readiness.Offer) time.Time {
	until := r.failures.retry
	if others >= readiness.Failing {
		until = latest(until, r.outage.limitTurn(r.failures.turn))
	}
	if others >= readiness.Serving {
		until = latest(until, r.failures.stayOut)
	}
	return until
}

// NextBid returns from when on this node may preempt after failed takes. Plain VRRP has no ranking, and asks this in place of Preempt.
func (r *Record) NextBid() time.Time { return r.failures.nextBid }

// Chosen notes that the claim comes to this node again. It must not leave it to the first node that is ready.
func (r *Record) Chosen() {
	r.failures.turn = time.Time{}
	r.failures.stayOut = time.Time{}
}

// HasFailed reports whether Proven would change anything.
func (r *Record) HasFailed() bool { return r.failures.last.Why != "" || r.trial.Failed != "" }

// Proven notes that the guarded services have run well on this holder.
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
	r.AllowVIPTry()
	r.fitness.forget()
}
