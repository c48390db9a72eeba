package permission_test

import (
	"cmp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/node/permission"
)

// These tests pin rule S18 of docs/internals/safety.md. agreement_test.go has the agreement on a list in mode quorum.

func adding(name string) arbiter.Change   { return arbiter.Change{Add: memberNamed(name)} }
func removing(name string) arbiter.Change { return arbiter.Change{Remove: name} }

// commands asks for changes that have to be accepted.
func commands(changes ...arbiter.Change) step {
	return func(r *rig) {
		_, err := r.Change(r.now, changes...)
		want(r, "the command fails", err, nil)
	}
}

func TestWhatANewMemberWaitsFor(t *testing.T) {
	newcomer := leasePair.after("n2")
	follows := peerRecord(hold, 3)
	counted := newcomer.withDisk(func(kept *permission.Restored) { kept.Enrolled.Settled = true })
	checkText(t, func(r *rig) string { return r.Bar(r.now, false).Text }, stories[string]{
		{"the witness", newcomer, do(etcdAway, up), "until the witness has answered"},
		{"a node of the previous list", newcomer, up, "Start one of these nodes (n2)"},
		{"the votes of that node", newcomer, do(up, follows, pass(wait)), "have expired"},
		{"they have expired", newcomer, do(up, follows, pass(wait+second)), ""},
		{"the list has counted before", counted, starts, ""},
		{"there is no previous list", leasePair.after(""), up, ""},
		{"an old member does not wait", leasePair.after("n1"), starts, ""},
		{"mode quorum", quorumPair.after("n2"), do(starts, pass(wait-tick)), "a few seconds"},
		{"mode quorum after the wait", quorumPair.after("n2"), do(starts, pass(wait)), ""},
	})
	check(t, func(r *rig) bool { return enrolled(r).Settled }, stories[bool]{
		{"the disk notes that a list counts", leasePair.after("n1"), up, true},
		{"not while a lasting vote is out", owing("").after("n1"), do(starts, pass(2*wait)), false},
		{"not for the list after it", quorumPair, do(up, agrees("n1 n2", "n1 n2")), false},
	})
}

func TestWhenTheWitnessGetsTheNextList(t *testing.T) {
	change := do(commands(adding("n3")), pass(second))
	check(t, etcdEpoch, stories[uint64]{
		{"the present one counts", leasePair.after("n1"), do(up, change), 4},
		{"it does not count yet", leasePair.after("n1"), do(joins, change), 3},
		{"the command has given up", leasePair, do(up, etcdAway, change, freeze(permission.ChangeWithin), etcdBack, pass(wait)), 3},
	})
}

func TestWhenARemovedNodeMayStillHold(t *testing.T) {
	three := quorumPair.of("n1 n2 n3")
	unheard := do(starts, pass(wait), agrees("n1 n2", ""), pass(wait))
	peerFollows := do(hears("n2"), pass(tick))
	check(t, func(r *rig) bool { return !r.web.AllAnswer(r.now, 0) }, stories[bool]{
		{"nobody was removed", three, do(joins, pass(tick)), false},
		{"a node was added", three, do(up, agrees("n1 n2 n3 n4", "n1 n2 n3")), false},
		{"a witness was removed", quorumPair, do(up, agrees("n1 n2", "n1 n2")), false},
		{"a node was removed", three, do(up, agrees("n1 n2", "")), true},
		{"one that this member did not know", three, do(up, agrees("n1 n2 n3", "n1 n2 n3 n4")), true},
		{"its votes have expired", three, unheard, false},
		{"a member may have voted for it until now", three, do(unheard, peerFollows), true},
		{"that vote has expired, too", three, do(unheard, peerFollows, pass(wait)), false},
		{"in mode lease it needs this node's vote", leaseOfThree, do(unheard, peerFollows), false},
	})
	check(t, func(r *rig) string { return r.Unmet() }, stories[string]{
		{"the nodes that stay are not forgotten", three, do(up, agrees("n1 n2", "")), ""},
	})
	check(t, barToTake, stories[arbiter.ReasonCode]{{
		"nor is the timing of one that has a lasting vote", owing("n1 n2 n3"),
		do(joins, says("n3", slowTiming), dies("n3"), agrees("n1 n2", ""), trusts, pass(4*wait)), arbiter.ReasonWaiting,
	}})
}

