package permission_test

import (
	"net/netip"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/node/permission"
	"github.com/solovip/solovip/witness"
)

// These tests pin clauses 1 and 4 of rule S35 in docs/internals/safety.md: the node that leaves a parting vote, and returns.

// returning is a node that has left a parting vote at its last stop.
func returning(mode arbiter.Mode, v arbiter.PartingVote, to ...permission.Debt) site {
	return site{mode: mode, disk: func(kept *permission.Restored) {
		kept.Left = true
		kept.Parting = v
		kept.Owed = to
	}}
}

// wholeWait is T + L + 2 s, by a clock that may be fast.
func wholeWait(v arbiter.PartingVote) time.Duration {
	return witness.WaitFor(v.For+v.Bind, 2*time.Second)
}

func partsAlways(set *permission.Settings) { set.Parting.Always = true }

func TestWhenAPartingVoteIsLeft(t *testing.T) {
	nothing := func(*rig) {}
	dies := func(name string) func(*rig) {
		return func(r *rig) {
			r.dies(name)
			r.run(wait)
		}
	}
	olderRelease := func(name string) func(*rig) {
		return func(r *rig) {
			r.reports[name].Parting = arbiter.Parting{}
			r.run(tick)
		}
	}
	always := site{mode: arbiter.ModeQuorum, settings: partsAlways}
	for _, c := range []struct {
		name   string
		site   site
		before func(r *rig)
		left   bool
	}{
		{"mode quorum", quorumPair, nothing, true},
		{"mode lease", leasePair, nothing, true},
		{"the peer has stopped", quorumPair, func(r *rig) { r.stops("n2") }, false},
		{"the peer has died", quorumPair, dies("n2"), false},
		{"the peer knows no such votes", quorumPair, olderRelease("n2"), false},
		{"the witness has stopped", quorumPair, func(r *rig) {
			r.stops("w1")
			r.run(wait)
		}, true},
		{"the witness has died", quorumPair, dies("w1"), false},
		{"the witness has died, with parting_vote always", always, dies("w1"), true},
		{"the witness knows no such votes", quorumPair, olderRelease("w1"), false},
		{"no witness", site{mode: arbiter.ModeQuorum, members: "n1 n2"}, nothing, false},
		{"no witness, with parting_vote always", site{mode: arbiter.ModeQuorum, members: "n1 n2", settings: partsAlways}, nothing, true},
		{"three nodes", site{mode: arbiter.ModeQuorum, members: "n1 n2 n3 w1"}, nothing, false},
		{"a lasting vote is still on the disk", owing(""), nothing, false},
		{"a vote for another machine is still on the disk", returning(arbiter.ModeQuorum, vote, debtTo("n3", thisRun)), nothing, false},
		{"the disk fails", quorumPair, func(r *rig) { r.diskErr = errDisk }, false},
		{"the disk stalls", quorumPair, func(r *rig) { r.diskStalls = true }, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := c.site.start(t, "n2", "w1")
			r.run(wait)
			c.before(r)
			writes := len(emitted[permission.StoreLeft](r))
			r.Leave(r.now)
			want(r, "the vote before the write has ended", r.Parting(r.now).Vote, arbiter.PartingVote{})
			want(r, "the stop takes a second at most", r.leaves() <= time.Second, true)
			want(r, "the last report has a vote", r.Parting(r.now).Vote.For > 0, c.left)
			want(r, "it has a lasting vote", r.LeftForGood(), false)
			if r.diskErr == nil && !r.diskStalls {
				want(r, "it has written to the disk", len(emitted[permission.StoreLeft](r)) > writes, c.left)
			}
		})
	}
}

func TestNoPartingVoteBeforeTheStart(t *testing.T) {
	r := quorumPair.prepare(t)
	r.boots("n2", thisRun)
	r.boots("w1", thisRun)
	r.run(tick)
	r.leaves()
	want(r, "the vote", r.Parting(r.now).Vote, arbiter.PartingVote{})
}

