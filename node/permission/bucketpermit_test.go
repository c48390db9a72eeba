package permission_test

import (
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/node/permission"
	"github.com/solovip/solovip/witness/bucket"
)

// These tests pin rules S28 and S29 of docs/internals/safety.md.

func foresees(r *rig) { r.web.Foresee(r.now) }

func TestWhenAWritePermits(t *testing.T) {
	taking := do(alone, takeUnderWay)
	insists := during(2*bucket.Wait, obtains)
	check(t, func(r *rig) bool { return grantedBy(r) == arbiter.ByBucket }, stories[bool]{
		{"a take", bucketPair, do(taking, lands), true},
		{"no take before a whole wait", bucketPair, do(alone, during(bucket.Wait, obtains)), false},
		{"votes that were not used shorten no wait", bucketPair, do(paired, wins, bids), false},
		{"the peer has written in between", bucketPair, do(taking, written(), lands), false},
		{"the answer is too late for the series", bucketPair, do(taking, freeze(bucket.Wait+tick), lands), false},
		{"it has voted meanwhile", bucketPair, do(taking, votedForPeer, lands), false},
		{"it has voted for the VIP meanwhile", bucketPair, do(taking, voted(request{Claim: "db", Has: vip}), getsVIP, lands), false},
		{"it has dropped the take", bucketPair, do(taking, drops, lands), false},
		{"it has dropped it, and asks anew", bucketPair, do(taking, drops, freeze(tick), obtains, lands), false},
		{"a reload has removed the claim", bucketPair, do(taking, func(r *rig) { r.End("web") }, lands), false},
		{"the store has lied meanwhile", bucketPair, do(taking, storeLies, lands), false},
		{"no take before the store has passed", bucketPair, do(alone, storeUntried, insists), false},
		{"a renewal", bucketPair, do(alone, renewalUnderWay, lands), true},
		{"a renewal after the permission has ended", bucketPair, do(alone, renewalUnderWay, freeze(hold), lands), false},
		{"a renewal that has lost a race", bucketPair, do(alone, renewalUnderWay, written(), lands), false},
		{"a renewal below a token that was held", bucketPair, do(paired, peerHolds(9), stops("n2"), holds, pass(second)), false},
		{"a higher token was held", bucketPair, do(alone, reads(holdingWeb), holds, pass(3*bucket.Wait)), false},
		{"the token of the holding is not known yet", bucketPair, do(alone, adopts, bids), false},
		{"a forced takeover before a whole wait", bucketPair, do(alone, holdsByForce, pass(bucket.Wait)), false},
		{"a forced takeover after it", bucketPair, do(alone, holdsByForce, pass(2*bucket.Wait)), true},
	})
	check(t, func(r *rig) time.Duration { return r.in(r.web.Grant(r.now).Until) }, stories[time.Duration]{
		{"it counts from the sending", bucketPair, do(taking, freeze(renew), lands), bucket.Hold - renew},
	})
}

func TestWhatAWriteAsksFor(t *testing.T) {
	type write struct {
		purpose bucket.Purpose
		web     bucket.Claim
		claims  int
	}
	question := func(r *rig) write {
		record := lastWrite(r)
		return write{record.Purpose, record.Claims["web"], len(record.Claims)}
	}
	bid := write{purpose: bucket.Bid}
	held := func(token arbiter.Token) write { return write{bucket.Holds, bucket.Claim{Token: token, Held: true}, 1} }
	taken := func(token arbiter.Token) write { return write{bucket.Holds, bucket.Claim{Token: token}, 1} }
	wantedDB := do(beginsDB, func(r *rig) { r.db.Obtain(r.now, permission.Wish{}) })
	retries := func(r *rig) { r.web.Retry(r.now) }
	check(t, question, stories[write]{
		{"a probe passes tokens on", bucketPair, do(learns("web", 4), paired), write{bucket.Probe, bucket.Claim{Token: 4}, 1}},
		{"a take begins with a bid", bucketPair, do(alone, bids), bid},
		{"the holder is silent", bucketPair, do(alone, votedForPeer, during(second, foresees)), bid},
		{"it is bound by a vote", bucketPair, do(alone, voted(request{Bind: time.Minute}), during(2*bucket.Wait, obtains)), bid},
		{"it takes only what is wanted", bucketPair, do(beginsDB, alone, takeUnderWay), taken(1)},
		{"a renewal takes nothing that is no longer asked for", bucketPair, do(alone, wantedDB, holds, pass(2*bucket.Wait)), held(5)},
		{"it has just taken by a vote", bucketPair, do(paired, wins, takes, during(second, retries)), held(1)},
		{"an expired holding keeps its token", bucketPair, do(alone, adopts, pass(hold), underWay(bucket.Holds, renews)), taken(5)},
	})
}

