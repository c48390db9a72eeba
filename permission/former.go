package permission

import (
	"time"

	"github.com/solovip/solovip/witness"
)

// A claim may be taken while guarded services of an earlier holder are still stopping. The sources differ in what they show of that.

// FormerMayRun reports whether guarded services of an earlier holder may still be stopping. limit is the
// longest time that they need for it. offered means that the last holder has let go, and that no services of an
// earlier holder were left then either.
func (c *Claim) FormerMayRun(now time.Time, limit time.Duration, offered bool) bool {
	k := c.k
	switch {
	case !k.Needed():
		return false
	case k.lease == nil || c.Vouched(now): // by an operator's word nobody has promised anything
		return !offered
	case !c.leased(now):
		return !offered && k.roll.Departed(now, limit) // otherwise all other nodes have promised, so none of them runs the services
	}
	// The witness does not know of a holding by promises, and this node does not know to whom its previous run
	// promised the claim. A witness that was restored does not know of the last holdings. Who let go of it knows.
	_, unreleased := k.lease.TakenFrom(c.name)
	unknown := now.Sub(k.started) < k.configured().Wait+limit || witness.Forgotten(k.lease.Lease, now, limit)
	return unreleased || k.promises.Owing(c.name) || !offered && unknown
}

// FormerStopped reports whether all that FormerMayRun was about has ended since: the nodes that could still run services of the
// claim have let go of it.
func (c *Claim) FormerStopped(now time.Time, limit time.Duration) bool {
	return c.leased(now) && !c.FormerMayRun(now, limit, false)
}

// FormerReleased reports whether the word of the last holder, that no services were left when it let go, is all that was missing.
// A word that is not recent does not count while the witness may have lost a later holding.
func (c *Claim) FormerReleased(now time.Time, limit time.Duration, recent bool) bool {
	return (recent || c.k.lease == nil || !witness.Forgotten(c.k.lease.Lease, now, limit)) && !c.FormerMayRun(now, limit, true)
}

// AllAnswer reports whether only members can have anything of the claim, so that nothing of it is left when all
// of them say so. A node that was removed may have it until its permission has ended and limit has passed.
func (c *Claim) AllAnswer(now time.Time, limit time.Duration) bool {
	return !c.k.roll.Departed(now, limit)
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
