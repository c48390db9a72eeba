package permission

import (
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/fencing"
	"github.com/solovip/solovip/internal/bucket"
	"github.com/solovip/solovip/internal/core/grant"
	"github.com/solovip/solovip/internal/succession"
	"github.com/solovip/solovip/status"
)

// bucketPermit is a claim's part of the bucket's vote.
type bucketPermit struct {
	grant.Passive
	b      *Bucket
	c      *Claim
	linger time.Time     // until when a node that stops waits for its successor
	since  time.Time     // since when this node has asked for the claim or has held it, without a vote for another node; zero: it does not
	until  time.Time     // when the permission by the bucket ends
	token  arbiter.Token // with which the claim is held, or with which a write has permitted its take
}

// request is what a write asks for one claim.
type request struct {
	token arbiter.Token
	has   string
	takes bool // it needs an Outcome that is Alone, because the claim has no permission to renew
}

// observed is what the object shows of the two nodes.
type observed struct {
	renewed time.Time       // when the other node was last seen to renew; zero: the record is not of that
	read    time.Time       // when the last write was sent that has replaced a whole record
	runs    succession.List // in this node's last write
}

// askAfter is how long a node waits for the vote of a node that is reachable before it turns to the bucket.
const askAfter = 250 * time.Millisecond

// silent reports whether the other node has been unreachable for long enough to bid.
func (b *Bucket) silent(now time.Time) bool {
	o := b.peer()
	return o != nil && (o.leaving || now.Sub(o.seen) >= bucket.SilentAfter)
}

// Foresee is for a claim that this node could take. If its holder is silent, the wait at the bucket begins while the vote for it
// still binds. The result is when to call it again; zero: there is no hurry.
func (p *bucketPermit) Foresee(now time.Time) time.Time {
	b := p.b
	lapse := p.c.Lapsed()
	switch {
	case b.peer() == nil || !now.Before(lapse):
		return time.Time{}
	case !b.silent(now):
		return b.peer().seen.Add(bucket.SilentAfter)
	case lapse.Sub(now) <= bucket.Wait:
		b.demand.bid = now
	}
	return now.Add(demandEvery)
}

// Retry reads and writes as often as a take would. That also keeps the node's series of writes going.
func (p *bucketPermit) Retry(now time.Time) time.Time {
	p.b.demand.take = now
	return now.Add(demandEvery)
}

// Obtain asks the bucket for a claim that this node does not hold, unless the other node votes for it at once.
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

// Renew asks the bucket for a claim that is held, if the vote is overdue.
func (p *bucketPermit) Renew(now time.Time, h grant.Holding) grant.Holding {
	b := p.b
	p.token = h.Token
	if p.since.IsZero() {
		p.since = now
	}
	switch {
	case !p.renewable(now): // it is held by a forced takeover
		b.demand.take = now
	case p.c.ordinary(now).Until.Sub(now) <= bucket.Margin:
		b.demand.renew = now
	}
	return h
}

// RenewAt looks at the vote in time to turn to the bucket.
func (p *bucketPermit) RenewAt(now, _ time.Time) time.Time {
	due := p.c.ordinary(now).Until.Add(-bucket.Margin)
	if !due.After(now) {
		due = now.Add(demandEvery)
	}
	return earliest(due, later(p.c.votes.ballot.Asked().Add(p.c.k.set.Timing.Renew), now.Add(time.Millisecond)))
}

// renewable reports whether the claim is held by a permission that has not ended. Then no other node holds it. A host whose clock
// has stood still is wrong about that, and learns it from the token of the later holding.
func (p *bucketPermit) renewable(now time.Time) bool {
	return p.c.busy && p.c.ordinary(now).Until.After(now) && !p.c.tokens.Superseded(p.token)
}

// Take returns the token with which a write has permitted this node to take the claim, if that is still the highest.
func (p *bucketPermit) Take(now time.Time, _ grant.Wish, _ arbiter.Token) (arbiter.Token, bool) {
	if p.until.After(now) && p.token <= p.c.Highest() {
		p.until = time.Time{} // another holding may have had that token, and the next write has a higher one
	}
	return p.token, p.until.After(now)
}

