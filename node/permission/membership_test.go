package permission_test

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/node/permission"
	"github.com/solovip/solovip/witness"
)

// These tests pin rules S17 and S27 of docs/internals/safety.md.

var otherAddress = netip.MustParseAddr("10.9.9.9")

func speaksElsewhere(name string) step { return func(r *rig) { r.Other(r.now, name) } }
func outside(r *rig) string            { return strings.Join(r.Outside(r.now), " ") }
func founding(report *arbiter.Report)  { report.Founding = true }

func epochOf(r *rig) uint64 {
	members, _ := r.Members()
	return members.Epoch
}

// inFile has other members in its file than on its disk.
func (s site) inFile(names string) site {
	return s.withSettings(func(set *permission.Settings) { set.Members = listOf(s.mode, names) })
}

// knownAs has another entry for n1 on its disk than in its file.
func (s site) knownAs(self arbiter.Member) site {
	return s.withDisk(func(kept *permission.Restored) {
		kept.Enrolled.Members.List = append([]arbiter.Member{self}, kept.Enrolled.Members.List[1:]...)
	})
}

// unagreed has started with this list before, and no majority or witness has agreed on it since.
func (s site) unagreed() site {
	s = s.withSettings(func(set *permission.Settings) { set.Members.Epoch = 0 })
	return s.withDisk(func(kept *permission.Restored) {
		kept.Enrolled.Members.Epoch = 0
		kept.Enrolled.Founding = kept.Enrolled.Members.Mode == arbiter.ModeQuorum
	})
}

// edits reloads a file with these members.
func edits(names string) step {
	return func(r *rig) {
		present, _ := r.Members()
		r.Edited(arbiter.NewMembers(present.Mode, listOf(present.Mode, names).List))
	}
}

func TestWhomTheListExcludes(t *testing.T) {
	downgraded := vetoPair.agreedOn(arbiter.ModeLease)
	asWitness := arbiter.Member{Name: "n1", Address: memberNamed("n1").Address, Witness: true}
	addsN3 := arbiter.NewMembers(arbiter.ModeLease, listOf(arbiter.ModeLease, "n1 n2 n3 w1").List).Digest()
	peerAhead := do(etcdAway, up, edits("n1 n2 n3 w1"), says("n2", func(report *arbiter.Report) { report.Members = addsN3 }))
	differs := says("n2", otherList)
	question := func(r *rig) arbiter.ReasonCode {
		why := r.Exclusion()
		if why.Code != "" {
			want(r, "the bar for a holder", r.Bar(r.now, true), why)
		}
		return why.Code
	}
	check(t, question, stories[arbiter.ReasonCode]{
		{"a member", quorumPair, up, ""},
		{"no member", quorumPair.of("n2 n3 w1"), up, arbiter.ReasonNotMember},
		{"no member of a first list", quorumPair.of("n2 n3 w1").fresh(), do(up, differs), arbiter.ReasonNotMember},
		{"listed as a witness", quorumPair.knownAs(asWitness), up, arbiter.ReasonNotMember},
		{"listed with another address", quorumPair.knownAs(arbiter.Member{Name: "n1", Address: otherAddress}), up, arbiter.ReasonManual},
		{"only its file lacks it", quorumPair.inFile("n2 w1"), up, ""},
		{"a peer differs from an agreed list", quorumPair, do(up, differs), ""},
		{"a peer differs from a first list", quorumPair.fresh(), do(up, differs), arbiter.ReasonOther},
		{"both are at their first start", quorumPair.fresh(), do(joins, says("n2", chain(otherList, founding))), arbiter.ReasonOther},
		{"in mode lease one more member is a difference", leasePair.unagreed().boundFor(wait), peerAhead, arbiter.ReasonOther},
		{"the peer has corrected its list", quorumPair.fresh(), do(up, differs, hears("n2"), pass(tick)), ""},
		{"the peer's mode has no list", quorumPair.fresh(), do(up, says("n2", func(report *arbiter.Report) { report.Members = "" })), ""},
		{"a mode without permission", vetoPair, up, ""},
		{"the members have agreed on one with permission", downgraded, up, arbiter.ReasonManual},
		{"it has never taken part in that one", downgraded.unagreed(), up, ""},
		{"an operator has reset that", downgraded, do(up, resets, results), ""},
		{"the reset is not stored", downgraded, do(up, diskFails, resets, results), arbiter.ReasonManual},
	})
}

