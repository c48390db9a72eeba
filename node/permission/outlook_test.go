package permission_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/node/permission"
	"github.com/solovip/solovip/node/permission/grant"
	"github.com/solovip/solovip/status"
	"github.com/solovip/solovip/witness/bucket"
)

// These tests pin rule S33 of docs/internals/availability.md, and what else the status learns from the Keeper.

func snapshot(r *rig) (s status.Snapshot) {
	r.Show(r.now, &s)
	return s
}

// lacks names a member that is not heard.
func (r *rig) lacks(name string) string {
	if name == r.self || r.reports[name] != nil {
		return ""
	}
	return name
}

// chance asks how a node would get "web" after a loss, or why it would not.
func chance(node string, keeps bool, lost ...string) func(*rig) string {
	return func(r *rig) string {
		lacks := func(name string) string {
			if slices.Contains(lost, name) {
				return name
			}
			return r.lacks(name)
		}
		return "<" + r.Could(r.now, grant.Outlook{Claim: "web", Node: node, Holds: keeps, Lost: lost, Lacks: lacks}).Text + ">"
	}
}

func TestCouldThisNodeTake(t *testing.T) {
	checkText(t, chance("n1", false), stories[string]{
		{"a lease", leasePair, do(up, peerUses(2)), "<by its lease>"},
		{"it has only read so far", leaseOfThree, do(starts, pass(tick)), "<by its lease>"},
		{"a silent witness", leasePair, do(up, losesEtcd), "as long as they all answer"},
		{"nobody is left", leasePair, do(up, losesEtcd, dies("n2")), "<the witness is unreachable, and n2 cannot vote>"},
		{"a vote that was left is not counted on", leasePair, do(up, losesEtcd, peerLeavesVote), "n2 cannot vote"},
		{"a majority", quorumPair, do(up, dies("n2")), "majority"},
		{"a claim that a reload has removed", quorumPair, do(up, func(r *rig) { r.End("web") }), "majority"},
		{"a forced takeover", quorumPair, do(starts, forced), "forced takeover"},
		{"the bucket", bucketPair, alone, "vote of the bucket"},
		{"a bucket without a vote", bucketPair, do(alone, storeLies), "the bucket cannot vote"},
	})
	checkText(t, chance("n1", false, "n2"), stories[string]{
		{"from the peer", leasePair, up, "by its lease"},
		{"from a peer at another witness", leasePair, do(up, peerUses(2)), "n2 uses a different witness"},
		{"a voter that has just started is ready by then", quorumPair, do(up, restarts("w1")), "majority"},
		{"a parting vote has no part in it", quorumPair, do(up, peerParts), "majority"},
	})
	checkText(t, func(r *rig) string { return r.OutOfReach(r.now, r.lacks) }, stories[string]{
		{"nothing is out of reach", quorumPair, up, ""},
		{"the voters are", quorumPair, starts, "n2, w1 cannot vote"},
	})
	after := func(r *rig) time.Duration {
		return r.Could(r.now, grant.Outlook{Advert: second, Down: 4 * second}).After.Latest
	}
	check(t, after, stories[time.Duration]{{"without permission VRRP sets the time", vetoPair, up, 4 * second}})
}

// peerParts stops n2, which leaves a parting vote that needs no notice.
func peerParts(r *rig) { r.parts(arbiter.PartingVote{For: time.Minute, Bind: wait, Always: true}) }

func TestCouldThisNodeKeepHolding(t *testing.T) {
	checkText(t, chance("n1", true, "w1"), stories[string]{
		{"by the peer", quorumPair, up, "majority"},
		{"the peer has just started", quorumPair, do(up, restarts("n2")), "just started"},
		{"the peer is back after a gap", quorumPair, do(up, freeze(2*second), pass(tick)), "just started"},
		{"only a peer that is heard counts as started", quorumPair, do(up, restarts("n2"), freeze(2*second)), "majority"},
		{"in mode lease it votes at once", leasePair, do(up, restarts("n2")), "as long as they all answer"},
		{"the peer is off", quorumPair, do(up, dies("n2")), "vote of n2 and w1 would be missing"},
		{"a lasting vote", leasePair, do(up, peerLeavesVote), "left its vote"},
		{"a parting vote", quorumPair, do(up, peerParts), "left its vote"},
	})
	checkText(t, chance("n1", true), stories[string]{{"without a loss", quorumPair, do(joins, pass(tick)), "majority"}})
	checkText(t, chance("n1", true, "n2"), stories[string]{{"without the peer", leasePair, do(up, peerUses(2)), "by its lease"}})
	checkText(t, chance("n1", true, "witness", "bucket"), stories[string]{
		{"without an etcd of one's own", leaseOfThree, up, "all other nodes"},
		{"without the bucket", bucketPair, paired, "all other nodes"},
	})
}

