package permission_test

import (
	"testing"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/node/permission"
)

// These tests pin rule S18 of docs/internals/safety.md for the agreement on a next list in mode quorum.

func nextList(names string) *arbiter.Members {
	list := listOf(arbiter.ModeQuorum, names)
	list.Epoch++
	return &list
}

// proposed passes on a proposal of n2. Without a list it asks for a pledge.
func proposed(number uint64, list *arbiter.Members) step {
	return voted(request{Kind: arbiter.RequestMembers, Proposal: &arbiter.Proposal{Number: number, By: "n2", Members: list}})
}

// consents is a yes to the last proposal, from a member that has accepted a list with this number before.
func consents(name string, number uint64, list *arbiter.Members) step {
	return do(answered(arbiter.Answer{From: name, Yes: true, Proposal: &arbiter.Proposal{Number: number, Members: list}}), pass(tick))
}

func TestWhichProposalsAMemberAccepts(t *testing.T) {
	const invalid = "the proposed list of members is invalid"
	question := func(r *rig) string {
		r.run(tick)
		if lastAnswer(r).Yes {
			return "yes"
		}
		return lastAnswer(r).Why
	}
	outdated := asked(request{Kind: arbiter.RequestMembers, Epoch: 2, Proposal: &arbiter.Proposal{}})
	skips := nextList("n1 n2")
	skips.Epoch++
	checkText(t, question, stories[string]{
		{"a question for its list", quorumPair, do(up, diskStalls, asked(request{Kind: arbiter.RequestMembers})), "yes"},
		{"the next list", quorumPair, do(up, proposed(1, nextList("n1 n2"))), "yes"},
		{"no answer before it is stored", quorumPair, do(up, diskStalls, proposed(1, nil)), ""},
		{"from another epoch", quorumPair, do(up, outdated), "an outdated list of members"},
		{"it is storing a newer list", quorumPair, do(up, diskStalls, agrees("n1 n2", ""), proposed(1, nil)), "about to use"},
		{"its list does not count yet", quorumPair.after("n1"), do(joins, proposed(1, nil)), "has just changed"},
		{"it is pledged to a higher one", quorumPair, do(up, proposed(2, nil), pass(tick), proposed(1, nil)), "in progress"},
		{"it may hold by the bucket", bucketPair, do(alone, takeUnderWay, lands, proposed(1, nil)), "the bucket's vote"},
		{"an epoch is skipped", quorumPair, do(up, proposed(1, skips)), invalid},
		{"no node is left", quorumPair.of("n2 w1").as("w1"), do(up, proposed(1, nextList("w1"))), invalid},
		{"two members differ", quorumPair, do(up, proposed(1, nextList("n1 n3 w1"))), invalid},
	})
}

func TestWhenAMemberProposes(t *testing.T) {
	change := do(edits("n1 n2 n3 w1"), pass(3*tick))
	unfounded := do(joins, says("n2", otherList), says("w1", otherList), pass(2*wait))
	check(t, requests(arbiter.RequestMembers), stories[int]{
		{"once at a time", quorumPair, do(up, change), 1},
		{"again without an answer", quorumPair, do(up, change, pass(renew)), 2},
		{"not at a first start", quorumPair.unagreed().boundFor(wait), do(unfounded, change), 0},
		{"not before its list counts", quorumPair, do(up, agrees("n1 n2 w1", "n1"), change), 0},
		{"not while its disk is behind", quorumPair, do(up, diskStalls, change), 0},
	})
}

func TestWhichListIsProposed(t *testing.T) {
	question := func(r *rig) string {
		list := last[permission.Ask](r).Request.Proposal.Members
		if list == nil {
			return "none"
		}
		present, _ := r.Members()
		return present.Changes(*list)[0].About()
	}
	asking := do(up, commands(adding("n5")), pass(tick))
	yes := consents("n2", 0, nil)
	blank := &arbiter.Proposal{}
	withoutN4 := consents("n2", 2, nextList("n1 n2 n3 w1"))
	givesUp := freeze(permission.ChangeWithin)
	check(t, question, stories[string]{
		{"a majority has pledged", quorumPair, do(asking, yes), "n5"},
		{"a minority", quorumOfFive, do(asking, yes), "none"},
		{"a stranger", quorumPair, do(asking, consents("n9", 0, nil)), "none"},
		{"a refusal", quorumPair, do(asking, answered(arbiter.Answer{Proposal: blank})), "none"},
		{"a yes to another request", quorumPair, do(asking, answered(arbiter.Answer{ID: 1, Yes: true, Proposal: blank})), "none"},
		{"a yes without a pledge", quorumPair, do(asking, answered(arbiter.Answer{Yes: true})), "none"},
		{"the command has given up", quorumPair, do(asking, givesUp, yes), "none"},
		{"the list that was accepted last", quorumOfFive, do(asking, withoutN4, consents("n3", 1, nextList("n1 n2 n3 n4"))), "n4"},
		{"a number without a list hides none", quorumOfFive, do(asking, withoutN4, consents("n3", 3, nil)), "n4"},
	})
	unasked := func(r *rig) {
		r.Answered(r.now, arbiter.Answer{From: "n2", Claim: arbiter.AboutMembers, Yes: true, Proposal: blank})
	}
	check(t, epochOf, stories[uint64]{
		{"pledges change nothing", quorumPair, do(asking, yes), 3},
		{"a majority accepts", quorumPair, do(asking, yes, yes), 4},
		{"a yes without a proposal", quorumPair, do(up, unasked, pass(tick)), 3},
	})
}

func TestAnEditThatIsDoneDoesNotUndoALaterChange(t *testing.T) {
	r := quorumOfFive.inFile("n1 n2 n3").prepare(t)
	do(up, commands(adding("n5")), pass(permission.ChangeWithin+second))(r) // this proposal may still succeed
	do(edits("n1 n2 n3 n4"), pass(second), mark, agrees("n1 n2 n3 w1", ""), pass(wait))(r)
	want(r, "proposals", requests(arbiter.RequestMembers)(r), 0)
}
