package permission

import (
	"time"

	"github.com/solovip/solovip/arbiter"
)

// Until returns until when this node may hold the claim, and on what grounds.
//
// Deprecated: Use [Claim.Grant].
func (c *Claim) Until(now time.Time) (until time.Time, by arbiter.By) {
	g := c.Grant(now)
	return g.Until, g.By
}

// Lease returns what the witness says about the claim.
//
// Deprecated: Use [Claim.Record].
func (c *Claim) Lease(now time.Time) arbiter.Lease { return c.Record(now).Lease }

// Waits returns when the claim becomes free at the witness; zero: no lease has to expire first.
//
// Deprecated: Use [Claim.Record].
func (c *Claim) Waits(now time.Time) time.Time { return c.Record(now).Free }

// Holder returns the other node that holds the claim according to a source, and when it last renewed.
//
// Deprecated: Use [Claim.Record].
func (c *Claim) Holder(now time.Time) (name string, renewed time.Time) {
	r := c.Record(now)
	return r.Holder, r.Renewed
}

// Asked returns when the members were last asked for promises, and who has not promised and why; zero: this
// mode has no promises, or no member was asked yet.
//
// Deprecated: Use [Claim.Evidence].
func (c *Claim) Asked() (at time.Time, missing string) {
	if c.votes == nil {
		return time.Time{}, ""
	}
	return c.votes.ballot.Asked(), c.votes.ballot.Missing()
}

// Bars says why this node may take nothing now or, if it holds the claim, why it may not go on; empty: it may.
//
// Deprecated: Use [Keeper.Bar].
func (k *Keeper) Bars(now time.Time, held bool) string { return k.Bar(now, held).Text }

// Leasing reports whether a witness gives leases.
//
// Deprecated: Use [Keeper.States].
func (k *Keeper) Leasing() bool { return k.lease != nil }

// BucketVotes reports whether a bucket can take the place of the other node's promise now.
//
// Deprecated: Use [Keeper.Could].
func (k *Keeper) BucketVotes() bool { return k.Bucket != nil && k.Bucket.Trouble() == nil }
