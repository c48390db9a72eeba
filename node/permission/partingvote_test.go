package permission_test

import (
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/node/permission"
)

// These tests pin clauses 2 and 3 of rule S35 in docs/internals/safety.md: the node that counts a parting vote, and the witness.

// The votes that n2 leaves.
var (
	vote       = arbiter.PartingVote{For: 30 * time.Second, Bind: wait}
	alwaysVote = arbiter.PartingVote{For: vote.For, Bind: wait, Always: true}
)

// holder returns n1, which holds "web" by the votes of all others.
func holder(t *testing.T, s site) *rig {
	t.Helper()
	r := s.start(t)
	members, _ := r.Members()
	for _, m := range members.List[1:] {
		r.boots(m.Name, thisRun)
		r.votes[m.Name] = true
	}
	r.holds()
	r.run(2 * wait)
	return r
}

// parts stops n2, which leaves a vote.
func (r *rig) parts(v arbiter.PartingVote) {
	r.reports["n2"].Parting.Vote = v
	r.stops("n2")
}

// givesNotice stops the witness, which names a run of n2.
func (r *rig) givesNotice(run uint64) {
	r.reports["w1"].Parting.Nodes[1] = run
	r.stops("w1")
	r.etcdAway = true
}

// bothPart puts the vote of n2 into force.
func (r *rig) bothPart() {
	r.parts(vote)
	r.givesNotice(thisRun)
}

// extendsFor returns for how long the permission is extended although nobody answers.
func (r *rig) extendsFor() time.Duration {
	clear(r.votes)
	return r.until(2*vote.For, r.expired) - hold
}

func TestWhenAPartingVoteComesIntoForce(t *testing.T) {
	for _, c := range []struct {
		name    string
		members string
		play    func(r *rig)
		counts  time.Duration
	}{
		{"vote and notice", "", (*rig).bothPart, vote.For},
		{"notice and vote", "", func(r *rig) {
			r.givesNotice(thisRun)
			r.run(renew)
			r.parts(vote)
		}, vote.For},
		{"no notice", "", func(r *rig) { r.parts(vote) }, 0},
		{"parting_vote always needs none", "", func(r *rig) { r.parts(alwaysVote) }, vote.For},
		{"the witness names the run, and goes on", "", func(r *rig) {
			r.parts(vote)
			r.reports["w1"].Parting.Nodes[1] = thisRun
		}, 0},
		{"the notice names another run", "", func(r *rig) {
			r.parts(vote)
			r.givesNotice(nextRun)
		}, 0},
		{"the notice is of a run that was not accepted", "", func(r *rig) {
			r.parts(vote)
			r.givesNotice(nextRun)
			r.boots("w1", nextRun)
			r.givesNotice(thisRun)
		}, 0},
		{"the notice is of an earlier run", "", func(r *rig) {
			r.parts(vote)
			r.boots("w1", formerRun)
			r.run(renew)
			r.givesNotice(thisRun)
		}, 0},
		{"one of two witnesses gives a notice", "n1 n2 w1 w2", func(r *rig) {
			r.reports["w1"].Parting.Run = 0
			r.bothPart()
			r.run(2 * wait) // w2 votes meanwhile
		}, -hold},
		{"the node has not stopped", "", func(r *rig) { r.reports["n2"].Parting.Vote = alwaysVote }, 0},
		{"the vote binds for less than this node needs", "", func(r *rig) {
			r.parts(arbiter.PartingVote{For: vote.For, Bind: wait - tick, Always: true})
		}, 0},
		{"the vote is for other members", "", func(r *rig) {
			r.reports["n2"].Members = "other"
			r.bothPart()
		}, 0},
		{"three nodes", "n1 n2 n3", func(r *rig) { r.parts(alwaysVote) }, 0},
		{"the vote stands in for no witness", "n1 n2 w1 w2", func(r *rig) { r.parts(alwaysVote) }, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := holder(t, site{mode: arbiter.ModeQuorum, members: c.members})
			c.play(r)
			wantAbout(r, "it counts for", r.extendsFor(), c.counts)
		})
	}
}

// isAskedToChange sends the first step of a change of the members, or with a list the second one. It reports whether this member agrees.
func (r *rig) isAskedToChange(next *arbiter.Members) bool {
	members, digest := r.Members()
	proposal := &arbiter.Proposal{Number: 1, By: "w1", ID: 1, Members: next}
	r.AskedMembers(r.now, arbiter.Request{ID: 1, From: "w1", Epoch: members.Epoch, Members: digest, Proposal: proposal})
	r.run(tick)
	return last[permission.Reply](r).Answer.Yes
}

