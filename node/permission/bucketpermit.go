package permission

import (
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/arbiter/succession"
	"github.com/solovip/solovip/fencing"
	"github.com/solovip/solovip/node/permission/grant"
	"github.com/solovip/solovip/status"
	"github.com/solovip/solovip/witness/bucket"
)

// This file gets and renews the permission for one claim through the bucket. "The object" is a single record in an object-store bucket,
// which both nodes of a two-node cluster write by compare-and-swap, and which serves as their third voter (see bucket.go).
//
// A holding is one node's time as the claim's holder, and each new holding gets a higher number, its fencing token.
//
// For example, n1 holds and n2 loses power. n1 gets no more votes, so it renews by writing the object. If n1 loses power instead, n2 writes
// a "bid", waits for bucket.Wait, and writes again. If nobody has written in between, n1's permission has expired, and n2 takes over. One
// write serves all claims.
//
// A claim is "busy" while this node has it or is taking it. c.ordinary is its permission from votes or the bucket, as opposed to a forced
// takeover.
//
// A successful write gives permission for the duration bucket.Hold. A holder turns to the bucket when only bucket.Margin of its permission
// is left.
//
// Most methods here do not write. They record in b.demand what the claim needs, and bucket.go schedules the write. A demand expires unless
// it is repeated every demandEvery.

// bucketPermit is the state of one claim's permission from the bucket.
type bucketPermit struct {
	grant.Passive
	b      *Bucket
	c      *Claim
	linger time.Time // until when a node that is shutting down waits for its successor
	// since is when this node began to ask for the claim or to hold it. It is zero after a release, or a vote for the other node.
	since time.Time
	until time.Time     // when the permission by the bucket ends
	token arbiter.Token // the token of the holding, or the one with which a write has permitted a takeover
}

// request is what a write asks for one claim.
type request struct {
	token arbiter.Token
	has   string // the addresses and services that the permission is to cover
	takes bool   // this is a takeover, which succeeds only if nobody else has written during the wait
}

// observed is what the object shows of the two nodes.
type observed struct {
	renewed time.Time       // when the other node was last seen to renew; zero if the record shows no renewal
	read    time.Time       // when this node sent its last successful write whose history of the services was complete (Whole)
	runs    succession.List // who last ran each service, according to this node's last write
}

// askAfter is how long a node waits for the vote of a node that is reachable before it turns to the bucket.
const askAfter = 250 * time.Millisecond

// silent reports whether the other node has been unreachable for long enough to bid.
func (b *Bucket) silent(now time.Time) bool {
	o := b.peer()
	return o != nil && (o.leaving || now.Sub(o.seen) >= bucket.SilentAfter)
}

// Foresee prepares a takeover. If the holder is unreachable, this node bids while its own last vote for the holder is still valid, so that
// the two waits overlap and the failover is faster. It returns when to call it again, or the zero time if there is no hurry.
func (p *bucketPermit) Foresee(now time.Time) time.Time {
	b := p.b
	// lapse is when this node's last vote for the other node expires.
	lapse := p.c.Lapsed()
	switch {
	case b.peer() == nil || !now.Before(lapse): // there is no pair, or the vote has expired and Obtain asks instead
		return time.Time{}
	case !b.silent(now):
		return b.peer().seen.Add(bucket.SilentAfter)
	case lapse.Sub(now) <= bucket.Wait: // the bid's wait will now last at least until the vote expires
		b.demand.bid = now
	}
	return now.Add(demandEvery)
}

// Retry is called while nobody holds the claim and this node waits for the store to work again. It has the object read and written as often
// as in a takeover, so that this node notices a recovery quickly. It returns when to call it again.
func (p *bucketPermit) Retry(now time.Time) time.Time {
	p.b.demand.take = now
	return now.Add(demandEvery)
}

// Obtain asks the bucket for a claim that this node does not hold. If the other node is reachable, it first gets askAfter to vote, which
// makes the bucket unnecessary. Obtain always returns false, which tells the caller to ask for the other node's vote as well.
func (p *bucketPermit) Obtain(now time.Time, _ grant.Wish) (enough bool) {
	b := p.b
	if p.since.IsZero() {
		p.since = now
	}
	if b.silent(now) || now.Sub(p.since) >= askAfter {
		b.demand.take = now
	}
	return false
}

// Renew asks the bucket to extend the permission of a held claim, if the other node's vote is overdue.
func (p *bucketPermit) Renew(now time.Time, h grant.Holding) grant.Holding {
	b := p.b
	p.token = h.Token
	if p.since.IsZero() {
		p.since = now
	}
	switch {
	case !p.renewable(now): // there is no permission to extend, as after a forced takeover
		b.demand.take = now
	case p.c.ordinary(now).Until.Sub(now) <= bucket.Margin:
		b.demand.renew = now
	}
	return h
}

