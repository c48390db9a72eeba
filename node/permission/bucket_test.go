package permission_test

import (
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/node/permission"
	"github.com/solovip/solovip/status"
	"github.com/solovip/solovip/witness/bucket"
)

// These tests pin rules S30 and S31 of docs/internals/safety.md.

var pairedElsewhere = bucketPair.withDisk(func(kept *permission.Restored) { kept.Enrolled.Bucket = "s3://other/pair" })

func TestWhyTheBucketHasNoVote(t *testing.T) {
	const noPair = "exactly two nodes and no witness"
	refused := do(alone, storeRefuses, bids, bids, underWay(bucket.Bid, obtains), lands)
	pairedBefore := bucketPair.withDisk(func(kept *permission.Restored) {
		former := bucketPair.prepare(t)
		paired(former)
		kept.Enrolled = enrolled(former)
	})
	question := func(r *rig) string {
		why := textOf(r.Bucket.Trouble())
		want(r, "the status says", snapshot(r).Bucket.Why, why)
		return why
	}
	checkText(t, question, stories[string]{
		{"it has one", bucketPair, paired, ""},
		{"three nodes", bucketPair.of("n1 n2 n3"), paired, noPair},
		{"a witness", bucketPair.of("n1 n2 w1"), do(readsFail, paired), noPair},
		{"this node is no member", bucketPair.of("n2"), paired, noPair},
		{"the peer sees another object", bucketPair, do(storePasses, up), "same object in the bucket"},
		{"a next list is accepted", bucketPair, do(paired, proposed(1, nextList("n1 n2 n3"))), "in progress"},
		{"a next list is being stored", bucketPair, do(paired, diskStalls, agrees("n1 n2 n3", "")), "in progress"},
		{"the object has a newer epoch", bucketPair, do(paired, reads(ofEpoch(4))), "have changed"},
		{"the peer writes", bucketPair, do(paired, reads()), ""},
		{"a stranger writes", bucketPair, do(paired, reads(byNode("n9"))), "a different cluster"},
		{"a former member has written", bucketPair, do(paired, reads(byNode("n9"), ofEpoch(2))), ""},
		{"a new cluster has no object yet", bucketPair.fresh(), do(starts, storePasses, pass(tick)), "same object in the bucket"},
		{"the race is not over", pairedBefore, up, "not finished"},
		{"nothing was read yet", pairedBefore, pairs, "not finished"},
		{"the store has lied", bucketPair, do(readsFail, paired, storeLies), errLies.Error()},
		{"one error", bucketPair, do(paired, readsFail, nextOperation), ""},
		{"two errors", bucketPair, do(paired, readsFail, nextOperation, nextOperation), errStore.Error()},
		{"only writes fail", bucketPair, do(alone, writesFail, bids, bids), errStore.Error()},
		{"each swap is refused", bucketPair, refused, "refuses"},
		{"a failed read excuses no refusal", bucketPair, do(refused, readsFail, nextOperation), "refuses"},
	})
}

func TestWhenAPairingIsStored(t *testing.T) {
	question := func(r *rig) bool {
		r.run(2 * second)
		return strings.HasPrefix(enrolled(r).Bucket, "s3://site/pair")
	}
	check(t, question, stories[bool]{
		{"both see the same record", bucketPair, pairs, true},
		{"it replaces another one", pairedElsewhere, pairs, true},
		{"the peer sees none", bucketPair, joins, false},
		{"the peer has another list", bucketPair, do(written(), pairs, says("n2", otherList)), false},
		{"the peer has stopped", bucketPair, do(written(), pairs, peerSeesObject, stops("n2")), false},
		{"the peer's report is old", bucketPair, do(written(), pairs, says("n2", seesFirst), dies("n2"), freeze(wait)), false},
		{"the record is of another epoch", bucketPair, do(written(ofEpoch(2)), writesFail, pairs), false},
		{"neither reports a record", bucketPair, do(written(), joins, storeLies), false},
	})
	check(t, count[permission.StoreMembers], stories[int]{{"it is stored once", bucketPair, paired, 1}})
}

// seesFirst reports a record that was written before any report.
func seesFirst(report *arbiter.Report) { report.Store = 1 }

func TestWhenANodeReportsTheRecord(t *testing.T) {
	check(t, func(r *rig) bool { return r.Store() != 0 }, stories[bool]{
		{"before the pairing", bucketPair, up, true},
		{"after it", bucketPair, paired, true},
		{"its disk names another bucket", pairedElsewhere, do(diskStalls, paired), false},
		{"the store has lied", bucketPair, do(paired, storeLies), false},
	})
}