func TestWhatEndsAPartingVote(t *testing.T) {
	shows := func(run uint64) func(*rig) {
		return func(r *rig) {
			r.renewsAtEtcd("n2", run)
			r.WitnessSeen(r.now, r.etcd.Observation)
		}
	}
	requests := func(id uint64) func(*rig) {
		return func(r *rig) { r.Requested(r.now, arbiter.Request{From: "n2", ID: id}) }
	}
	for _, c := range []struct {
		name   string
		site   site
		then   func(r *rig)
		counts time.Duration
	}{
		{"nothing but its time", leasePair, func(*rig) {}, vote.For},
		{"a report of the next run", quorumPair, func(r *rig) { r.boots("n2", nextRun) }, wait},
		{"a stop of the next run without a vote", quorumPair, func(r *rig) { r.boots("n2", nextRun).Leaving = true }, wait},
		{"a request of the next run", quorumPair, requests(nextRun + 1), wait},
		{"a request that the vote has overtaken", quorumPair, requests(thisRun + 1), vote.For},
		{"the witness shows the next run", leasePair, shows(nextRun), wait},
		{"the witness shows the run that has left it", leasePair, shows(thisRun), vote.For},
		{"this node accepts other members", quorumPair, func(r *rig) {
			next := listOf(arbiter.ModeQuorum, "n1 n2 n3 w1")
			next.Epoch++
			want(r, "it agrees", r.isAskedToChange(&next), true)
		}, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := holder(t, c.site)
			r.bothPart()
			c.then(r)
			wantAbout(r, "it counts for", r.extendsFor(), c.counts)
		})
	}
}

// A daemon that was frozen may renew before it has settled.
func TestAPartingVoteExpiresByTheClock(t *testing.T) {
	r := holder(t, quorumPair)
	r.bothPart()
	r.now = r.now.Add(vote.For)
	r.web.Renew(r.now, 5, 100)
	want(r, "the permission has ended", r.expired(), true)
}

func TestAPartingVoteOnlyExtendsAHolding(t *testing.T) {
	r := quorumPair.start(t, "n2", "w1")
	r.run(2 * wait)
	r.bothPart()
	r.web.Obtain(r.now, permission.Wish{})
	want(r, "the vote permits a take", r.web.Permitted(r.now), false)
}

func TestAPartingVoteIsNotLeftToTheNextProgram(t *testing.T) {
	r := holder(t, quorumPair)
	_, _, err := r.web.Kept(r.now, 5)
	want(r, "a live upgrade before the vote fails with", err, nil)
	r.bothPart()
	_, _, err = r.web.Kept(r.now, 5)
	want(r, "a live upgrade by the vote is refused", err != nil, true)
}

// To name the next run of the other node frees that node at once.
func TestTheNextRunIsNamedWhenNothingRestsOnTheVote(t *testing.T) {
	for _, c := range []struct {
		name  string
		play  func(r *rig)
		after time.Duration
	}{
		{"the vote has been used", (*rig).bothPart, 2 * wait},
		{"the vote is in force, and has not been used yet", func(r *rig) {
			r.bothPart()
			r.holding = false
		}, wait},
		{"the vote was never in force", func(r *rig) { r.parts(vote) }, 0},
		{"this node holds nothing", func(r *rig) {
			r.bothPart()
			r.holding = false
			r.web.Free()
		}, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := holder(t, quorumPair)
			c.play(r)
			r.boots("n2", nextRun)
			r.reports["n2"].Parting.Witness = thisRun
			r.boots("n1", thisRun).Parting.Witness = thisRun // only a witness goes by what the nodes have accepted
			named := func() bool { return r.Parting(r.now).Nodes[1] == nextRun }
			wantAbout(r, "it names the next run after", r.until(vote.For, named), c.after)
		})
	}
}

// A report without a run says that its node counts no parting votes.
func TestOnlyAPairReportsItsRuns(t *testing.T) {
	for _, s := range []site{{mode: arbiter.ModeQuorum, members: "n1 n2 n3"}, {mode: arbiter.ModeVeto, members: "n1 n2"}} {
		r := s.start(t)
		want(r, s.members+": its report", r.Parting(r.now), arbiter.Parting{})
	}
	r := holder(t, quorumPair)
	r.bothPart()
	r.run(renew)
	r.agreeOn(listOf(arbiter.ModeQuorum, "n1 n2 n3 w1"))
	want(r, "its run, while a permission rests on the vote", r.Parting(r.now).Run, thisRun)
}

