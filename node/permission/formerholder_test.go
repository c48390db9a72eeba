package permission_test

import (
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/witness"
	"github.com/solovip/solovip/witness/bucket"
)

// These tests pin rule S8 of docs/internals/safety.md: a new holder waits while guarded services of a former one may still be stopping.

const guardLimit = 4 * second

func TestWhenServicesOfAFormerHolderMayRun(t *testing.T) {
	// What it takes to know that they are off.
	const (
		nothing     = "nothing"
		anyOffer    = "an offer"
		recentOffer = "a recent offer"
		theWait     = "the whole wait"
	)
	question := func(r *rig) string {
		switch {
		case !r.web.FormerMayRun(r.now, guardLimit, false):
			return nothing
		case r.web.FormerReleased(r.now, guardLimit, false):
			return anyOffer
		case r.web.FormerReleased(r.now, guardLimit, true):
			return recentOffer
		}
		return theWait
	}
	long := do(up, pass(guardLimit))
	settled := func(r *rig) { r.web.Settled() }
	etcdRestarts := func(r *rig) { r.etcd.Term++ }
	afterVote := do(long, votedForPeer, pass(wait), peerReleases, leases)
	unsettled := func(r *rig) { r.web.Released(r.now, request{ID: 200, From: "n2", Claim: "web", Unsettled: true}) }
	check(t, question, stories[string]{
		{"a mode without permission", vetoPair, long, nothing},
		{"mode quorum", quorumPair, do(long, wins), anyOffer},
		{"a forced takeover", leasePair, do(long, forced), anyOffer},
		{"all nodes have voted", leasePair, do(up, adopts), nothing},
		{"a removed node has not voted", leasePair.after("n1 n2 n3"), do(up, adopts), anyOffer},
		{"a released lease", leasePair, do(long, peerReleases, leases), nothing},
		{"an expired lease", leasePair, do(long, peerLeases, pass(wait), leases), theWait},
		{"an expired lease is settled", leasePair, do(long, peerLeases, pass(wait), leases, settled), nothing},
		{"a released lease is unsettled", leasePair, do(long, peerReleases, leases, func(r *rig) { r.web.Unsettle() }), theWait},
		{"its last run may have voted", leasePair, do(up, peerReleases, leases), anyOffer},
		{"the witness may have been restored", leasePair, do(long, etcdRestarts, peerReleases, pass(wait), leases), recentOffer},
		{"the peer may have held by a vote", leasePair, afterVote, theWait},
		{"it has released that holding", leasePair, do(afterVote, released("n2", 200)), nothing},
		{"it has released an earlier one", leasePair, do(afterVote, released("n2", 50)), theWait},
		{"it has released it unsettled", leasePair, do(afterVote, unsettled), theWait},
		{"that holding is settled", leasePair, do(afterVote, settled), nothing},
	})
	check(t, func(r *rig) bool { return r.web.FormerStopped(r.now, guardLimit) }, stories[bool]{
		{"a release ends a wait", leasePair, do(afterVote, released("n2", 200)), true},
		{"a lease alone ends no wait", leasePair, afterVote, false},
		{"the loss of the lease ends no wait", leasePair, do(afterVote, freeze(hold)), false},
	})
}

func TestHowLongGuardedServicesTakeToStop(t *testing.T) {
	allowed := witness.WaitFor(guardLimit, 0)
	check(t, func(r *rig) time.Duration { return r.web.GuardLimit() }, stories[time.Duration]{
		{"by a report", quorumPair, do(up, reportsClaims(arbiter.ClaimReport{Claim: "web", GuardLimit: guardLimit})), allowed},
		{"by a voter", quorumPair, do(up, answered(arbiter.Answer{GuardLimit: guardLimit})), allowed},
		{"by the witness", leasePair, do(up, recorded(witness.ClaimRecord{GuardMS: guardLimit.Milliseconds()})), allowed},
		{"by the bucket", bucketPair, do(paired, reads(slowGuards)), allowed},
	})
	check(t, func(r *rig) int64 { return r.etcd.Claims["web"].Record.GuardMS }, stories[int64]{
		{"the witness gets this node's", leasePair, do(up, hasGuards, leases), guardLimit.Milliseconds()},
	})
	check(t, func(r *rig) int64 { return lastWrite(r).Claims["web"].GuardMS }, stories[int64]{
		{"the bucket gets this node's", bucketPair, do(hasGuards, paired), guardLimit.Milliseconds()},
		{"the bucket keeps that of a silent peer", bucketPair, do(alone, reads(slowGuards), bids), guardLimit.Milliseconds()},
		{"a peer that is heard speaks for itself", bucketPair, do(paired, reads(slowGuards), bids), 0},
	})
}

func hasGuards(r *rig) { r.web.Guards(guardLimit) }

func slowGuards(record *bucket.Record) {
	record.Claims["web"] = bucket.Claim{GuardMS: guardLimit.Milliseconds()}
}
