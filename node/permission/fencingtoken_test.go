package permission_test

import (
	"strconv"
	"testing"

	"github.com/solovip/solovip/arbiter"
)

// These tests pin rule S10 of docs/internals/safety.md.

func TestWithWhichTokenAClaimIsTaken(t *testing.T) {
	granted := do(up, obtains, pass(tick))
	check(t, (*rig).takenToken, stories[arbiter.Token]{
		{"by votes", quorumPair, do(up, learns("web", 4), wins), 5},
		{"not before the votes", quorumPair, do(up, obtains), 0},
		{"not with a token that a voter knew", quorumPair, do(up, obtains, answered(arbiter.Answer{Yes: true, Bind: wait, Token: 1})), 0},
		{"by lease", leasePair, granted, 1},
		{"not by a lease below a known token", leasePair, do(granted, learns("web", 4)), 0},
		{"not by a lease with the token of a vote", leasePair, do(granted, answered(arbiter.Answer{Token: 1})), 0},
		{"not by a lease with a spent token", leasePair, do(granted, func(r *rig) { r.web.Spend(1) }), 0},
		{"by the bucket", bucketPair, do(alone, learns("web", 4), takeUnderWay, lands), 5},
		{"not by a write with a known token", bucketPair, do(alone, takeUnderWay, lands, learns("web", 1)), 0},
		{"above a claim that is not configured", vetoPair, do(up, answered(arbiter.Answer{Claim: "db", Token: 8})), 9},
		{"whatever another configured claim has", vetoPair, do(up, beginsDB, takes, learns("db", 8)), 1},
	})
}

func TestEachReportOfAHugeTokenCountsForAPart(t *testing.T) {
	const huge = 5 << 32
	report := reportsClaims(arbiter.ClaimReport{Claim: "web", Token: huge}, arbiter.ClaimReport{Claim: "db", Token: 1})
	check(t, func(r *rig) arbiter.Token { return r.web.Known() }, stories[arbiter.Token]{
		{"one report", quorumPair, do(up, report), 1 << 32},
		{"many reports", quorumPair, do(up, report, pass(second)), huge},
	})
}

func TestTokensOfOtherClaimsAreStored(t *testing.T) {
	remembers := do(func(r *rig) { r.Remember() }, results)
	diskWorks := func(r *rig) { r.diskErr = nil }
	manyNames := func(r *rig) {
		for i := range 5000 {
			r.Learn(strconv.Itoa(i), 0)
		}
	}
	check(t, func(r *rig) arbiter.Token { return r.Begin("db").Durable() }, stories[arbiter.Token]{
		{"the disk works", quorumPair, do(learns("db", 4), remembers), 4},
		{"the disk fails", quorumPair, do(learns("db", 4), diskFails, remembers), 0},
		{"the disk works again", quorumPair, do(learns("db", 4), diskFails, remembers, diskWorks, remembers), 4},
		{"names without a token take no room", quorumPair, do(manyNames, learns("db", 4), remembers), 4},
	})
}