func TestWhichChangesAreAccepted(t *testing.T) {
	const (
		accepted = "accepted"
		strands  = "no node could hold"
	)
	answer := func(changes ...arbiter.Change) func(*rig) string {
		return func(r *rig) string {
			text, err := r.Change(r.now, changes...)
			_, waits, _ := strings.Cut(text, "the change is waiting")
			return cmp.Or(textOf(err), waits, accepted)
		}
	}
	relayed := func(name, via string) step {
		return func(r *rig) { r.Heard(r.now, *r.reports[name], arbiter.Path{Via: via}) }
	}
	onlyThrough := func(via string) step {
		return do(freeze(second), relayed("n2", via), freeze(second), relayed("n2", via))
	}
	checkText(t, answer(adding("n3")), stories[string]{
		{"mode lease", leasePair, up, accepted},
		{"the file has the node already", leasePair.inFile("n1 n2 n3 w1"), starts, accepted},
		{"the present list does not count yet", leasePair.after("n1"), starts, "have expired"},
		{"the same in mode quorum", quorumPair, do(up, agrees("n1 n2", "n1 n2")), accepted},
		{"this node is no member", leasePair.of("n2 w1"), up, "not a member"},
		{"a first start", quorumPair.fresh(), starts, "starting for the first time"},
		{"it is a member already", leaseOfThree, up, "n3 is already a member"},
		{"one node becomes two", quorumPair.of("n1"), up, accepted},
		{"half of the members would be missing", quorumPair, do(up, dies("n2"), pass(2*second)), strands},
	})
	checkText(t, answer(removing("w1")), stories[string]{
		{"the peer can vote", quorumPair, up, accepted},
		{"the peer's disk fails", quorumPair, do(up, says("n2", func(report *arbiter.Report) { report.Disk = "full" })), strands},
		{"the only relay would go", quorumPair, do(up, onlyThrough("w1")), "only through w1"},
		{"the peer is heard directly, too", quorumPair, do(up, relayed("n2", "w1")), accepted},
		{"its own report comes back by a relay", quorumPair, do(up, hears("n1"), relayed("n1", "w1")), accepted},
		{"the peer's reports name no run", quorumPair, do(up, says("n2", noRun), pass(2*wait)), strands},
		{"the relay stays", quorumPair.of("n1 n2 n3 w1"), do(up, onlyThrough("n3")), accepted},
	})
	checkText(t, answer(removing("n2"), arbiter.Change{Add: arbiter.Member{Name: "n2", Address: otherAddress}}), stories[string]{
		{"the old machine does not speak for the new one", quorumPair.of("n1 n2 n3 w1"), do(up, dies("n3"), pass(2*second)), strands},
	})
}

func TestWhenTheMembersCanAgree(t *testing.T) {
	question := func(r *rig) bool {
		silent := slices.DeleteFunc([]string{"n2", "w1"}, func(name string) bool { return r.lacks(name) == "" })
		return r.CanAgree(r.now, silent) == nil
	}
	check(t, question, stories[bool]{
		{"the witness answers", leasePair, do(starts, pass(tick)), true},
		{"the witness is silent", leasePair, do(up, losesEtcd), false},
		{"a majority", quorumPair, do(up, dies("n2")), true},
		{"no majority", quorumPair, starts, false},
	})
}