func TestTheDiskCoversEveryPartingVoteThatIsOut(t *testing.T) {
	const five = permission.PartingFor
	longer := arbiter.PartingVote{For: 2 * five, Bind: 3 * wait, Always: true}
	nowAlways := returning(arbiter.ModeQuorum, vote, debtTo("n2", thisRun))
	nowAlways.settings = partsAlways
	for name, c := range map[string]struct {
		site   site
		stored arbiter.PartingVote
		run    uint64 // of the peer that has all votes
	}{
		"the first vote":        {quorumPair, arbiter.PartingVote{For: five, Bind: 2 * wait}, thisRun},
		"after a stronger vote": {returning(arbiter.ModeQuorum, longer, debtTo("n2", formerRun)), longer, 0},
		"after a weaker vote":   {nowAlways, arbiter.PartingVote{For: five, Bind: 2 * wait, Always: true}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			r := c.site.start(t, "n2", "w1")
			r.reports["n2"].Wait = 2 * wait
			r.run(tick)
			r.leaves()
			r.run(wholeWait(vote)) // the end of an earlier vote must not clear the disk now
			disk := last[permission.StoreLeft](r)
			want(r, "the vote on the disk", disk.Parting, c.stored)
			want(r, "an older release would wait", disk.Left, true)
			want(r, "who has it", disk.Owed[0], debtTo("n2", c.run))
		})
	}
}

// The vote cannot be used for a take. So the node stays while its successor may need an ordinary vote.
func TestAStopWaitsForTheSuccessor(t *testing.T) {
	always := site{mode: arbiter.ModeQuorum, settings: partsAlways}
	for name, c := range map[string]struct {
		site        site
		witnessAway bool
		peer        arbiter.ClaimReport
		takes       time.Duration
	}{
		"the witness votes":      {quorumPair, false, arbiter.ClaimReport{}, tick},
		"the witness is away":    {quorumPair, true, arbiter.ClaimReport{}, time.Second},
		"parting_vote always":    {always, false, arbiter.ClaimReport{}, time.Second},
		"the successor holds":    {quorumPair, true, arbiter.ClaimReport{Holds: true}, tick},
		"the peer will not take": {quorumPair, true, arbiter.ClaimReport{Barred: "standby"}, tick},
	} {
		r := c.site.start(t, "n2", "w1")
		r.reports["n2"].Claims = []arbiter.ClaimReport{c.peer}
		r.reports["w1"].Leaving = c.witnessAway
		r.run(tick)
		want(r, name, r.leaves(), c.takes)
	}
}

func TestAStopDoesNotWaitForARemovedPeer(t *testing.T) {
	r := site{mode: arbiter.ModeQuorum, settings: partsAlways}.start(t, "n2", "w1")
	r.reports["n2"].Claims = []arbiter.ClaimReport{{Claim: "web"}}
	r.run(tick)
	r.Leave(r.now)
	r.agreeOn(listOf(arbiter.ModeQuorum, "n1 w1"))
	want(r, "it may exit", r.Leave(r.now), true)
}

func TestTheWaitAfterAPartingVote(t *testing.T) {
	names := func(member string, run, named uint64) func(*rig) {
		return func(r *rig) { r.boots(member, run).Parting.Nodes[0] = named }
	}
	toN2 := debtTo("n2", thisRun)
	toFormerN2 := permission.Debt{Member: arbiter.Member{Name: "n2", Address: netip.MustParseAddr("10.9.9.9")}, Start: thisRun}
	whole := wholeWait(vote)
	for _, c := range []struct {
		name  string
		vote  arbiter.PartingVote
		to    permission.Debt
		then  func(r *rig)
		waits time.Duration
	}{
		{"nobody is heard", vote, toN2, func(*rig) {}, whole},
		{"the peer names the former run", vote, toN2, names("n2", thisRun, formerRun), whole},
		{"the peer names this run", vote, toN2, names("n2", thisRun, thisRun), 0},
		{"the peer has restarted, and names this run", vote, toN2, names("n2", nextRun, thisRun), wait},
		{"the peer counts no such votes any more", vote, toN2, func(r *rig) { r.boots("n2", nextRun).Parting.Run = 0 }, wait},
		{"another machine of that name names this run", vote, toFormerN2, names("n2", thisRun, thisRun), whole},
		{"the witness names this run", vote, toN2, names("w1", thisRun, thisRun), wait},
		{"the witness names the former run", vote, toN2, names("w1", thisRun, formerRun), whole},
		{"the witness cannot end parting_vote always", alwaysVote, toN2, names("w1", thisRun, thisRun), whole},
		{"the witness names this run in its notice", vote, toN2, func(r *rig) {
			names("w1", thisRun, thisRun)(r)
			r.stops("w1")
		}, whole},
		{"one of two witnesses names this run", vote, toN2, func(r *rig) {
			r.agreeOn(listOf(arbiter.ModeQuorum, "n1 n2 w1 w2"))
			names("w1", thisRun, thisRun)(r)
		}, whole},
		{"an operator says that the peer is off", vote, toN2, func(r *rig) { r.Trust(r.now) }, 0},
		{"an operator says so of a peer that is heard", vote, toN2, func(r *rig) {
			r.boots("n2", thisRun)
			r.run(tick)
			r.Trust(r.now)
		}, whole},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := returning(arbiter.ModeQuorum, c.vote, c.to).start(t)
			c.then(r)
			want(r, "a holding that this run has adopted is barred by", r.Bar(r.now, true).Code, "")
			want(r, "writes during the wait", len(emitted[permission.StoreLeft](r)), 0)
			wantAbout(r, "it waits for", r.until(2*whole, r.mayTake), c.waits)
			r.run(wait)
			want(r, "writes after the wait", len(emitted[permission.StoreLeft](r)), 1)
			want(r, "the disk has a vote", last[permission.StoreLeft](r).Left, false)
		})
	}
}