func TestWhenTheNextRunOfTheWitnessIsAccepted(t *testing.T) {
	const never = 20 * time.Second
	for _, c := range []struct {
		name  string
		site  site
		then  func(r *rig)
		after time.Duration
	}{
		{"it does not vote yet", quorumPair, func(*rig) {}, never},
		{"it votes", quorumPair, func(r *rig) { r.votes["w1"] = true }, wait},
		{"it refuses", quorumPair, func(r *rig) { r.Answered(r.now, arbiter.Answer{From: "w1", Claim: "web", Bind: wait}) }, never},
		{"it answers another question", quorumPair, func(r *rig) {
			r.Answered(r.now, arbiter.Answer{From: "w1", Claim: "web", Yes: true})
		}, never},
		{"only the other node votes", quorumPair, func(r *rig) { r.votes["n2"] = true }, never},
		{"its etcd is silent", leasePair, func(*rig) {}, never},
		{"its etcd answers", leasePair, func(r *rig) { r.etcdAway = false }, renew + wait},
		{"this node holds nothing", quorumPair, func(r *rig) { r.web.Free() }, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := holder(t, c.site)
			r.bothPart()
			r.run(wait)
			r.boots("w1", nextRun)
			r.run(tick)
			c.then(r)
			accepted := func() bool { return r.Parting(r.now).Witness == nextRun }
			wantAbout(r, "it is accepted after", r.until(never, accepted), c.after)
			if accepted() && c.site.mode == arbiter.ModeQuorum {
				wantAbout(r, "the old notice then counts for", r.extendsFor(), 0)
			}
		})
	}
}

// The witness of a holder may be restarted while the other node holds.
func TestANoticeOutlastsAHandover(t *testing.T) {
	r := quorumPair.start(t, "n2", "w1")
	r.run(wait)
	r.givesNotice(thisRun)
	r.run(wait)
	r.holds()
	r.parts(vote)
	wantAbout(r, "the vote counts for", r.extendsFor(), vote.For)
}

func TestTheWitnessNamesARunOnlyOnceItIsAccepted(t *testing.T) {
	r := site{mode: arbiter.ModeQuorum, self: "w1"}.start(t, "n1", "n2")
	r.reports["n1"].Parting.Witness = formerRun
	r.run(tick)
	want(r, "while n1 goes by its former run", r.Parting(r.now).Nodes, [2]uint64{})
	r.reports["n1"].Parting.Witness = thisRun
	r.run(tick)
	want(r, "when n1 has accepted it", r.Parting(r.now).Nodes, [2]uint64{0, thisRun})
	r.boots("n1", nextRun)
	r.boots("n2", nextRun)
	r.run(tick)
	want(r, "after a restart of both", r.Parting(r.now).Nodes, [2]uint64{0, nextRun})
	r.boots("n2", thisRun)
	r.run(tick)
	want(r, "after a late report", r.Parting(r.now).Nodes, [2]uint64{0, nextRun})
}

func TestTheStatusKnowsWhenAPartingVoteIsAllThatIsLeft(t *testing.T) {
	for _, c := range []struct {
		name string
		site site
		play func(r *rig)
		by   string
	}{
		{"both are away", quorumPair, (*rig).bothPart, "n2"},
		{"the vote is not in force", leasePair, func(r *rig) {
			r.parts(vote)
			r.losesEtcd()
		}, ""},
		{"this node holds nothing", quorumPair, func(r *rig) {
			r.bothPart()
			r.web.Free()
		}, ""},
		{"the node is back", quorumPair, func(r *rig) {
			r.bothPart()
			r.boots("n2", nextRun)
		}, ""},
		{"the witness votes again", quorumPair, func(r *rig) {
			r.bothPart()
			r.boots("w1", nextRun)
			r.votes["w1"] = true
		}, ""},
		{"parting_vote always, and the etcd answers", leasePair, func(r *rig) { r.parts(alwaysVote) }, ""},
		{"parting_vote always, and the etcd is silent", leasePair, func(r *rig) {
			r.parts(alwaysVote)
			r.losesEtcd()
		}, "n2"},
	} {
		r := holder(t, c.site)
		c.play(r)
		r.run(2 * renew)
		by, _ := r.PartingEnds(r.now)
		want(r, c.name, by, c.by)
	}
}

func TestAWitnessThatGaveNoNoticeIsReplacedAtOnce(t *testing.T) {
	r := holder(t, quorumPair)
	r.dies("w1")
	r.boots("w1", nextRun)
	r.run(tick)
	want(r, "the accepted run", r.Parting(r.now).Witness, nextRun)
}

func TestTheWitnessKeepsNoPartingVote(t *testing.T) {
	r := site{mode: arbiter.ModeQuorum, self: "w1"}.start(t, "n1", "n2")
	r.parts(alwaysVote)
	next := listOf(arbiter.ModeQuorum, "n1 n2 n3 w1")
	r.MembersStored(r.now, permission.Enrolled{Members: next}, nil)
	want(r, "its report beside three nodes", r.Parting(r.now), arbiter.Parting{})
}