func TestWhatAFirstStartWaitsFor(t *testing.T) {
	newPeer := do(hears("n2"), says("n2", founding))
	newWitness := do(hears("w1"), says("w1", founding))
	stranger := speaksElsewhere("w1")
	question := func(r *rig) string {
		r.run(2 * tick)
		why := r.Bar(r.now, true)
		want(r, "it reports a first start", r.Founding(), why.Code == arbiter.ReasonManual)
		return why.Text
	}
	checkText(t, question, stories[string]{
		{"every member", quorumPair.fresh(), do(starts, stranger, newPeer), "missing: w1."},
		{"all are heard", quorumPair.fresh(), do(starts, newPeer, newWitness), ""},
		{"one that has heard all", quorumPair.fresh(), do(starts, hears("n2")), ""},
		{"one is heard no more", quorumPair.fresh(), do(starts, newPeer, dies("n2"), pass(2*second), newWitness), "missing: n2."},
		{"one has a newer list", quorumPair.fresh(), do(starts, hears("n2"), says("n2", newerList), newWitness), "missing: n2."},
		{"its disk", quorumPair.fresh(), do(diskStalls, joins), "written to disk"},
		{"a single node", quorumPair.of("n1").fresh(), starts, "lists no other member"},
		{"the witness", leasePair.fresh(), do(etcdAway, starts), "never answered"},
		{"the witness knows the cluster", leasePair.fresh(), do(starts, stranger), ""},
		{"a member has another key", leasePair.fresh(), do(emptyEtcd, starts, stranger), "a different mesh key"},
		{"a mode without permission", vetoPair.of("n2 n3").fresh(), starts, ""},
	})
}

func newerList(report *arbiter.Report) {
	report.Epoch++
	otherList(report)
}

func TestWhichListTheWitnessGets(t *testing.T) {
	has := func(epoch uint64, names string) step {
		list := listOf(arbiter.ModeLease, names)
		list.Epoch = epoch
		return func(r *rig) { r.etcd.Write(witness.Swap{Members: &list}) }
	}
	empty := do(emptyEtcd, starts)
	stranger := speaksElsewhere("n2")
	check(t, etcdEpoch, stories[uint64]{
		{"a first start listens first", leasePair.fresh(), do(empty, pass(renew)), 0},
		{"then it founds the cluster", leasePair.fresh(), do(empty, pass(2*second)), 1},
		{"not beside another cluster", leasePair.fresh(), do(empty, during(wait, stranger)), 0},
		{"not if that shows before the witness answers", leasePair.fresh(), do(empty, losesEtcd, etcdBack, during(wait, stranger)), 0},
		{"that cluster has fallen silent", leasePair.fresh(), do(empty, stranger, pass(wait)), 1},
		{"an agreed list, at once", leasePair, do(empty, pass(renew)), 3},
		{"none of another mode", leasePair.agreedOn(arbiter.ModeQuorum), do(empty, pass(wait)), 0},
		{"it has an older one", leasePair, do(has(2, "n1 n2 w1"), up), 3},
		{"it has another one of the same epoch", leasePair, do(has(3, "n1 n3 w1"), up), 4},
	})
}

func etcdEpoch(r *rig) uint64 { return r.etcd.Members.Record.Epoch }

func TestAFirstListFollowsTheFileUntilItIsUsed(t *testing.T) {
	question := func(r *rig) bool {
		do(edits("n1 n5 n6 w1"), pass(tick))(r)
		members, _ := r.Members()
		_, follows := members.Member("n5")
		return follows
	}
	first := quorumPair.unagreed()
	idle := do(etcdAway, starts, pass(wait))
	stores := func(r *rig) { r.web.Store(4) }
	check(t, question, stories[bool]{
		{"unused", first, idle, true},
		{"unused in mode lease", leasePair.unagreed(), idle, true},
		{"it has only heard of a token", first, do(idle, learns("db", 4)), true},
		{"it stores a token", first, do(idle, stores), false},
		{"a witness stores a token", first.as("w1"), do(idle, stores), true},
		{"it holds", first, do(idle, adopts), false},
		{"it has voted", first.as("w1"), do(idle, asked(request{})), false},
		{"its last run has voted", first.boundFor(wait), idle, false},
		{"it has pledged itself to a change", first, do(idle, proposed(1, nil)), false},
		{"a mode without permission always follows", vetoPair, do(idle, adopts), true},
	})
}