func TestNoAgreementOnMembersUntilTheVoteHasEnded(t *testing.T) {
	r := returning(arbiter.ModeQuorum, vote, debtTo("n2", thisRun)).start(t, "n2")
	r.run(2 * wait)
	want(r, "it agrees during the wait", r.isAskedToChange(nil), false)
	r.reports["n2"].Parting.Nodes[0] = thisRun
	r.run(tick)
	want(r, "it agrees after the wait", r.isAskedToChange(nil), true)

	r = quorumPair.start(t)
	want(r, "a node without a vote agrees at its start", r.isAskedToChange(nil), true)
}

func TestTheOperatorIsNeededOnlyForALongWait(t *testing.T) {
	r := returning(arbiter.ModeQuorum, vote, debtTo("n2", thisRun)).prepare(t)
	r.run(tick)
	want(r, "before the start", r.Bar(r.now, false).Code, arbiter.ReasonWaiting)
	r.Start(r.now)
	end := r.now.Add(wholeWait(vote))
	want(r, "its timer", r.Deadline(r.now.Add(2*wait)), end)
	want(r, "alone", r.Bar(r.now, false).Code, arbiter.ReasonManual)
	want(r, "in the last seconds", r.Bar(end.Add(-wait), false).Code, arbiter.ReasonWaiting)
	want(r, "at the end", r.Bar(end, false).Code, "")
	r.boots("n2", thisRun)
	r.run(tick)
	want(r, "beside the peer", r.Bar(r.now, false).Code, arbiter.ReasonWaiting)
}

func TestANewDiskCountsAsAPartingVote(t *testing.T) {
	newDisk := func(kept *permission.Restored) { kept.Before = 0 }
	for name, c := range map[string]struct {
		site site
		out  bool
	}{
		"a pair in mode quorum": {site{mode: arbiter.ModeQuorum, disk: newDisk}, true},
		"an old disk":           {quorumPair, false},
		"mode lease":            {site{mode: arbiter.ModeLease, disk: newDisk}, false},
		"three nodes":           {site{mode: arbiter.ModeQuorum, members: "n1 n2 n3 w1", disk: newDisk}, false},
		"no witness":            {site{mode: arbiter.ModeQuorum, members: "n1 n2", disk: newDisk}, false},
		"a witness":             {site{mode: arbiter.ModeQuorum, members: "n1 w1 w2", self: "w1", disk: newDisk}, false},
	} {
		r := c.site.start(t)
		r.run(permission.LostBind + tick)
		want(r, name+": it waits", r.Bar(r.now, false).Code == arbiter.ReasonManual, c.out)
		want(r, name+": a restart would wait", last[permission.StoreLeft](r).Left, c.out)
	}
	for after, out := range map[time.Duration]bool{wait: true, permission.PartingFor: false} {
		r := site{mode: arbiter.ModeQuorum, members: "n1 n2 n3 w1", disk: newDisk}.start(t)
		r.run(after)
		r.agreeOn(listOf(arbiter.ModeQuorum, "n1 n2 w1"))
		r.run(tick)
		want(r, "it learns after "+after.String()+" that it is one of a pair, and waits", last[permission.StoreLeft](r).Left, out)
	}
}

// What is not plainly one parting vote to one node has no end.
func TestADoubtfulVoteOnTheDiskIsALastingOne(t *testing.T) {
	for name, s := range map[string]site{
		"no limit":  returning(arbiter.ModeLease, arbiter.PartingVote{}, debtTo("n2", thisRun)),
		"two nodes": returning(arbiter.ModeLease, vote, debtTo("n2", thisRun), debtTo("n3", thisRun)),
	} {
		r := s.start(t)
		r.run(2 * wholeWait(vote))
		want(r, name+": it may take", r.mayTake(), false)
	}
}