func TestWhenANodeTurnsToTheBucket(t *testing.T) {
	question := func(r *rig) bool {
		do(mark, sends)(r)
		return count[permission.AskBucket](r) > 0
	}
	check(t, question, stories[bool]{
		{"it needs nothing", bucketPair, paired, false},
		{"the peer may still vote", bucketPair, do(paired, obtains), false},
		{"the peer does not vote", bucketPair, do(paired, obtains, pass(3*tick), obtains), true},
		{"the peer has stopped", bucketPair, do(alone, obtains), true},
		{"the peer is silent", bucketPair, do(paired, freeze(bucket.SilentAfter), obtains), true},
		{"an operation is under way", bucketPair, do(alone, obtains, sends), false},
		{"the members are no pair", bucketPair.of("n1 n2 n3"), do(paired, obtains), false},
		{"a removed node may still hold", bucketPair.after("n1 n2 n3"), do(pairs, pass(2*second), stops("n2"), obtains), false},
		{"the vote for a silent holder ends soon", bucketPair, do(alone, votedForPeer, foresees), true},
		{"the same before the store has passed", bucketPair, do(alone, storeUntried, votedForPeer, foresees), false},
		{"that vote lasts long", bucketPair, do(alone, voted(request{Bind: time.Minute}), foresees), false},
		{"the holder has a new vote", bucketPair, do(paired, adopts, renews), false},
		{"the holder's vote is overdue", bucketPair, do(paired, adopts, pass(hold-bucket.Margin), renews), true},
	})
}

func TestWhenAClaimHasToLookAgain(t *testing.T) {
	check(t, func(r *rig) time.Duration { return r.in(r.web.Foresee(r.now)) }, stories[time.Duration]{
		{"nobody has its vote", bucketPair, paired, never},
		{"when the holder would count as silent", bucketPair, do(paired, votedForPeer), bucket.SilentAfter},
		{"the members are no pair", bucketPair.of("n1 n2 n3"), do(paired, votedForPeer), never},
	})
	check(t, func(r *rig) time.Duration { return r.in(r.web.RenewAt(r.now, r.web.Grant(r.now).Until)) }, stories[time.Duration]{
		{"a holder without a bucket", quorumPair, do(up, adopts, renews), renew},
		{"when the vote would be overdue", bucketPair, do(paired, adopts, renews), hold - bucket.Margin},
		{"soon while it is overdue", bucketPair, do(paired, adopts, pass(second), renews), 2 * tick},
	})
}

func TestAStopWaitsUntilThePeerNeedsNoBucket(t *testing.T) {
	handsOver := func(r *rig) { r.web.GiveBack(r.now, "n2") }
	held := do(paired, adopts, func(r *rig) { r.web.Spend(5) })
	check(t, func(r *rig) bool { return r.web.Owed(r.now) }, stories[bool]{
		{"a handover", bucketPair, do(held, handsOver), true},
		{"the peer has taken", bucketPair, do(held, handsOver, peerHolds(6)), false},
		{"the peer takes too long", bucketPair, do(held, handsOver, pass(second)), false},
		{"no successor", bucketPair, do(held, givesBack), false},
	})
}

func TestWhatTheObjectShowsOfAHolder(t *testing.T) {
	purpose := func(p bucket.Purpose) func(*bucket.Record) { return func(record *bucket.Record) { record.Purpose = p } }
	check(t, func(r *rig) string { return r.web.Record(r.now).Holder }, stories[string]{
		{"the peer renews", bucketPair, do(paired, reads(holdingWeb)), "n2"},
		{"it renews other claims", bucketPair, do(paired, reads(purpose(bucket.Holds))), ""},
		{"the write is no renewal", bucketPair, do(paired, reads(holdingWeb, purpose(bucket.Probe))), ""},
		{"the first record may be old", bucketPair, do(pairs, reads(holdingWeb)), ""},
		{"a write of its own last run", bucketPair, do(paired, reads(holdingWeb, byNode("n1"), ofFormerRun)), ""},
	})
	check(t, func(r *rig) arbiter.Token { return r.web.Known() }, stories[arbiter.Token]{
		{"the peer's token", bucketPair, do(paired, reads(holdingWeb)), 9},
		{"the token of its own last run", bucketPair, do(paired, reads(holdingWeb, byNode("n1"), ofFormerRun)), 9},
		{"the token of its own unanswered write", bucketPair, do(paired, reads(holdingWeb, byNode("n1"))), 0},
	})
	renewed := func(r *rig) bool {
		_, seen := r.Beat("n2")
		return seen
	}
	check(t, renewed, stories[bool]{
		{"a renewal of the peer", bucketPair, do(paired, reads(holdingWeb)), true},
		{"a renewal of another node", bucketPair, do(paired, reads(holdingWeb, byNode("n9"))), false},
		{"no bucket", quorumPair, up, false},
	})
}