// RenewAt returns when Renew is due: at the next round of votes, or earlier if there would otherwise be no time left to ask the bucket.
func (p *bucketPermit) RenewAt(now, _ time.Time) time.Time {
	due := p.c.ordinary(now).Until.Add(-bucket.Margin)
	if !due.After(now) {
		due = now.Add(demandEvery)
	}
	// The next round of votes may be overdue already. The millisecond keeps the result in the future in that case.
	return earliest(due, later(p.c.votes.ballot.Asked().Add(p.c.k.set.Timing.Renew), now.Add(time.Millisecond)))
}

// renewable reports whether this node holds the claim by an unexpired permission, so that no other node can hold it. The token is checked
// too: a paused virtual machine wakes up with a permission that looks valid, and only its successor's higher token shows that it is not.
func (p *bucketPermit) renewable(now time.Time) bool {
	return p.c.busy && p.c.ordinary(now).Until.After(now) && !p.c.tokens.Superseded(p.token)
}

// Take returns the token for a new holding, and true, if a write has permitted this node to take the claim. If the second result is false,
// the caller asks the next source of permission.
func (p *bucketPermit) Take(now time.Time, _ grant.Wish, _ arbiter.Token) (arbiter.Token, bool) {
	// The token was chosen when the write was prepared. If this node has since learned of an equal or higher token, another holding may
	// have used this one. The permission is then discarded, and the next write asks with a higher token.
	if p.until.After(now) && p.token <= p.c.Highest() {
		p.until = time.Time{}
	}
	return p.token, p.until.After(now)
}

// Grant returns until when the last successful write permits this node to hold the claim. That time may be in the past.
func (p *bucketPermit) Grant(time.Time) grant.Grant {
	return grant.Grant{Until: p.until, By: arbiter.ByBucket}
}

// Drop stops asking for the claim, and gives up the permission from the bucket. A write that is still under way then permits nothing.
func (p *bucketPermit) Drop() {
	p.since = time.Time{}
	p.until = time.Time{}
	p.token = 0
}

// GiveBack ends the permission when this node releases the claim. to names the successor, or is empty if there is none.
func (p *bucketPermit) GiveBack(now time.Time, to string) {
	p.Drop()
	if to != "" {
		p.linger = now.Add(lingerFor)
	}
}

// Record returns what the bucket knows about the claim's holder. It names the other node if the object shows that node as the holder and
// this node has seen it renew. The object alone is not enough, because its last write may be of any age.
func (p *bucketPermit) Record(time.Time) grant.Record {
	// Lingers warns the caller that the object goes on naming a holder after its holding has ended.
	r := grant.Record{Source: theBucket, Lingers: true}
	o := p.b.object().Record
	heldByPeer := o.Claims[p.c.name].Held && o.Node != p.c.k.set.Name
	if heldByPeer && !p.b.seen.renewed.IsZero() {
		r.Holder = o.Node
		r.Renewed = p.b.seen.renewed
	}
	return r
}

// Evidence says in words what the bucket does for the claim, for the status and the fencing history. by is the kind of permission that this
// node currently goes by.
func (p *bucketPermit) Evidence(now time.Time, by arbiter.By) []fencing.Evidence {
	e := fencing.Evidence{Source: theBucket, AgeMS: status.Age(now, p.b.answered)}
	e.Says = "the bucket would vote if the other node became unreachable"
	r := p.Record(now)
	switch {
	case p.b.Trouble() != nil:
		e.Says = "the bucket has no vote, because " + p.b.Trouble().Error()
	case by == arbiter.ByBucket:
		e.Says = "this node holds the VIP by the bucket's vote"
	case r.Holder != "" && now.Sub(r.Renewed) < bucket.Wait:
		e.Says = r.Holder + " holds the VIP by the bucket's vote"
	}
	return []fencing.Evidence{e}
}

// prepareWrite builds the record for the next write, and remembers in b.requests which claims that write is to renew or take.
func (b *Bucket) prepareWrite(now time.Time, stamp uint64, need bucket.Need) *bucket.Record {
	k := b.k
	before := b.object().Record
	theirs, _ := before.Runs.Book() // it was checked when it was decoded
	runs, _ := theirs.With(k.Runs.stored.Book)
	// The object also records which node last ran each service (Runs), and loses that history if it is deleted. This write may mark the
	// history as complete again (Whole) only if runs includes the records of both nodes. That requires a reachable peer, whose records
	// arrive with its reports. It also requires that all records are on this node's disk (neither dirty nor storing), because runs takes
	// only the stored ones.
	hasAllRuns := b.peerInSync(now) && !k.Runs.dirty && !k.Runs.storing
	r := &bucket.Record{
		Node: k.set.Name, Incarnation: k.incarnation, Stamp: stamp, Purpose: bucket.Probe, Epoch: b.epoch(),
		Serial: k.Runs.known.Serial + 1, Claims: b.knownClaims(now, before), Runs: runs.List(), Whole: before.Whole || hasAllRuns,
	}
	b.requests = nil
	onlyProbes := !need.Renew && !need.Take && !need.Bid
	if onlyProbes {
		return r
	}
	r.Purpose = bucket.Bid
	b.requests = map[string]request{}
	for name, c := range k.claims {
		// Ripe says that this node's bid is at least bucket.Wait old, and that no write of the other node has been seen since.
		o, asks := c.bucket.request(now, need.Take && b.pacer.Ripe(now))
		if asks {
			r.Purpose = bucket.Holds
			b.requests[name] = o
			r.Claims[name] = bucket.Claim{Token: max(o.token, r.Claims[name].Token), Held: !o.takes, GuardMS: r.Claims[name].GuardMS}
		}
	}
	return r
}