func (p *bucketPermit) Grant(time.Time) grant.Grant {
	return grant.Grant{Until: p.until, By: arbiter.ByBucket}
}

func (p *bucketPermit) Drop() {
	p.since = time.Time{}
	p.until = time.Time{}
	p.token = 0
}

func (p *bucketPermit) GiveBack(now time.Time, to string) {
	p.Drop()
	if to != "" {
		p.linger = now.Add(lingerFor)
	}
}

// Record names the other node if the object says that it holds the claim, and it was seen to renew.
func (p *bucketPermit) Record(time.Time) grant.Record {
	r := grant.Record{Source: theBucket, Lingers: true}
	o := p.b.object().Record
	heldByPeer := o.Claims[p.c.name].Held && o.Node != p.c.k.set.Name
	if heldByPeer && !p.b.seen.renewed.IsZero() {
		r.Holder = o.Node
		r.Renewed = p.b.seen.renewed
	}
	return r
}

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

// prepareWrite returns what this node writes now, and notes what that asks for.
func (b *Bucket) prepareWrite(now time.Time, stamp uint64, need bucket.Need) *bucket.Record {
	k := b.k
	before := b.object().Record
	theirs, _ := before.Runs.Book() // it was checked when it was decoded
	runs, _ := theirs.With(k.Runs.stored.Book)
	// A deleted object has lost who last ran the services. It is whole again only with the stored records of both nodes.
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
		o, asks := c.bucket.request(now, need.Take && b.pacer.Ripe(now))
		if asks {
			r.Purpose = bucket.Holds
			b.requests[name] = o
			r.Claims[name] = bucket.Claim{Token: max(o.token, r.Claims[name].Token), Held: !o.takes, GuardMS: r.Claims[name].GuardMS}
		}
	}
	return r
}

// knownClaims returns the tokens and stop times for a record that replaces before. The next holder may reach only the bucket.
func (b *Bucket) knownClaims(now time.Time, before bucket.Record) map[string]bucket.Claim {
	var outdated []string
	if b.peerInSync(now) {
		outdated = []string{fromBucket} // the other node reports its stop times itself, and they could never shrink otherwise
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

// request returns what a write that is sent now asks for the claim; false: nothing. waited says that the write can take.
func (p *bucketPermit) request(now time.Time, waited bool) (request, bool) {
	switch {
	case p.since.IsZero(): // this node does not want it
		return request{}, false
	case p.c.busy && p.token == 0: // the holding has not told its token yet
		return request{}, false
	case p.renewable(now):
		return request{token: p.token, has: p.c.has}, true
	case !waited || p.c.Bound(now) != arbiter.Bond{}: // the other node may still hold, by its last write or by this node's vote
		return request{}, false
	case p.c.busy: // a forced takeover gets an ordinary permission, with the token that it has
		return request{p.token, p.c.has, true}, !p.c.tokens.Superseded(p.token)
	}
	return request{p.c.tokens.Next(p.c.floor()), p.c.has, true}, true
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
		// The other node holds neither by a write nor by this node's vote.
		alone := out.Alone && c.Bound(now) == arbiter.Bond{}
		taken := o.takes && alone
		renewed := !o.takes && c.bucket.renewable(now) // after a gap in the permission the other node may have taken the claim
		if !taken && !renewed {
			continue
		}
		c.bucket.until = out.Sent.Add(bucket.Hold) // from the sending: the other node's wait may have begun before the answer
		b.k.agreement.FreezeUntil(c.bucket.until.Add(bucket.Wait - bucket.Hold))
		if !c.busy {
			c.bucket.token = o.token
		}
		if alone {
			c.covered = o.has
		}
	}
}

// lingerFor is how long a stopping node waits until its successor holds. Without its vote the successor
// would have to wait at the bucket.
const lingerFor = time.Second

// Unfinished keeps a node that has given the claim away just now, until its successor has taken it.
func (p *bucketPermit) Unfinished(now time.Time) grant.Unfinished {
	return grant.Unfinished{Stop: now.Before(p.linger) && !p.c.tokens.HasSuccessor()}
}
