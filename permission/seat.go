package permission

import (
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/bucket"
	"github.com/solovip/solovip/internal/succession"
)

// seat is a claim's part of the bucket's vote. The zero seat has and wants nothing.
type seat struct {
	since time.Time     // since when this node has asked for the claim or has held it, without promising it; zero: it does not
	until time.Time     // when the permission by the bucket ends
	token arbiter.Token // with which the claim is held, or with which a write has permitted its take
}

// offer is what a write asks for one claim.
type offer struct {
	token arbiter.Token
	has   string
	takes bool // it needs an Outcome that is Alone, because the claim has no permission to renew
}

// told is what the object shows of the two nodes.
type told struct {
	renewed time.Time       // when the other node was last seen to renew; zero: the record is not of that
	read    time.Time       // when the last write was sent that has replaced a whole record
	runs    succession.List // in this node's last write
}

// askAfter is how long a node waits for the promise of a node that it hears before it turns to the bucket.
const askAfter = 250 * time.Millisecond

// silent reports whether the other node has not been heard for long enough to bid.
func (b *Bucket) silent(now time.Time) bool {
	o := b.peer()
	return o != nil && (o.leaving || now.Sub(o.seen) >= bucket.SilentAfter)
}

// Foresee is for a claim that this node could take. If its holder is silent, the wait at the bucket begins while the promise to it still binds.
// The result is when to call it again; zero: there is no hurry.
func (c *Claim) Foresee(now time.Time) time.Time {
	b, lapse := c.k.Bucket, c.Lapsed()
	switch {
	case b == nil || b.peer() == nil || !now.Before(lapse):
		return time.Time{}
	case !b.silent(now):
		return b.peer().seen.Add(bucket.SilentAfter)
	case lapse.Sub(now) <= bucket.Wait:
		b.wish.bid = now
	}
	return now.Add(wishEvery)
}

// obtainSeat asks the bucket for a claim that this node does not hold, unless the other node promises it at once.
func (c *Claim) obtainSeat(now time.Time) {
	b := c.k.Bucket
	if b == nil {
		return
	}
	if c.seat.since.IsZero() {
		c.seat.since = now
	}
	if b.silent(now) || now.Sub(c.seat.since) >= askAfter {
		b.wish.take = now
	}
}

// renewSeat asks the bucket for a claim that is held, if the promise is overdue.
func (c *Claim) renewSeat(now time.Time, token arbiter.Token) {
	b := c.k.Bucket
	if b == nil {
		return
	}
	if c.seat.token = token; c.seat.since.IsZero() {
		c.seat.since = now
	}
	switch until, _ := c.ordinary(); {
	case !c.renewable(now): // it is held by an operator's word
		b.wish.take = now
	case until.Sub(now) <= bucket.Margin:
		b.wish.renew = now
	}
}

// seatDue returns when renewSeat has to be called again.
func (c *Claim) seatDue(now time.Time) time.Time {
	until, _ := c.ordinary()
	if due := until.Add(-bucket.Margin); due.After(now) {
		return due
	}
	return now.Add(wishEvery)
}

// renewable reports whether the claim is held by a permission that has not ended. Then no other node holds it. A host whose clock
// has stood still is wrong about that, and learns it from the token of the later holding.
func (c *Claim) renewable(now time.Time) bool {
	until, _ := c.ordinary()
	return c.busy && until.After(now) && c.seat.token >= c.tokens.held
}

// seated reports whether a write has permitted this node to take the claim, with a token that is still the highest.
func (c *Claim) seated(now time.Time) bool {
	if c.seat.until.After(now) && c.seat.token <= c.Highest() {
		c.seat.until = time.Time{} // the next write has a higher one
	}
	return c.seat.until.After(now)
}

// record returns what this node writes now, and notes what that asks for.
func (b *Bucket) record(now time.Time, stamp uint64, need bucket.Need) *bucket.Record {
	k, before := b.k, b.object().Record
	theirs, _ := before.Runs.Book() // it was checked when it was decoded
	runs, _ := theirs.With(k.Runs.stored.Book)
	r := &bucket.Record{
		Node: k.set.Name, Incarnation: k.disk.start, Stamp: stamp, Purpose: bucket.Probe, Epoch: k.roll.kept.Members.Epoch,
		Claims: map[string]bucket.Claim{}, Runs: runs.List(), Whole: before.Whole || b.together(now) && !k.Runs.dirty && !k.Runs.storing,
	}
	for name, t := range k.tokens {
		if c := (bucket.Claim{Token: max(t.known, before.Claims[name].Token), GuardMS: t.passedLimit(b.together(now)).Milliseconds()}); c != (bucket.Claim{}) {
			r.Claims[name] = c
		}
	}
	if b.offers = nil; !need.Renew && !need.Take && !need.Bid {
		return r
	}
	r.Purpose, b.offers = bucket.Bid, map[string]offer{}
	for name, c := range k.claims {
		if o, asks := c.offer(now, need.Take && b.pacer.Ripe(now)); asks {
			r.Purpose, b.offers[name] = bucket.Holds, o
			r.Claims[name] = bucket.Claim{Token: max(o.token, r.Claims[name].Token), Held: !o.takes, GuardMS: r.Claims[name].GuardMS}
		}
	}
	return r
}

// offer returns what a write that is sent now asks for the claim; false: nothing. ripe says that the write can take.
func (c *Claim) offer(now time.Time, ripe bool) (offer, bool) {
	switch {
	case c.seat.since.IsZero() || c.busy && c.seat.token == 0:
		return offer{}, false
	case c.renewable(now):
		return offer{token: c.seat.token, has: c.has}, true
	case !ripe || c.Bound(now) != arbiter.Bond{}:
		return offer{}, false
	case c.busy:
		return offer{c.seat.token, c.has, true}, c.seat.token >= c.tokens.held
	}
	return offer{max(c.floor(), c.tokens.spent) + 1, c.has, true}, true
}

// written gives the claims the permission that a successful write has asked for.
func (b *Bucket) written(now time.Time, out bucket.Outcome) {
	b.told = told{runs: out.Write.Runs}
	if out.Write.Whole {
		b.told.read = out.Sent
	}
	if b.barred() != nil {
		return
	}
	for name, o := range b.offers {
		c := b.k.claims[name]
		if c == nil || c.seat.since.IsZero() || c.seat.since.After(out.Sent) {
			continue // this node has let go of it meanwhile, or has promised it
		}
		alone := out.Alone && c.Bound(now) == arbiter.Bond{}
		if o.takes && !alone || !o.takes && !c.renewable(now) {
			continue
		}
		c.seat.until = out.Sent.Add(bucket.Hold)
		b.k.roll.leans = c.seat.until.Add(bucket.Wait - bucket.Hold)
		if !c.busy {
			c.seat.token = o.token
		}
		if alone {
			c.covered = o.has
		}
	}
}

// lingerFor is how long a stopping node waits until its successor holds. Without its promise the successor would have to wait at the bucket.
const lingerFor = time.Second

// lingers reports whether this node has given the claim away just now, and its successor has not taken it yet.
func (c *Claim) lingers(now time.Time) bool {
	return c.k.Bucket != nil && now.Before(c.linger) && c.tokens.known <= c.tokens.spent
}