// knownClaims returns each claim's highest token and its services' stop time, for the record that replaces before. They are written because
// the next holder may reach only the bucket, and needs them to pick a higher token and to wait for the old services.
func (b *Bucket) knownClaims(now time.Time, before bucket.Record) map[string]bucket.Claim {
	var outdated []string
	if b.peerInSync(now) {
		// The other node reports its stop times itself now. If the bucket's old values were copied too, a stop time could never shrink.
		outdated = []string{fromBucket}
	}
	claims := map[string]bucket.Claim{}
	for _, name := range b.k.tokens.Names() {
		t := b.k.tokens.Of(name)
		c := bucket.Claim{Token: max(t.Known(), before.Claims[name].Token), GuardMS: t.StopTime(outdated...).Milliseconds()}
		if c != (bucket.Claim{}) {
			claims[name] = c
		}
	}
	return claims
}

// request returns what the next write should ask for this claim, or false if nothing. waited says that the wait after this node's bid is
// over, so that the write can take a claim over.
func (p *bucketPermit) request(now time.Time, waited bool) (request, bool) {
	switch {
	case p.since.IsZero(): // this node does not want it
		return request{}, false
	case p.c.busy && p.token == 0: // Renew has not been called with the holding's token yet
		return request{}, false
	case p.renewable(now):
		return request{token: p.token, has: p.c.has}, true
	case !waited || p.c.Bound(now) != arbiter.Bond{}: // the other node may still hold, by its last write or by this node's vote (Bound)
		return request{}, false
	case p.c.busy: // a forced takeover gets an ordinary permission, with the token that it has
		return request{p.token, p.c.has, true}, !p.c.tokens.Superseded(p.token)
	}
	return request{p.c.tokens.Next(p.c.floor()), p.c.has, true}, true // the new token is above all known ones
}

// written gives the claims the permission that a successful write has asked for.
func (b *Bucket) written(now time.Time, out bucket.Outcome) {
	b.seen = observed{runs: out.Write.Runs}
	if out.Write.Whole {
		b.seen.read = out.Sent
	}
	if b.barred() != nil {
		return
	}
	for name, o := range b.requests {
		c := b.k.claims[name]
		wantedThroughout := c != nil && !c.bucket.since.IsZero() && !c.bucket.since.After(out.Sent)
		if !wantedThroughout {
			continue // this node has released it meanwhile, or has voted for the other one, which may hold now
		}
		// The other node holds neither by a write, because it has made none for a whole wait (Alone), nor by this node's vote.
		alone := out.Alone && c.Bound(now) == arbiter.Bond{}
		taken := o.takes && alone
		// If the permission has expired while the write was under way, the other node may have taken the claim, so a renewal is not enough.
		renewed := !o.takes && c.bucket.renewable(now)
		if !taken && !renewed {
			continue
		}
		// The permission counts from when the write was sent, because the other node's wait may have begun before the answer arrived here.
		c.bucket.until = out.Sent.Add(bucket.Hold)
		// The list of members must not change during the permission, because a majority of a new list would not consult the bucket. The
		// freeze lasts for bucket.Wait from the write, which is as long as the other node would wait before a takeover.
		b.k.agreement.FreezeUntil(c.bucket.until.Add(bucket.Wait - bucket.Hold))
		if !c.busy {
			c.bucket.token = o.token
		}
		// covered lists the addresses and services to which the permission applies. A reload may have added some to the claim, and only if
		// this node is alone is it certain that the other node has none of them.
		if alone {
			c.covered = o.has
		}
	}
}

// lingerFor is how long a stopping node waits until its successor holds. Without its vote the successor
// would have to wait at the bucket.
const lingerFor = time.Second

// Unfinished delays the shutdown of a node that has just handed the claim over, so that it can still vote for its successor.
func (p *bucketPermit) Unfinished(now time.Time) grant.Unfinished {
	// Stop asks the daemon not to exit yet. A token above this node's last one (HasSuccessor) shows that the successor has taken over.
	return grant.Unfinished{Stop: now.Before(p.linger) && !p.c.tokens.HasSuccessor()}
}
