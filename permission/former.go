package permission

import (
	"time"

	"github.com/solovip/solovip/witness"
)

// A node may get permission for a claim (a group of VIPs and services) while the previous holder is still stopping its guarded services,
// for example after a partition. The new holder then has to delay its own services. This file says whether that delay is needed, which
// depends on how much the source of the permission knows about the previous holder.
//
// Guarded services are those that solovip starts and stops. A permission is a lease from the witness (k.lease, nil in mode quorum), the
// votes of other members, or an operator's forced takeover (Vouched).

// FormerMayRun reports whether guarded services of an earlier holder may still be running. limit is the longest time that they need to
// stop. offered says that the last holder has released the claim to this node, and that no services of any earlier holder were left
// then.
func (c *Claim) FormerMayRun(now time.Time, limit time.Duration, offered bool) bool {
	k := c.k
	switch {
	case !k.Needed(): // this mode has no permissions, so there is no deadline to wait for
		return false
	case k.lease == nil || c.Vouched(now): // neither a majority nor a forced takeover has to include the former holder
		return !offered
	case !c.leased(now): // all other nodes have voted, so only a removed one can run the services
		return !offered && k.agreement.RemovedMayHold(now, limit)
	}
	// TakenFrom reports whether the previous holder's lease has expired instead of being released, or was released while still older
	// services could be running. Owing reports whether a node that got this node's vote has not announced its release yet.
	_, leaseUnreleased := k.lease.TakenFrom(c.name)
	voteUnreleased := k.promises.Owing(c.name) // the witness does not know of a holding by votes
	// Two things can hide an earlier holder: a restart makes this node forget whom it has voted for, and a witness that was restored from a
	// backup does not know the latest holdings. A forgotten vote lasts for up to Wait, and its holder then needs up to limit to stop the
	// services.
	justStarted := now.Sub(k.started) < k.configured().Wait+limit
	historyLost := justStarted || witness.Forgotten(k.lease.Lease, now, limit)
	holderUnknown := historyLost && !offered // a node that offers the claim was its last holder
	return leaseUnreleased || voteUnreleased || holderUnknown
}

// FormerStopped reports whether this node has the lease, and every node that could still have been running the claim's services has
// released the claim. The wait for those services can then end early.
func (c *Claim) FormerStopped(now time.Time, limit time.Duration) bool {
	return c.leased(now) && !c.FormerMayRun(now, limit, false)
}

// FormerReleased reports whether the wait can end, given that the last holder has sent word that no services were left at its release.
// recent says that this message arrived shortly before the wait began, or later.
func (c *Claim) FormerReleased(now time.Time, limit time.Duration, recent bool) bool {
	// Forgotten reports whether the witness may have lost its record of a holding whose services could still be running.
	witnessForgot := c.k.lease != nil && witness.Forgotten(c.k.lease.Lease, now, limit)
	if witnessForgot && !recent {
		return false // another node may have held since that message, and its services may still run
	}
	return !c.FormerMayRun(now, limit, true)
}

// AllAnswer reports whether only current members can still be running the claim's services, so that asking all of them is proof enough.
// A removed node is not asked, and may run them until its permission has expired and limit has passed.
func (c *Claim) AllAnswer(now time.Time, limit time.Duration) bool {
	return !c.k.agreement.RemovedMayHold(now, limit)
}

// Settled records that no earlier holder has the claim's addresses or services any more, so that the next holder need not wait for one.
func (c *Claim) Settled() {
	if c.k.promises != nil {
		c.k.promises.Settle(c.name)
	}
	if c.k.lease != nil {
		c.k.lease.Settle(c.name)
	}
}

// Unsettle records that an earlier holder may still be running the claim's services. Call it before giving the claim back, so that the
// next holder waits as if nobody had released it.
func (c *Claim) Unsettle() {
	if c.k.lease != nil {
		c.k.lease.Unsettle(c.name)
	}
}
