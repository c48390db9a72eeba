package permission_test

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/node/permission"
	"github.com/solovip/solovip/witness"
)

// These tests pin rule S12 of docs/internals/safety.md.

var (
	leasePair  = site{mode: arbiter.ModeLease}
	quorumPair = site{mode: arbiter.ModeQuorum}
)

// owing is a node that has left a lasting vote at its last stop.
func owing(members string, debts ...permission.Debt) site {
	return site{mode: arbiter.ModeLease, members: members, disk: func(kept *permission.Restored) {
		kept.Left = true
		kept.Owed = debts
	}}
}

func debtTo(name string, run uint64) permission.Debt {
	return permission.Debt{Member: memberNamed(name), Start: run}
}

// debts returns the names of the nodes that are owed by the last write.
func (r *rig) debts() string {
	var names []string
	for _, debt := range last[permission.StoreLeft](r).Owed {
		names = append(names, debt.Name)
	}
	return strings.Join(names, " ")
}

// answers lets a node answer a request, by which it knows that this node is back.
func (r *rig) answers(name string) {
	r.hear(name)
	r.Answered(r.now, arbiter.Answer{From: name, Claim: "web"})
	r.Settle(r.now)
}

func (r *rig) losesEtcd() {
	r.etcdAway = true
	r.run(3 * renew)
}

// leases takes "web" at the witness.
func (r *rig) leases() {
	r.t.Helper()
	r.web.Obtain(r.now, permission.Wish{})
	r.run(renew)
	if _, taken := r.web.Take(r.now, permission.Wish{}); !taken {
		r.t.Fatal("the witness has given no lease")
	}
}

func TestWhenALastingVoteIsLeft(t *testing.T) {
	for _, c := range []struct {
		name   string
		site   site
		before func(r *rig)
		left   bool
	}{
		{"the witness answers", leasePair, func(*rig) {}, false},
		{"the witness is silent", leasePair, (*rig).losesEtcd, true},
		{"mode quorum", quorumPair, (*rig).losesEtcd, false},
		{"a take has no answer yet", leasePair, func(r *rig) {
			r.web.Obtain(r.now, permission.Wish{})
			r.Send(r.now.Add(renew))
		}, true},
		{"a release has no answer yet", leasePair, func(r *rig) {
			r.leases()
			r.web.GiveBack(r.now, "")
		}, true},
		{"the peer has stopped", leasePair, func(r *rig) {
			r.losesEtcd()
			r.stops("n2")
		}, false},
		{"some reports of the peer are lost", leasePair, func(r *rig) {
			r.dies("n2")
			r.losesEtcd()
		}, true},
		{"the peer has been silent for longer than it can hold", leasePair, func(r *rig) {
			r.dies("n2")
			r.losesEtcd()
			r.run(wait)
		}, false},
		{"the disk fails", leasePair, func(r *rig) {
			r.losesEtcd()
			r.diskErr = errDisk
		}, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := c.site.start(t, "n2")
			r.run(2 * wait)
			c.before(r)
			wantAbout(r, "the stop takes", r.leaves(), 0)
			want(r, "the last report has the vote", r.LeftForGood(), c.left)
			if r.diskErr == nil {
				want(r, "the disk has the vote", last[permission.StoreLeft](r).Left, c.left)
			}
		})
	}
}

func TestALastingVoteIsStoredBeforeItIsAnnounced(t *testing.T) {
	r := owing("").start(t, "n2")
	r.diskStalls = true
	r.losesEtcd()
	want(r, "it exits before any write has ended", r.Leave(r.now), false)
	r.LeftStored(nil) // that of the start
	want(r, "it exits after an earlier write", r.Leave(r.now), false)
	want(r, "it announces the vote after an earlier write", r.LeftForGood(), false)
	r.LeftStored(nil)
	want(r, "it exits after its own write", r.Leave(r.now), true)
	want(r, "it announces the vote", r.LeftForGood(), true)
}

func TestAFailedWriteAtTheStartIsNoStop(t *testing.T) {
	r := owing("").start(t, "n2")
	r.diskErr = errDisk
	r.losesEtcd()
	r.diskErr = nil
	r.leaves()
	want(r, "it leaves a vote", r.LeftForGood(), true)
}

// A relay may pass the vote to n3, which this node does not hear. n4 is no member any more, and is owed by an earlier run.
func TestALastingVoteOwesEveryNode(t *testing.T) {
	const members = "n1 n2 n3 w1"
	parted := returning(arbiter.ModeLease, vote, debtTo("n4", thisRun))
	parted.members = members
	for _, c := range []struct {
		site  site
		debts string
	}{
		{site{mode: arbiter.ModeLease, members: members}, "n2 n3"},
		{owing(members, debtTo("n4", thisRun)), "n4 n2 n3"},
		{parted, "n4 n2 n3"},
	} {
		r := c.site.start(t, "n2")
		r.losesEtcd()
		r.leaves()
		want(r, "the disk names", r.debts(), c.debts)
	}
}

