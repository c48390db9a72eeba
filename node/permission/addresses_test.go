package permission_test

import (
	"testing"
	"time"

	"github.com/solovip/solovip/node/permission"
	"github.com/solovip/solovip/witness"
	"github.com/solovip/solovip/witness/bucket"
)

// These tests pin rule S21 of docs/internals/safety.md.

func TestWhenAnAddressIsRefusedUnderAnotherName(t *testing.T) {
	ready := do(getsVIP, up)
	votedWithVIP := voted(request{From: "n3", Has: vip})
	refused := func(claim string) func(*rig) bool {
		return func(r *rig) bool {
			asked := r.web
			if claim != "web" {
				asked = r.Begin(claim)
			}
			return asked.Unavailable(r.now, request{From: "n2", Claim: claim, Has: vip}) != ""
		}
	}
	check(t, refused("db"), stories[bool]{
		{"before the start", quorumPair, getsVIP, false},
		{"it is only configured", quorumPair, ready, false},
		{"it is only configured, without votes", vetoPair, ready, false},
		{"it is only configured, with a bucket", bucketPair, ready, false},
		{"it is held", quorumPair, do(ready, adopts), true},
		{"the claim is held without it", quorumPair, do(ready, adopts, func(r *rig) { r.web.Has(r.now, nil) }), false},
		{"a take is in doubt", leasePair, do(ready, obtains, sends), true},
		{"votes are asked for", quorumPair, do(ready, obtains), true},
		{"the bucket is asked", bucketPair, do(ready, obtainsAs(permission.Wish{Before: 1})), true},
		{"another node has the vote", quorumOfFive, do(up, votedWithVIP), true},
		{"that node has given the address up", quorumOfFive, do(up, votedWithVIP, voted(request{From: "n3"})), false},
	})
	check(t, refused("web"), stories[bool]{
		{"it is held under the same name", quorumPair, do(ready, adopts), false},
		{"the vote is under the same name", quorumOfFive, do(up, votedWithVIP), false},
	})
	check(t, func(r *rig) bool { return lastAnswer(r).Yes }, stories[bool]{
		{"no vote for an address that is held", quorumPair, do(ready, adopts, voted(request{Claim: "db", Has: vip})), false},
	})
}

func TestWhenAnAddressLacksPermission(t *testing.T) {
	added := do(up, adopts, getsVIP, renews)
	check(t, func(r *rig) bool { return r.web.Unrecorded(r.now, vip) }, stories[bool]{
		{"a mode without permission", vetoPair, added, false},
		{"a forced takeover", quorumPair, do(up, forced, getsVIP), false},
		{"no vote has named it", quorumPair, added, true},
		{"a vote has named it", quorumPair, do(added, votes("n2"), results), false},
		{"a late vote has named it", quorumPair, do(added, pass(renew), renews, answersFirstRound(true, wait)), false},
		{"another node has this one's vote", quorumPair, do(up, voted(request{Claim: "db", Has: vip}), getsVIP, wins), true},
		{"the lease does not list it", leasePair, do(up, leases, getsVIP), true},
		{"the lease lists it", leasePair, do(up, getsVIP, leases), false},
		{"a renewal at the bucket has named it", bucketPair, do(alone, holds, getsVIP, pass(second)), true},
		{"the bucket has had it for a whole wait", bucketPair, do(alone, holds, getsVIP, pass(2*bucket.Wait)), false},
	})
}

func TestTheWitnessShowsAnAddressUnderAnotherName(t *testing.T) {
	question := func(r *rig) bool {
		_, elsewhere := r.web.Elsewhere(r.now, vip)
		want(r, "the files differ", r.Differ(), elsewhere)
		return elsewhere
	}
	check(t, question, stories[bool]{
		{"another name", leasePair, do(getsVIP, up, recorded(witness.ClaimRecord{Claim: "db", Has: vip})), true},
		{"the same name", leasePair, do(getsVIP, up, recorded(witness.ClaimRecord{Has: vip})), false},
		{"mode quorum", quorumPair, do(getsVIP, up), false},
	})
}

func TestHowLongTheLastReportCounts(t *testing.T) {
	check(t, func(r *rig) time.Duration { return r.Counts(2*wait) - r.Fresh() }, stories[time.Duration]{
		{"for as long as votes last", quorumPair, starts, 2 * wait},
		{"the witness knows better", leasePair, starts, 0},
	})
}
