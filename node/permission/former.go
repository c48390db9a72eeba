package permission

import (
	"time"

	"github.com/solovip/solovip/witness"
)

// A node may get permission for a claim while the previous holder is still stopping its guarded services, for example after a partition.
// The new holder then has to delay its own services. This file says whether that delay is needed, which depends on how much the source of
// the permission knows about the previous holder.
//
// Guarded services are those that solovip starts and stops. A permission is a lease from the witness (k.lease, nil in mode quorum), the
// votes of other members, or an operator's forced takeover (Vouched).

// FormerMayRun reports whether guarded services of an earlier holder may still be running. limit is the longest time that they need to
// stop. offered says that the last holder has released the claim to this node, and has confirmed that neither its own services nor those of
// an earlier holder were still running.
func (c *Claim) FormerMayRun(now time.Time, limit time.Duration, offered bool) bool {
	k := c.k
	switch {
	case !k.Needed(): // this mode has no permissions, so there is no deadline to wait for
		return false
	// A majority can vote without the former holder, and a forced takeover asks nobody. So only an offer shows that the services have
	// stopped.
	case k.lease == nil || c.Vouched(now):
		return !offered
	// The cluster has a witness, but this node has no lease, so it holds by the votes of all other nodes. The former holder is one of those
	// voters, unless it has been removed from the cluster.
	case !c.leased(now):
		return !offered && k.agreement.RemovedMayHold(now, limit)
	}
	// This node has the lease. The services may still run if the previous holder's lease expired without a release, or if that holder
	// released it while it was itself still waiting for an earlier holder's services.
	_, leaseUnreleased := k.lease.TakenFrom(c.name)
	// The witness does not know of a node that held by votes. Owing reports whether this node has voted for one that has not announced its
	// release yet.
	voteUnreleased := k.promises.Owing(c.name)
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

// FormerReleased reports whether the wait for an earlier holder's services can end. Call it when the last holder has announced that it
// released the claim with no services left running. recent says that the announcement arrived during the wait or shortly before it. An
// older one is not trusted if the witness may have lost its records.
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
