package permission

import (
	"time"

	"github.com/solovip/solovip/witness"
)

// A claim may be taken while guarded services of an earlier holder are still stopping. The sources differ in what they show of that.

// FormerMayRun reports whether guarded services of an earlier holder may still be stopping. limit is the
// longest time that they need for it. offered means that the last holder has released the claim, and that no services of an
// earlier holder were left then either.
func (c *Claim) FormerMayRun(now time.Time, limit time.Duration, offered bool) bool {
	k := c.k
	switch {
	case !k.Needed():
		return false
	case k.lease == nil || c.Vouched(now): // neither a majority nor a forced takeover has to include the former holder
		return !offered
	case !c.leased(now): // all other nodes have voted, so only a removed one can run the services
		return !offered && k.agreement.RemovedMayHold(now, limit)
	}
	_, leaseUnreleased := k.lease.TakenFrom(c.name)
	voteUnreleased := k.promises.Owing(c.name) // the witness does not know of a holding by votes
	// This run does not know for whom the previous one has voted, and a restored witness does not know the last holdings.
	justStarted := now.Sub(k.started) < k.configured().Wait+limit
	historyLost := justStarted || witness.Forgotten(k.lease.Lease, now, limit)
	holderUnknown := historyLost && !offered // a node that offers the claim was its last holder
	return leaseUnreleased || voteUnreleased || holderUnknown
}

// FormerStopped reports whether all that FormerMayRun was about has ended since: the nodes that could still run services of the
// claim have released it.
func (c *Claim) FormerStopped(now time.Time, limit time.Duration) bool {
	return c.leased(now) && !c.FormerMayRun(now, limit, false)
}

// FormerReleased reports whether the last holder's message, that no services were left at its release, is all that was missing.
func (c *Claim) FormerReleased(now time.Time, limit time.Duration, recent bool) bool {
	witnessForgot := c.k.lease != nil && witness.Forgotten(c.k.lease.Lease, now, limit)
	if witnessForgot && !recent {
		return false // another node may have held since that message, and its services may still run
	}
	return !c.FormerMayRun(now, limit, true)
}

// AllAnswer reports whether only members can have anything of the claim, so that nothing of it is left when all
// of them say so. A node that was removed may have it until its permission has ended and limit has passed.
func (c *Claim) AllAnswer(now time.Time, limit time.Duration) bool {
	return !c.k.agreement.RemovedMayHold(now, limit)
}

// Settled says that no other node has anything of the claim any more, whoever held it before.
func (c *Claim) Settled() {
	if c.k.promises != nil {
		c.k.promises.Settle(c.name)
	}
	if c.k.lease != nil {
		c.k.lease.Settle(c.name)
	}
}

// Unsettle says that another node may still have something of the claim, which is about to be given back: the next
// holder will wait as if nobody had released it.
func (c *Claim) Unsettle() {
	if c.k.lease != nil {
		c.k.lease.Unsettle(c.name)
	}
}
