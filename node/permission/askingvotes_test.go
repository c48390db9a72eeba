package permission_test

import (
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/node/permission"
)

// These tests pin rules S1 and S7 of docs/internals/safety.md for the node that asks for votes.

func reviewsAs(wanted arbiter.Want, verdict arbiter.Do, w permission.Wish) step {
	return func(r *rig) { r.web.Review(r.now, wanted, verdict, w, func(string) bool { return false }) }
}

func reviews(r *rig) { reviewsAs(arbiter.WantVacant, arbiter.Obtain, permission.Wish{})(r) }

// wins asks for "web", and gets the vote of n2.
func wins(r *rig) { do(votes("n2"), obtains, results)(r) }

// boundElsewhere is the refusal of a member whose vote for another node lasts for this long.
func boundElsewhere(length time.Duration) step { return answered(arbiter.Answer{Bind: length}) }

// answersFirstRound passes on a late answer to the first request.
func answersFirstRound(yes bool, bind time.Duration) step {
	return func(r *rig) {
		answered(arbiter.Answer{ID: emitted[permission.Ask](r)[0].Request.ID, Yes: yes, Bind: bind})(r)
	}
}

func TestHowLongVotesPermit(t *testing.T) {
	lateVote := answersFirstRound(true, wait)
	check(t, func(r *rig) time.Duration { return r.in(r.web.Grant(r.now).Until) }, stories[time.Duration]{
		{"from the request", quorumPair, do(up, obtains, freeze(tick), lateVote), hold - tick},
		{"a refusal that names a time", quorumPair, do(up, obtains, boundElsewhere(wait)), never},
		{"no majority", quorumOfFive, do(up, wins), never},
		{"a majority is too few in mode lease", leaseOfThree, do(up, losesEtcd, wins), never},
		{"all nodes in mode lease", leaseOfThree, do(up, losesEtcd, votes("n3"), wins), hold},
		{"it has voted for another node since", quorumPair, do(up, obtains, votedForPeer, lateVote), never},
		{"a late vote shortens nothing", quorumPair, do(up, adopts, renews, pass(renew), votes("w1"), renews, results, lateVote), hold},
		{"a vote for other addresses", quorumPair, do(up, adopts, pass(second), renews, getsVIP, renews, lateVote), hold - second},
		{"a vote for a bid that was replaced", quorumPair, do(up, obtains, learns("web", 9), takes, lateVote), never},
	})
}

func TestABallotCountsOnlyVotersInAnOpenRound(t *testing.T) {
	r := quorumPair.prepare(t)
	ballot := permission.NewBallot(r.Timing(), []string{"n2"}, 1)
	ballot.Open(r.now, 1)
	ballot.Grant("n9")
	want(r, "won by a stranger", ballot.Won(), false)
	ballot.Grant("n2")
	want(r, "won by the voter", ballot.Won(), true)
	ballot.End()
	ballot.Grant("n2")
	want(r, "won after its end", ballot.Won(), false)
	want(r, "the permission after its end", r.in(ballot.Until()), never)
}

func TestWhenANodeAsksForVotes(t *testing.T) {
	third := obtainsAs(permission.Wish{Before: 2})
	reloads := func(r *rig) { r.Retime(r.now, r.Timing()) }
	away := do(up, losesEtcd)
	leased := do(up, leases, swapsNow)
	check(t, requests(arbiter.RequestPromise), stories[int]{
		{"others go first", quorumPair, do(up, third), 0},
		{"its turn has come", quorumPair, do(up, third, pass(renew), third), 1},
		{"the claim was offered to it", quorumPair, do(up, obtainsAs(permission.Wish{Before: 2, Offered: true})), 1},
		{"once in each period", quorumPair, do(up, holds, pass(2*renew)), 2},
		{"at once for a new address", quorumPair, do(up, adopts, renews, getsVIP, renews), 2},
		{"not for a reload with the same timing", quorumPair, do(up, adopts, renews, reloads, renews), 1},
		{"again if the answers are overdue", quorumPair, do(up, obtains, pass(renew), takes), 2},
		{"the lease is free", leasePair, do(up, obtains), 0},
		{"the lease is not free", leasePair, do(up, peerLeases, obtains), 1},
		{"the witness is silent", leasePair, do(away, obtains), 1},
		{"a removed node may still hold", leasePair.after("n1 n2 n3"), do(joins, losesEtcd, obtains), 0},
		{"another node is stopping its services", leasePair, do(away, obtainsAs(permission.Wish{Stopping: true})), 0},
		{"that node has offered the claim", leasePair, do(away, obtainsAs(permission.Wish{Stopping: true, Offered: true})), 1},
		{"its lease is renewed", leasePair, do(leased, renews), 0},
		{"a renewal has failed", leasePair, do(leased, etcdAway, pass(renew+tick), renews), 1},
		{"its lease is running out", leasePair, do(leased, freeze(hold-renew), renews), 1},
	})
}