func TestANodeOfAnotherClusterBarsATake(t *testing.T) {
	apart := do(starts, pass(second), speaksElsewhere("n2"))
	rumour := do(hears("w1"), says("w1", func(report *arbiter.Report) { report.Apart = []string{"n2"} }))
	knewApart := func(kept *permission.Restored) { kept.Enrolled.Apart = []string{"n2"} }
	check(t, barToTake, stories[arbiter.ReasonCode]{
		{"also when it has fallen silent", leasePair, do(apart, pass(2*wait)), arbiter.ReasonManual},
		{"also after a restart", leasePair.withDisk(knewApart), starts, arbiter.ReasonManual},
		{"another member has heard it", leasePair, do(starts, rumour), arbiter.ReasonManual},
		{"it is heard here", leasePair, do(apart, hears("n2"), pass(tick)), ""},
		{"it renews at this witness", leasePair, do(apart, peerRenews), ""},
		{"it was removed", leasePair, do(apart, agrees("n1 w1", "")), ""},
		{"an operator says that it is off", leasePair, do(apart, forced, rumour), ""},
		{"mode quorum", quorumPair.withDisk(knewApart), apart, ""},
	})
	check(t, barToHold, stories[arbiter.ReasonCode]{{"it ends no holding", leasePair, apart, ""}})
	check(t, func(r *rig) string { return strings.Join(enrolled(r).Apart, " ") }, stories[string]{
		{"the disk has nodes only", leasePair, do(apart, speaksElsewhere("w1"), pass(tick)), "n2"},
		{"the disk has none that took part here", leasePair, do(peerRenews, apart, pass(tick)), ""},
	})
}

func TestWhoMayHoldOutsideTheCluster(t *testing.T) {
	silent := do(up, dies("n2"), pass(2*second))
	strays := speaksElsewhere("n2")
	check(t, outside, stories[string]{
		{"a node that is only silent", quorumPair, silent, ""},
		{"it speaks for another cluster", quorumPair, do(silent, strays), "n2"},
		{"it speaks here, too", quorumPair, do(up, strays), ""},
		{"it has stopped here", quorumPair, do(up, stops("n2"), strays), "n2"},
		{"a mode without permission", vetoPair, do(silent, strays), ""},
		{"it has never taken part", leasePair, do(starts, pass(tick)), "n2"},
		{"the witness is silent", leasePair, do(starts, losesEtcd), ""},
		{"it has a record", leasePair, do(starts, peerRenews, pass(tick)), ""},
		{"it was heard", leasePair, silent, ""},
		{"it has spoken elsewhere since its renewal", leasePair, do(peerRenews, silent, strays), "n2"},
		{"it has renewed since", leasePair, do(silent, strays, pass(tick), peerRenews), ""},
	})
}

func TestWhoHasNotBeenMet(t *testing.T) {
	check(t, func(r *rig) string { return r.Unmet() }, stories[string]{
		{"all are heard", quorumPair, up, ""},
		{"a node", quorumPair, starts, "n2"},
		{"a voter", quorumPair, do(starts, hears("n2"), pass(tick)), "w1"},
		{"the etcd", leasePair, do(etcdAway, up), "the witness"},
		{"a node is seen to renew", leasePair, do(starts, pass(tick), peerRenews), ""},
		{"a mode without permission", vetoPair, starts, ""},
	})
}

// learnsList passes on a list of members that was agreed on.
func learnsList(list *arbiter.Members) step {
	return do(answered(arbiter.Answer{Claim: arbiter.AboutMembers, Members: list}), pass(tick))
}

