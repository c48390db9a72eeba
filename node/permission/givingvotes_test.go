package permission_test

import (
	"strconv"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/node/permission"
)

// These tests pin rules S5 and S7 of docs/internals/safety.md for the member that gives votes.

func TestWhenAMemberVotes(t *testing.T) {
	votedForN3 := voted(request{From: "n3"})
	question := func(r *rig) bool {
		do(mark, votedForPeer)(r)
		want(r, "answers", count[permission.Reply](r), 1)
		return lastAnswer(r).Yes
	}
	check(t, question, stories[bool]{
		{"nothing is in the way", quorumPair, up, true},
		{"a mode without votes", vetoPair, up, false},
		{"before the start", quorumPair, unstarted, false},
		{"just started", quorumPair, joins, false},
		{"just started in mode lease", leasePair, joins, true},
		{"a witness has just started in mode lease", leasePair.as("w1"), joins, false},
		{"its file has another mode", quorumPair.agreedOn(arbiter.ModeLease), up, false},
		{"it holds", quorumPair, do(up, holds), false},
		{"its take is in doubt", leasePair, do(up, obtains, sends), false},
		{"it has voted for another node", quorumOfFive, do(up, votedForN3), false},
		{"that vote has expired", quorumOfFive, do(up, votedForN3, pass(wait)), true},
		{"that node has released", quorumOfFive, do(up, votedForN3, released("n3", 200)), true},
		{"a newer request was first", quorumPair, do(up, voted(request{ID: 200})), false},
		{"the vote for the newer request has expired", quorumPair, do(up, voted(request{ID: 200}), pass(wait)), true},
		{"a release has overtaken the request", quorumPair, do(up, released("n2", 1), released("n2", 200)), false},
		{"the same after a release of another node", quorumOfFive, do(up, released("n3", 300), released("n2", 200)), false},
		{"the release is too old to have overtaken it", quorumPair, do(up, released("n2", 200), pass(2*second)), true},
		{"a higher token was held", quorumPair, do(up, peerHolds(9)), false},
		{"a higher token was held in mode lease", leasePair, do(up, peerHolds(9)), true},
		{"it asks too, and comes second", quorumPair, do(up, obtains), true},
		{"it asks too, and comes first", quorumOfFive.as("n3"), do(up, obtains), false},
		{"it comes first, but is bound to the asker", quorumOfFive.as("n3"), do(up, votedForPeer, obtains), true},
		{"its disk fails", quorumPair, do(up, diskFails), false},
		{"lost votes, and all nodes are heard", quorumOfFive.lostVotes(), up, true},
		{"lost votes, and a node is not heard", quorumOfFive.lostVotes(), do(starts, pass(2*wait)), false},
		{"lost votes in mode lease", leasePair.lostVotes(), do(starts, pass(tick)), true},
	})
}

func TestWhichRequestsAreRefused(t *testing.T) {
	crowded := func(r *rig) {
		for i := range 5000 {
			r.Begin(strconv.Itoa(i))
		}
	}
	checkText(t, func(r *rig) string { return lastAnswer(r).Why }, stories[string]{
		{"an unknown claim", quorumPair.as("w1"), do(up, voted(request{Claim: "db"})), ""},
		{"one claim too many", quorumPair.as("w1"), do(up, crowded, voted(request{Claim: "db"})), "too many"},
		{"a known claim among too many", quorumPair.as("w1"), do(up, crowded, votedForPeer), ""},
		{"a higher priority than its own", quorumOfFive.as("n3"), do(up, obtains, voted(request{Priority: 1})), ""},
		{"a corrupt token", quorumPair, do(up, voted(request{Token: 1 << 50})), "implausibly high"},
		{"an older epoch", quorumPair, do(up, voted(request{Epoch: 2})), "an outdated list of members"},
		{"a newer epoch", quorumPair, do(up, voted(request{Epoch: 4})), "version 4"},
		{"another list", quorumPair, do(up, voted(request{Members: "another digest"})), "a different list"},
	})
}

func TestAVoteIsStoredBeforeItIsSent(t *testing.T) {
	higher := asked(request{Token: 8})
	longer := asked(request{Bind: 2 * wait})
	firstWrite := func(err error) step {
		return func(r *rig) { r.Stored(r.now, emitted[permission.StoreToken](r)[0], err) }
	}
	check(t, count[permission.Reply], stories[int]{
		{"the disk has all of it", quorumPair, do(up, votedForPeer, mark, asked(request{})), 1},
		{"a higher token", quorumPair, do(up, votedForPeer, mark, higher), 0},
		{"a longer time", quorumPair, do(up, votedForPeer, mark, longer), 0},
		{"only the lower token is stored", quorumPair, do(up, asked(request{}), higher, firstWrite(nil)), 1},
		{"only the shorter time is stored", quorumPair, do(up, asked(request{}), longer, firstWrite(nil)), 1},
		{"only the lower token has failed", quorumPair, do(up, asked(request{}), higher, firstWrite(errDisk)), 1},
		{"a failed write stores nothing", quorumPair, do(up, diskFails, votedForPeer, mark, asked(request{})), 0},
		{"released meanwhile", quorumPair, do(up, higher, released("n2", 200), mark, results), 0},
	})
}

func TestARefusalSaysHowLongAnotherNodeHasTheVote(t *testing.T) {
	check(t, func(r *rig) time.Duration { return lastAnswer(r).Bind }, stories[time.Duration]{
		{"another node", quorumOfFive, do(up, votedForPeer, pass(second), asked(request{From: "n3"})), wait - second},
		{"the asker itself", quorumOfFive, do(up, votedForPeer, asked(request{ID: 99})), 0},
	})
}

