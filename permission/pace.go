package permission

import (
	"maps"
	"slices"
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
		if c.ballot != nil {
			c.ballot.Retime(t)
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
			k.tell(true, "", "the witness is slow: take-overs are later for now", t.String()+" renew/hold/wait")
		} else if before.Wait > set.Wait && t.Wait <= set.Wait {
			k.tell(false, "", "the witness is fast again", t.String()+" renew/hold/wait")
		}
	}
	if !now.Before(k.ahead.next) {
		k.storeAhead(now)
	}
}

// ahead is what a node in mode lease stores before it is asked for a promise. The witness may fall silent because its disk
// stalls, and then this node's disk may stall, too. In mode quorum each holder has had a promise when it took the claim.
type ahead struct {
	bind time.Duration // the longest promise that is given without a write
	next time.Time     // when the tokens are looked at again
}

const (
	// aheadEvery is how often a node looks for tokens that it has not stored yet.
	aheadEvery = 250 * time.Millisecond
	// aheadRetry is the pause after a write that has failed.
	aheadRetry = 10 * time.Second
)

// storeAhead stores the tokens with which other nodes hold, and how long they would ask this node to bind itself.
func (k *Keeper) storeAhead(now time.Time) {
	bind := k.configured().Wait
	for _, o := range k.others {
		bind = max(bind, o.wait)
	}
	longer := bind > max(k.ahead.bind, k.bound)
	k.ahead = ahead{bind, now.Add(aheadEvery)}
	for _, name := range slices.Sorted(maps.Keys(k.claims)) {
		if c := k.claims[name]; !c.busy && !c.leased(now) && (c.tokens.known > c.tokens.storing || longer && c.tokens.known > 0) {
			c.Store(c.tokens.known)
			longer = false // the disk has one bind for all claims
		}
	}
}

// Outlived returns from when on the report of a member no longer shows that it holds the claim; zero: not before it stops being
// fresh. wait is the member's own, and seen is when the report came. With a fast timing a permission ends between two
// reports. The report of a dead holder must not delay the take-over.
func (c *Claim) Outlived(now, seen time.Time, wait time.Duration) time.Time {
	if wait == 0 || wait >= witness.Fast().Wait || c.Lease(now).State == arbiter.LeaseWaiting {
		return time.Time{}
	}
	return seen.Add(wait * 3 / 4) // its last renewal may be a quarter of that older than the report
}