// removedReports passes on a report of the removed n3, whose list is this many epochs ahead.
func removedReports(ahead uint64) step {
	return func(r *rig) {
		members, digest := r.Members()
		r.HeardDropped(r.now, arbiter.Report{Node: "n3", Epoch: members.Epoch + ahead, Members: digest})
	}
}

func TestHowANewerListIsLearned(t *testing.T) {
	older := nextList("n1 n2")
	older.Epoch = 2
	check(t, count[permission.Ask], stories[int]{
		{"nobody has one", quorumPair, up, 0},
		{"a member is asked, but not for each report", quorumPair, do(up, says("n2", newerList), says("w1", newerList)), 1},
		{"a removed member is asked", quorumPair, do(up, removedReports(1)), 1},
		{"not in a mode without permission", vetoPair, do(up, removedReports(1)), 0},
	})
	check(t, epochOf, stories[uint64]{
		{"a newer list", quorumPair, do(up, learnsList(nextList("n1 n2"))), 4},
		{"an older list", quorumPair, do(up, learnsList(older)), 3},
		{"an invalid list", quorumPair, do(up, learnsList(nextList("w1"))), 3},
		{"the disk fails", quorumPair, do(up, diskFails, learnsList(nextList("n1 n2"))), 3},
	})
	check(t, count[permission.StoreMembers], stories[int]{
		{"no write without news", quorumPair, do(up, edits("n1 n2 w1"), pass(tick)), 0},
		{"no write for an edit that is refused", quorumPair, do(up, edits("n1 n5 n6"), pass(tick)), 0},
		{"no write before the start", quorumPair.fresh(), settles, 0},
		{"no write in a mode without permission", vetoPair, up, 0},
		{"a failed write is repeated each second", quorumPair, do(up, diskFails, agrees("n1 n2", ""), pass(second+renew)), 2},
	})
	check(t, messages("have changed"), stories[int]{
		{"the operator hears of other members", quorumPair, do(up, agrees("n1 n2", "")), 1},
		{"not of a new epoch alone", quorumPair, do(up, agrees("n1 n2 w1", "")), 0},
	})
}

func TestWhichRemovedMembersStayInTheMesh(t *testing.T) {
	question := func(r *rig) string {
		var names []string
		for _, m := range enrolled(r).Dropped {
			names = append(names, m.Name)
		}
		return strings.Join(names, " ")
	}
	three := quorumPair.of("n1 n2 n3")
	moved := nextList("n1 n2 n3")
	moved.List[2].Address = otherAddress
	renamed := nextList("n1 n2 n3")
	renamed.List[2].Name = "n4"
	twice := three.withDisk(func(kept *permission.Restored) { kept.Enrolled.Dropped = []arbiter.Member{memberNamed("n3")} })
	check(t, question, stories[string]{
		{"a removed one", three, do(up, agrees("n1 n2", "")), "n3"},
		{"only once", twice, do(up, agrees("n1 n2", "")), "n3"},
		{"until it knows", three, do(up, agrees("n1 n2", ""), removedReports(0), pass(tick)), ""},
		{"not this one", three, do(up, agrees("n2 n3", "")), ""},
		{"not if a member has its name", three, do(up, learnsList(moved)), ""},
		{"not if a member has its address", three, do(up, learnsList(renamed)), ""},
	})
}

func TestHowAFileGetsItsModeBack(t *testing.T) {
	for _, c := range []struct {
		agreed, file arbiter.Mode
		words        string
	}{
		{arbiter.ModeLease, arbiter.ModeVRRP, "cluster and witness blocks back"},
		{arbiter.ModeLease, arbiter.ModeVeto, "the witness block back"},
		{arbiter.ModeQuorum, arbiter.ModeVRRP, "the cluster block back"},
		{arbiter.ModeQuorum, arbiter.ModeVeto, "mode quorum"},
		{arbiter.ModeQuorum, arbiter.ModeLease, "remove the witness block"},
	} {
		if got := permission.ModeBack(c.agreed, c.file); !strings.Contains(got, c.words) {
			t.Errorf("from %v to %v: %q, want %q", c.file, c.agreed, got, c.words)
		}
	}
}