func TestToWhomAMemberIsBound(t *testing.T) {
	check(t, func(r *rig) arbiter.Bond { return r.web.Bound(r.now) }, stories[arbiter.Bond]{
		{"before the start", quorumPair, unstarted, arbiter.Bond{}},
		{"a mode without votes", vetoPair.as("w1"), starts, arbiter.Bond{}},
		{"just started", quorumPair, starts, arbiter.Bond{Forgotten: true}},
		{"by a vote", quorumPair, do(up, votedForPeer), arbiter.Bond{Node: "n2"}},
		{"by a vote for its VIP", quorumPair, do(up, getsVIP, voted(request{Claim: "db", Has: vip})), arbiter.Bond{Node: "n2"}},
	})
}

func TestWhenTheVoteForTheHolderLapses(t *testing.T) {
	check(t, func(r *rig) time.Duration { return r.in(r.web.Lapsed()) }, stories[time.Duration]{
		{"before the start", quorumPair, unstarted, never},
		{"mode quorum", quorumPair, do(up, votedForPeer), wait},
		{"in mode lease the witness decides", leasePair, do(up, votedForPeer), never},
	})
}

func TestAMemberAbstainsAfterItsStart(t *testing.T) {
	check(t, func(r *rig) bool { return r.Abstains(r.now) }, stories[bool]{
		{"before the start", quorumPair, unstarted, false},
		{"just started", quorumPair, starts, true},
		{"later", quorumPair, up, false},
		{"no majority needs it", leasePair.as("w1"), starts, false},
	})
}

func TestVotesOfEarlierRunsBarATake(t *testing.T) {
	lost := quorumOfFive.lostVotes()
	ended := quorumPair.withDisk(func(kept *permission.Restored) {
		kept.Parting = arbiter.PartingVote{For: time.Minute, Bind: wait}
		kept.Owed = []permission.Debt{debtTo("n2", thisRun)}
	})
	check(t, barToTake, stories[arbiter.ReasonCode]{
		{"a long vote", leasePair.boundFor(time.Minute), up, arbiter.ReasonWaiting},
		{"a vote that the wait for the lease covers", leasePair.boundFor(wait), starts, ""},
		{"a parting vote that is out no more", ended, starts, ""},
		{"lost votes", lost, do(starts, pass(2*wait)), arbiter.ReasonWaiting},
		{"lost votes have expired", lost, do(starts, settles, freeze(permission.LostBind)), ""},
		{"all nodes have said how long they bind", lost, do(joins, pass(tick)), ""},
		{"before the start", lost, unstarted, ""},
	})
	check(t, barToHold, stories[arbiter.ReasonCode]{
		{"a long vote ends no holding", leasePair.boundFor(time.Minute), up, ""},
		{"lost votes end no holding", lost, do(starts, pass(tick)), ""},
	})
	check(t, deadline, stories[time.Duration]{
		{"the end of the bar has a timer", lost, do(starts, settles), permission.LostBind},
		{"so has the end of a known vote", quorumPair, do(joins, pass(second)), wait - second},
		{"no bar, no timer", lost, do(joins, pass(tick)), never},
		{"no timer before the start", lost, unstarted, never},
	})
}

func TestHowLongTheNextRunIsBound(t *testing.T) {
	question := func(r *rig) time.Duration {
		r.web.Store(1)
		return last[permission.StoreToken](r).Bind.Round(tick)
	}
	check(t, question, stories[time.Duration]{
		{"before the start", quorumPair, unstarted, 0},
		{"by a vote", quorumPair, do(up, votedForPeer), wait},
		{"by a lost vote for a slow node", quorumOfFive.lostVotes(), do(joins, says("n2", slowTiming), pass(tick)), 10 * second},
	})
}

func TestWhatTheDiskKnowsOfEarlierVotes(t *testing.T) {
	type bound = permission.Bound
	for _, c := range []struct {
		name   string
		before bound
		event  func(*bound)
		after  bound
	}{
		{"they may still bind", bound{Earlier: wait}, func(b *bound) { b.Pass(wait) }, bound{Earlier: wait}},
		{"they have expired", bound{Earlier: wait}, func(b *bound) { b.Pass(2 * wait) }, bound{Earlier: time.Nanosecond}},
		{"a vote covers the lost ones", bound{Lost: true}, func(b *bound) { b.Promise(wait) }, bound{Longest: wait}},
		{"a write without a vote loses none", bound{}, func(b *bound) { b.Promise(0) }, bound{}},
	} {
		got := c.before
		c.event(&got)
		if got != c.after {
			t.Errorf("%s: %+v, want %+v", c.name, got, c.after)
		}
	}
}

func TestWhatIsStoredAheadOfAVote(t *testing.T) {
	both := do(beginsDB, learns("web", 4), learns("db", 4), pass(second))
	check(t, count[permission.StoreToken], stories[int]{
		{"no token is known", leasePair, up, 0},
		{"each holder's token, once", leasePair, do(up, both, pass(second)), 2},
		{"all at the same time", leasePair, do(up, swapsNow, freeze(renew), beginsDB, learns("web", 4), learns("db", 4), swapsNow), 2},
		{"a longer wait, once for all claims", leasePair, do(up, both, mark, says("n2", slowTiming), pass(second)), 1},
		{"not of a claim that it holds", leasePair, do(up, adopts, pass(second)), 0},
		{"not of a claim that it is about to take", leasePair, do(up, obtains, pass(second)), 0},
		{"not while it stops", leasePair, do(up, stopping, both), 0},
		{"not again soon after a failure", leasePair, do(up, diskFails, both, mark, pass(wait)), 0},
	})
}