func TestWhenAnIdleNodeWrites(t *testing.T) {
	later := do(drops, pass(second), storeWorks, mark, pass(3*bucket.ReadEvery))
	check(t, func(r *rig) bool { return lastWrite(r).Purpose == bucket.Probe }, stories[bool]{
		{"there is no object", bucketPair, up, true},
		{"the peer is not heard", bucketPair, do(starts, pass(wait)), false},
		{"the store has lied", bucketPair, do(storeLies, up), false},
		{"the record is in order", bucketPair, do(written(), paired), false},
		{"the record is a minute old", bucketPair, do(written(), paired, freeze(bucket.ProbeEvery), pass(second)), true},
		{"it was reported a minute ago", bucketPair, do(paired, written(), pass(tick), mark, freeze(time.Minute), pass(second)), true},
		{"the record is not whole", bucketPair, do(written(notWhole), up), true},
		{"the record is of another epoch", bucketPair, do(written(ofEpoch(2)), up), true},
		{"its writes have worked", bucketPair, do(alone, bids, later), false},
		{"its writes have failed", bucketPair, do(alone, writesFail, bids, later), true},
		{"its writes were slow", bucketPair, do(alone, writesLag, bids, later), true},
		{"they have failed, and could permit nothing", bucketPair, do(alone, writesFail, bids, storeLies, later), false},
	})
}

func TestWhenAnIdleNodeReads(t *testing.T) {
	check(t, deadline, stories[time.Duration]{
		{"seldom", bucketPair, do(paired, nextOperation), bucket.ReadEvery},
		{"often until the peer sees the record", bucketPair, do(written(), up, nextOperation), bucket.WriteEvery},
		{"no timer lies in the past", bucketPair, do(alone, freeze(time.Minute)), never},
	})
}

func TestWhenARecordIsWhole(t *testing.T) {
	check(t, func(r *rig) bool { return lastWrite(r).Whole }, stories[bool]{
		{"the peer is heard", bucketPair, paired, true},
		{"who last ran a service is being stored", bucketPair.whole(), do(diskStalls, runsService, pairs, pass(renew)), false},
		{"that could not be stored", bucketPair, do(diskFails, runsService, pairs, pass(renew)), false},
		{"it follows a whole one", bucketPair, do(alone, reads(), bids), true},
		{"it follows one without a number", bucketPair, do(alone, reads(numbered(0)), bids), true},
		{"the object was deleted", bucketPair, do(alone, objectDeleted, bids), false},
		{"the object was restored", bucketPair, do(alone, reads(), reads(numbered(5)), bids), false},
	})
}

func TestWhatCountsAsAnAnswerOfTheStore(t *testing.T) {
	stray := func(r *rig) { r.Bucket.Done(r.now, bucket.Result{ID: 1}) }
	question := func(r *rig) bool { return r.Bucket != nil && snapshot(r).Bucket.AnsweredMS >= 0 }
	check(t, question, stories[bool]{
		{"a read", bucketPair, do(starts, pass(tick)), true},
		{"an error", bucketPair, do(starts, readsFail, pass(tick)), false},
		{"a result that was not asked for", bucketPair, do(starts, stray), false},
		{"a result without a bucket", quorumPair, do(starts, storePasses, stray), false},
	})
}

func TestWhatTheOperatorHearsOfTheBucket(t *testing.T) {
	out := do(paired, storeUntried, pass(second))
	check(t, messages("cannot vote"), stories[int]{
		{"nothing before the start", bucketPair, settles, 0},
		{"nothing of a normal start", bucketPair, paired, 0},
		{"a failure, once", bucketPair, out, 1},
	})
	check(t, messages("can vote"), stories[int]{{"its end, once", bucketPair, do(out, storePasses, pass(second)), 1}})
	check(t, messages("deleted"), stories[int]{
		{"a deleted object", bucketPair, do(paired, objectDeleted, nextOperation), 1},
		{"a restored object", bucketPair, do(paired, reads(), reads(numbered(5))), 1},
	})
	check(t, func(r *rig) bool { return r.States(r.now)[0].Event.What == status.BucketOut }, stories[bool]{
		{"no event at the start", bucketPair, pairs, false},
		{"an event for a failure", bucketPair, out, true},
		{"none after its end", bucketPair, do(out, storePasses), false},
	})
}