func TestWhatIsWrongWithTheList(t *testing.T) {
	question := func(r *rig) string {
		r.run(2 * tick)
		trouble, refused := r.MembersTrouble()
		want(r, "an edit is refused", refused, strings.Contains(trouble, "not applied"))
		return trouble
	}
	lastFile := func(names string) func(*permission.Restored) {
		return func(kept *permission.Restored) { kept.Enrolled.File = listOf(arbiter.ModeQuorum, names) }
	}
	behind := quorumPair.inFile("n1 n2").withDisk(lastFile("n1 n2"))
	taken := nextList("n1 n2 n3 w1")
	taken.List[2].Address = otherAddress
	impossible := do(starts, edits("n1 n2 n3 w1"), learnsList(taken))
	moved := listOf(arbiter.ModeQuorum, "n1 n2 w1")
	moved.List[1].Address = otherAddress
	checkText(t, question, stories[string]{
		{"nothing", quorumPair, up, ""},
		{"two are added", quorumPair, do(up, edits("n1 n2 n3 n4 w1")), "more than one"},
		{"two are removed", quorumPair, do(up, edits("n1")), "more than one"},
		{"it is no member, whatever it edits", quorumPair.of("n2 w1"), do(up, edits("n5 n6")), "not a member"},
		{"the file is behind", behind, starts, "is ignored"},
		{"the members have come to the file", behind, do(starts, agrees("n1 n2", "")), ""},
		{"an edit has become impossible", quorumPair, impossible, "n3 is already a member"},
		{"it stays so after a write", quorumPair, do(impossible, pass(tick), proposed(1, nil)), "already"},
		{"a command has become impossible", quorumPair, do(up, commands(adding("n3")), learnsList(taken)), ""},
		{"an edit was made among others", quorumPair, do(starts, edits("n1 n2 n3 w1"), agrees("n1 n2 n3", "")), ""},
		{"a change waits for members", quorumPair, do(starts, edits("n1 n2")), "is waiting (remove w1)"},
		{"both halves of a replacement wait", quorumPair, do(starts, func(r *rig) { r.Edited(moved) }), "is waiting (remove n2)"},
		{"a change waits for the last one", leasePair.after("n1"), do(starts, commands(adding("n3"))), "is waiting until"},
		{"the peer has a newer list", quorumPair, do(up, says("n2", newerList)), ""},
		{"the peer has missed a reset", quorumPair, do(up, says("n2", otherList)), "has missed a `solovip member reset`"},
	})
	check(t, question, stories[string]{
		{
			"a new peer has another file", quorumPair.fresh(), do(up, says("n2", chain(otherList, founding))),
			"n2 has a different list of members",
		},
	})
}

func TestWhenTheListNeedsATimer(t *testing.T) {
	change := do(up, commands(adding("n3")), settles)
	check(t, deadline, stories[time.Duration]{
		{"a first start listens at the witness", leasePair.fresh(), do(starts, sends), second},
		{"a later start does not", leasePair, do(starts, sends), never},
		{"nor one in mode quorum", quorumPair.fresh(), starts, wait},
		{"a new list begins to count", quorumPair, do(up, agrees("n1 n2", "n1 n2")), wait},
		{"a write has failed", quorumPair, do(up, diskFails, agrees("n1 n2", "")), second},
		{"the same at a first start", leasePair.fresh(), do(diskFails, starts, freeze(wait), settles, results, sends), second},
		{"the same for a list that counts", quorumPair.after("n1"), do(diskFails, starts, pass(wait)), second},
		{"a proposal may be lost", quorumPair, change, renew},
		{"the command has given up", quorumPair, do(change, pass(permission.ChangeWithin+tick)), never},
	})
}

func TestARollWaitsUntilItsListCounts(t *testing.T) {
	r := leasePair.prepare(t)
	list := listOf(arbiter.ModeLease, "n1 n2")
	kept := permission.Enrolled{Members: list, File: list}
	writes := 0
	roll := permission.NewRoll("n1", list, kept, r.NewRequest, func(permission.Action) { writes++ })
	roll.Start(r.now, wait)
	roll.Want(time.Time{}, adding("n3"))
	want(r, "the change is due in", r.in(roll.Due(r.now)), wait)
	roll.Settle(r.now)
	roll.Store(r.now)
	want(r, "writes before that", writes, 0)
}