func TestCouldThePeerTakeFromThisNode(t *testing.T) {
	checkText(t, chance("n2", false, "n1"), stories[string]{
		{"it renews", leasePair, do(up, peerRenews), "by its lease"},
		{"it does not", leasePair, up, "n2 cannot reach the witness"},
		{"the witness is silent here", leasePair, do(up, losesEtcd), "n1 cannot reach the witness"},
		{"a forced takeover is not for it", quorumPair, do(up, dies("w1"), forced), "vote of n1 and w1 would be missing"},
	})
	check(t, func(r *rig) bool { return r.WarmsUp(r.now, "n2") }, stories[bool]{
		{"all have run for long", quorumPair, up, false},
		{"it has just started", quorumPair, do(up, restarts("n2")), true},
		{"its report names no run", quorumPair, do(up, says("n2", noRun)), false},
		{"it has started and died", quorumPair, do(up, restarts("n2"), dies("n2"), pass(2*second)), false},
		{"the witness has just started", quorumPair, do(up, restarts("w1")), true},
		{"the etcd is new here", leasePair, do(starts, pass(tick)), true},
	})
}

func TestWhichVoterIsLateInARehearsal(t *testing.T) {
	rehearses := do(up, func(r *rig) { r.Rehearse(r.now) }, refuses("w1"))
	check(t, func(r *rig) string { return r.Rehearse(r.now) }, stories[string]{
		{"all answer, one of them twice", quorumPair, do(rehearses, refuses("n2"), refuses("n2")), ""},
		{"no answer", quorumPair, rehearses, "n2"},
		{"a late answer", quorumPair, do(rehearses, pass(hold), refuses("n2")), "n2"},
		{"an answer to another question", quorumPair, do(rehearses, answered(arbiter.Answer{ID: 1})), "n2"},
		{"a lease needs no votes", leasePair, rehearses, ""},
	})
	lag := func(r *rig) time.Duration { return r.Could(r.now, grant.Outlook{Node: "n1", Lacks: r.lacks}).Lag }
	check(t, lag, stories[time.Duration]{{"a takeover needs three trips", quorumPair, do(rehearses, pass(tick), refuses("n2")), 3 * tick}})
}

func TestTheEvidenceOfTheSources(t *testing.T) {
	const idle = "the bucket would vote"
	question := func(r *rig) string {
		var all strings.Builder
		for _, e := range r.web.Evidence(r.now) {
			all.WriteString("<" + e.Says + ">")
		}
		return all.String()
	}
	checkText(t, question, stories[string]{
		{"votes", quorumPair, do(up, wins), "<enough"},
		{"expired votes", quorumPair, do(up, wins, pass(hold)), "<not enough"},
		{"a refusal", quorumPair, do(up, obtains, refuses("n2")), "n2 refuses"},
		{"its own vote", quorumPair, do(up, votedForPeer), arbiter.Bond{Node: "n2"}.String()},
		{"a lease has replaced the votes", leasePair, do(up, holds, pass(second)), "<not enough"},
		{"the peer's lease", leasePair, do(up, peerLeases), "<n2 holds the VIP"},
		{"a silent witness", leasePair, do(up, leases, losesEtcd), "silent (" + errEtcd.Error() +
			"); according to its last answer, this node holds"},
		{"an idle bucket", bucketPair, paired, idle},
		{"a bucket that has lied", bucketPair, do(paired, storeLies), errLies.Error()},
		{"its own write", bucketPair, do(alone, takeUnderWay, lands), "this node holds"},
		{"the peer's write", bucketPair, do(paired, reads(holdingWeb)), "n2 holds"},
		{"the peer's old write", bucketPair, do(paired, reads(holdingWeb), pass(bucket.Wait)), idle},
	})
}

func TestTheStatusOfTheWitness(t *testing.T) {
	question := func(r *rig) string {
		if _, there := r.Witness(r.now); !there {
			return "none"
		}
		want(r, "the history says", r.States(r.now)[0].Event.Why, snapshot(r).Witness.Error)
		return snapshot(r).Witness.Error
	}
	check(t, question, stories[string]{
		{"mode quorum", quorumPair, up, "none"},
		{"not asked yet", leasePair, starts, ""},
		{"silent", leasePair, do(up, losesEtcd), errEtcd.Error()},
	})
}

// arbitrator is a further source of permission, which permits everything.
type arbitrator struct{ grant.Passive }

func (a arbitrator) Begin(string) grant.Permit                 { return a }
func (arbitrator) Could(time.Time, grant.Outlook) grant.Chance { return grant.Chance{} }
func (arbitrator) Grant(now time.Time) grant.Grant             { return grant.Grant{Until: now.Add(hold)} }

func (arbitrator) Take(_ time.Time, _ grant.Wish, next arbiter.Token) (arbiter.Token, bool) {
	return next, true
}

func TestAFurtherSourceIsAsked(t *testing.T) {
	further := quorumPair.withSettings(func(set *permission.Settings) { set.Source = arbitrator{} })
	check(t, permitted, stories[bool]{{"with it", further, up, true}, {"without it", quorumPair, up, false}})
}