func TestWhenARoundIsGivenUp(t *testing.T) {
	asking := do(up, obtains)
	gaveUp := do(asking, pass(renew), reviews, pass(renew))
	again := do(mark, obtains, pass(renew), reviews)
	check(t, requests(arbiter.RequestReleased), stories[int]{
		{"it may still succeed", quorumPair, do(asking, refuses("n2"), reviews), 0},
		{"too many refuse", quorumPair, do(asking, refuses("n2"), refuses("w1"), reviews), 1},
		{"nobody answers", quorumPair, gaveUp, 1},
		{"it was won", quorumPair, do(up, wins, pass(renew), reviews), 0},
		{"the claim is being taken", quorumPair, do(up, wins, reviewsAs(arbiter.WantVacant, arbiter.Hold, permission.Wish{})), 0},
		{"the claim is refused", quorumPair, do(asking, reviewsAs(arbiter.WantVacant, arbiter.Refuse, permission.Wish{})), 1},
		{"a voter is still bound", quorumPair, do(asking, boundElsewhere(tick), reviews), 0},
		{"that voter is free now", quorumPair, do(asking, boundElsewhere(tick), pass(tick), reviews), 1},
		{"a late vote makes it patient", quorumPair, do(gaveUp, answersFirstRound(true, wait), again), 0},
		{"a late refusal does not", quorumPair, do(gaveUp, answersFirstRound(false, wait), again), 1},
		{"nor does a late yes that is no vote", quorumPair, do(gaveUp, answersFirstRound(true, 0), again), 1},
		{"nor does a vote in time", quorumOfFive, do(up, wins, pass(renew), reviews), 1},
	})
}

func TestWhenItIsANodesTurn(t *testing.T) {
	const turn = renew / 8
	asking := do(up, obtains)
	refused := do(asking, refuses("n2"), refuses("w1"))
	offered := reviewsAs(arbiter.WantOffered, arbiter.Obtain, permission.Wish{Offered: true})
	check(t, func(r *rig) time.Duration { return r.in(r.web.Turn()) }, stories[time.Duration]{
		{"a mode without votes", vetoPair, do(asking, reviews), never},
		{"after two others", quorumPair, do(up, obtainsAs(permission.Wish{Before: 2})), 2 * turn},
		{"when a voter is free", quorumPair, do(asking, boundElsewhere(second)), second},
		{"a vote does not move it", quorumOfFive, do(up, wins), 0},
		{"nor does a plain refusal", quorumPair, do(asking, pass(tick), refuses("n2")), -tick},
		{"nor does the refusal of another round", quorumPair, do(asking, answered(arbiter.Answer{ID: 1, Bind: second})), 0},
		{"after a failure", quorumPair, do(refused, reviews), turn},
		{"sooner after an offer", quorumPair, do(refused, offered), turn / 8},
		{"sooner if a voter is free sooner", quorumPair, do(refused, boundElsewhere(turn/2), reviews), turn / 2},
		{"not later if it is free later", quorumPair, do(refused, boundElsewhere(second), reviews), turn},
		{"it wants the claim no more", quorumPair, do(asking, reviewsAs(arbiter.WantNone, arbiter.Refuse, permission.Wish{})), never},
	})
}
