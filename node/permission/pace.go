package permission

import (
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/witness"
)

// Timing returns the present timing. It differs from the configured one while it follows the witness: see witness.Timing.
func (k *Keeper) Timing() witness.Timing { return k.set.Timing }

// Retime changes the configured timing, which must pass Check. Permissions that were asked for before keep the old timing:
// each promise and each record says how long it is valid.
func (k *Keeper) Retime(now time.Time, t witness.Timing) {
	if t == k.configured() {
		return
	}
	if k.lease != nil {
		k.lease.Retime(now, t)
	}
	k.use(t)
}

// configured returns the timing as it is configured, with which each run starts.
func (k *Keeper) configured() witness.Timing {
	if k.lease == nil {
		return k.set.Timing
	}
	return k.lease.Configured()
}

// use makes the ballots use the timing, which the lease has already.
func (k *Keeper) use(t witness.Timing) {
	k.set.Timing, k.retimed = t, true
	k.keepQuiet()
	for _, c := range k.claims {
		if c.votes != nil {
			c.votes.ballot.Retime(t)
		}
	}
}

// StartWait returns the Wait with which this node starts, if its timing follows the witness; 0: it does not.
func (k *Keeper) StartWait() time.Duration {
	if t := k.configured(); t.Follow != 0 {
		return t.Wait
	}
	return 0
}

// Measured says how long after its deadline the gate of this host was measured to shut.
func (k *Keeper) Measured(late time.Duration) {
	if k.lease != nil {
		k.lease.Measured(late)
	}
}

// Busy says that this node has work to do that may delay its renewals.
func (k *Keeper) Busy(now time.Time) {
	if k.lease != nil {
		k.lease.Busy(now)
		k.follow(now)
	}
}

// follow makes the timing follow the witness.
func (k *Keeper) follow(now time.Time) {
	if before, set := k.set.Timing, k.configured(); k.lease.Follow(now) {
		t := k.lease.Timing()
		k.use(t)
		if t.Wait > max(before.Wait, set.Wait) {
			k.tell(true, "", "the witness is slow: a failover takes longer for now", t.String()+" renew/hold/wait")
		} else if before.Wait > set.Wait && t.Wait <= set.Wait {
			k.tell(false, "", "the witness is fast again", t.String()+" renew/hold/wait")
		}
	}
	if !now.Before(k.ahead.next) && k.stopBy.IsZero() {
		k.storeAhead(now)
	}
}

// Outlived returns from when on the report of a member no longer shows that it holds the claim; zero: not before it stops being
// fresh. wait is the member's own, and seen is when the report came. With a fast timing a permission ends between two
// reports. The report of a dead holder must not delay the take-over.
func (c *Claim) Outlived(now, seen time.Time, wait time.Duration) time.Time {
	if wait == 0 || wait >= witness.Fast().Wait || c.Record(now).Lease.State == arbiter.LeaseWaiting {
		return time.Time{}
	}
	return seen.Add(wait * 3 / 4) // its last renewal may be a quarter of that older than the report
}