func TestHowLongALastingVoteCounts(t *testing.T) {
	const forever = time.Minute
	request := func(id uint64, after time.Duration) func(*rig) {
		return func(r *rig) {
			r.run(after)
			r.Requested(r.now, arbiter.Request{From: "n2", ID: id})
		}
	}
	for _, c := range []struct {
		name   string
		site   site
		then   func(r *rig)
		counts time.Duration
	}{
		{"the witness stays away", leasePair, func(*rig) {}, forever},
		{"the witness answers", leasePair, func(r *rig) { r.etcdAway = false }, wait},
		{"mode quorum", quorumPair, func(*rig) {}, 0},
		{"the node reports again", leasePair, func(r *rig) { r.boots("n2", nextRun) }, 0},
		{"the node says that it has left, and runs", leasePair, func(r *rig) { r.boots("n2", nextRun).Left = true }, 0},
		{"the node stops again without a vote", leasePair, func(r *rig) { r.boots("n2", nextRun).Leaving = true }, 0},
		{"a request of its next run", leasePair, request(nextRun+1, 0), 0},
		{"a request that the last report has overtaken", leasePair, request(thisRun+1, 0), forever},
		{"a request that is too late for that", leasePair, request(thisRun+1, 2*time.Second), 0},
		{"a request of the witness", leasePair, func(r *rig) { r.Requested(r.now, arbiter.Request{From: "w1"}) }, forever},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := c.site.start(t, "n2")
			r.run(wait)
			r.losesEtcd()
			r.reports["n2"].Left = true
			r.stops("n2")
			c.then(r)
			wantAbout(r, "it counts for", r.until(forever, func() bool { return !r.PromiseLeft(r.now, "n2") }), c.counts)
			want(r, "the witness has left a vote", r.PromiseLeft(r.now, "w1"), false)
		})
	}
}

func TestTheWaitAfterALastingVote(t *testing.T) {
	const forever = time.Minute
	formerMachine := permission.Debt{Member: arbiter.Member{Name: "n2", Address: netip.MustParseAddr("10.9.9.9")}, Start: formerRun}
	unknownRun := permission.Debt{Member: formerMachine.Member}
	answers := func(r *rig) { r.answers("n2") }
	renews := func(run uint64) func(*rig) {
		return func(r *rig) {
			for range 3 {
				r.run(renew)
				r.renewsAtEtcd("n2", run)
				r.WitnessSeen(r.now, r.etcd.Observation)
			}
		}
	}
	inQuorum := owing("")
	inQuorum.mode = arbiter.ModeQuorum
	for _, c := range []struct {
		name  string
		site  site
		then  func(r *rig)
		waits time.Duration
	}{
		{"the peer only reports", owing(""), func(*rig) {}, forever},
		{"the peer answers", owing(""), answers, 3 * wait},
		{"the peer answers in mode quorum", inQuorum, answers, 3 * wait},
		{"the peer renews at the witness", owing(""), renews(thisRun), 3 * wait},
		{"one of two peers answers", owing("n1 n2 n3"), answers, forever},
		{"the peer reports a slower timing", owing(""), func(r *rig) {
			r.reports["n2"].Wait = 2 * wait
			r.answers("n2")
		}, 6 * wait},
		{"the witness has a record with a slower timing", owing(""), func(r *rig) {
			r.etcd.Write(witness.Swap{Nodes: []witness.NodeRecord{{Node: "n2", Incarnation: thisRun, HoldMS: 10_000}}})
			r.run(renew)
			r.answers("n2")
		}, 3 * witness.WaitFor(10*time.Second, 0)},
		{"another machine of that name answers", owing("", formerMachine), func(r *rig) {
			r.renewsAtEtcd("n2", formerRun) // the last record of the former one
			r.run(renew)
			r.answers("n2")
		}, forever},
		{"another machine of that name renews", owing("", formerMachine), renews(thisRun), forever},
		{"the former machine renews", owing("", formerMachine), renews(formerRun), 3 * wait},
		{"neither run is known", owing("", unknownRun), renews(0), forever},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := c.site.start(t, "n2")
			r.run(wait)
			c.then(r)
			waited := r.until(forever, func() bool {
				want(r, "the disk has the debt while the node waits", last[permission.StoreLeft](r).Left, !r.mayTake())
				return r.mayTake()
			})
			wantAbout(r, "it waits for", waited, c.waits)
			want(r, "it goes on asking", r.Awaited(), c.waits == forever)
		})
	}
}

func TestTheWaitNamesTheMachineThatIsOwed(t *testing.T) {
	former := permission.Debt{Member: arbiter.Member{Name: "n2", Address: netip.MustParseAddr("10.9.9.9")}}
	for debt, named := range map[permission.Debt]string{
		former:          "until the former n2 (10.9.9.9) is reachable",
		debtTo("n2", 0): "until n2 is reachable",
		debtTo("n3", 0): "until n3 is reachable",
	} {
		r := owing("", debt).start(t)
		if why := r.Bar(r.now, false).Text; !strings.Contains(why, named) {
			t.Errorf("%q lacks %q", why, named)
		}
	}
}

func TestTheWaitRunsOnlyBetweenStartAndStop(t *testing.T) {
	r := owing("").prepare(t)
	want(r, "it asks before its start", r.Awaited(), false)
	r.boots("n2", thisRun)
	r.run(tick)
	r.answers("n2")
	r.run(4 * wait)
	r.Start(r.now)
	r.losesEtcd()
	want(r, "the time before the start has counted", r.mayTake(), false)
	r.leaves()
	r.run(4 * wait)
	want(r, "the disk keeps the new vote after the old wait", last[permission.StoreLeft](r).Left, true)
}

// A node acknowledges a list of members by the epoch in its record. The next change waits for that.
func TestNoChangeOfMembersWhileAVoteMayCount(t *testing.T) {
	longPromise := site{mode: arbiter.ModeLease, disk: func(kept *permission.Restored) { kept.Bind = time.Minute }}
	for name, c := range map[string]struct {
		site  site
		epoch uint64
	}{
		"no vote":                         {leasePair, 3},
		"a lasting vote":                  {owing(""), 0},
		"a parting vote":                  {returning(arbiter.ModeLease, vote, debtTo("n2", thisRun)), 0},
		"a long vote of the previous run": {longPromise, 0},
	} {
		r := c.site.start(t)
		r.run(wait)
		want(r, name+": the acknowledged epoch", r.etcd.Nodes["n1"].Record.Epoch, c.epoch)
	}
}

func TestADiskThatLacksARunMayHaveLeftAVote(t *testing.T) {
	newDisk := site{mode: arbiter.ModeLease, members: "n1 n2 n3", disk: func(kept *permission.Restored) { kept.Before = 0 }}
	t.Run("only the nodes that have not answered are owed", func(t *testing.T) {
		r := newDisk.start(t, "n2", "n3")
		r.renewsAtEtcd("n1", formerRun)
		r.losesEtcd()
		r.answers("n2")
		r.WitnessSeen(r.now, r.etcd.Observation)
		want(r, "the disk names", r.debts(), "n3")
		want(r, "the log calls the disk new", strings.Contains(last[permission.Tell](r).Text, "is new"), true)
	})
	t.Run("an older copy", func(t *testing.T) {
		r := leasePair.start(t)
		r.renewsAtEtcd("n1", formerRun+1)
		r.WitnessSeen(r.now, r.etcd.Observation)
		want(r, "the disk names", r.debts(), "n2")
		want(r, "the log calls the disk restored", strings.Contains(last[permission.Tell](r).Text, "restored"), true)
	})
	t.Run("the debts on that copy stay", func(t *testing.T) {
		r := owing("", debtTo("n4", thisRun)).start(t)
		r.renewsAtEtcd("n1", formerRun+1)
		r.run(renew)
		want(r, "the disk names", r.debts(), "n4 n2")
	})
	t.Run("a record that appears after this run's own shows nothing", func(t *testing.T) {
		r := newDisk.start(t)
		r.run(wait)
		r.renewsAtEtcd("n1", formerRun)
		r.run(wait)
		want(r, "the disk names", r.debts(), "")
	})
}

// After a wipe the witness counts from the beginning. A higher count on the disk would hide that the disk is an old copy.
func TestTheDiskFollowsALowerCountOfRenewals(t *testing.T) {
	r := site{mode: arbiter.ModeLease, disk: func(kept *permission.Restored) { kept.Beat = 4000 }}.start(t)
	r.run(wait)
	want(r, "writes", len(emitted[permission.StoreWitness](r)), 1)
	want(r, "the count on the disk", last[permission.StoreWitness](r).Beat, 1)
}

func TestALastingVoteShortensNoOtherWait(t *testing.T) {
	r := site{mode: arbiter.ModeLease, disk: func(kept *permission.Restored) {
		kept.Left = true
		kept.Bind = time.Minute
	}}.start(t, "n2")
	r.answers("n2")
	wantAbout(r, "it waits for", r.until(time.Hour, r.mayTake), time.Minute)
}
