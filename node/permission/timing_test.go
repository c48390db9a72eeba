package permission_test

import (
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/node/permission"
	"github.com/solovip/solovip/witness"
)

// These tests pin rules S3 and S22 of docs/internals/safety.md.

var following = leasePair.withSettings(func(set *permission.Settings) { set.Timing.Follow = second })

func etcdTakes(lag time.Duration) step { return func(r *rig) { r.etcdLag = lag } }

// peerRecord renews the record of n2 with a hold time and an epoch.
func peerRecord(length time.Duration, epoch uint64) step {
	return func(r *rig) {
		beat := r.etcd.Nodes["n2"].Record.Beat + 1
		record := witness.NodeRecord{Node: "n2", Incarnation: thisRun, Beat: beat, HoldMS: length.Milliseconds(), Epoch: epoch}
		r.etcd.Write(witness.Swap{Nodes: []witness.NodeRecord{record}})
	}
}

func TestAnUnsafeTimingIsRefused(t *testing.T) {
	set := permission.Settings{
		Name: "n1", Mode: arbiter.ModeQuorum, Members: listOf(arbiter.ModeQuorum, "n1 n2 w1"),
		Timing: witness.Timing{Renew: renew, Hold: hold, Wait: hold},
	}
	if _, err := permission.New(set, permission.Restored{}, func(permission.Action) {}); err == nil {
		t.Error("a wait that is no longer than the hold time is accepted")
	}
}

func TestAChangeOfTheTiming(t *testing.T) {
	fast := witness.Fast()
	adoptsDB := do(beginsDB, func(r *rig) { r.db.Adopt(1, r.now.Add(fast.Hold), fast.Wait) })
	check(t, func(r *rig) time.Duration { return r.in(r.web.Grant(r.now).Until) }, stories[time.Duration]{
		{"a faster one shortens a lease", leasePair, do(up, leases, retimes(fast)), fast.Hold},
		{"votes keep their time", quorumPair, do(up, adopts, retimes(fast)), hold},
	})
	check(t, func(r *rig) time.Duration { return r.Wait(r.now) }, stories[time.Duration]{
		{"the others wait for the slowest votes", quorumPair, do(up, adopts, retimes(fast), adoptsDB), wait},
		{"a mode without votes", vetoPair, do(up, adopts, retimes(fast)), fast.Wait},
	})
	check(t, func(r *rig) time.Duration { return r.web.Lasts() }, stories[time.Duration]{
		{"old votes bind as before", quorumPair, do(up, adopts, retimes(fast)), wait},
		{"no votes bind nobody", vetoPair, do(up, adopts), 0},
	})
}

func TestTheTimingFollowsTheWitness(t *testing.T) {
	quick := do(up, pass(wait))
	slow := do(up, etcdTakes(renew+tick), pass(2*second))
	check(t, func(r *rig) time.Duration { return r.Timing().Wait }, stories[time.Duration]{
		{"a fast witness", following, quick, second},
		{"a busy node", following, do(quick, func(r *rig) { r.Busy(r.now) }), wait},
		{"a fixed timing", leasePair, quick, wait},
	})
	check(t, func(r *rig) time.Duration { return r.Timing().Late }, stories[time.Duration]{
		{"a measured gate", following, do(func(r *rig) { r.Measured(tick / 10) }, quick), witness.LateBy(tick / 10)},
	})
	check(t, func(r *rig) time.Duration { return r.StartWait() }, stories[time.Duration]{
		{"the next run starts as configured", following, quick, wait},
		{"a fixed timing need not say so", leasePair, quick, 0},
	})
	check(t, func(r *rig) bool { return messages("is slow")(r) > 0 }, stories[bool]{{"a slow witness is reported", following, slow, true}})
	check(t, messages("fast again"), stories[int]{
		{"it was never slow", following, quick, 0},
		{"it is less slow", following, do(up, etcdTakes(3*renew), pass(second), etcdTakes(renew+tick), pass(8*second)), 0},
		{"it is fast again", following, do(slow, etcdTakes(0), pass(30*second)), 1},
	})
}

func TestTheDiskKnowsOfASlowerNode(t *testing.T) {
	long := witness.WaitFor(10*second, 0)
	slowPeer := do(peerRecord(10*second, 3), pass(2*second))
	knew := leasePair.withDisk(func(kept *permission.Restored) { kept.Enrolled.Outlast = long })
	told := func(r *rig) time.Duration {
		return time.Duration(r.etcd.Nodes["n1"].Record.OutlastMS) * time.Millisecond
	}
	check(t, told, stories[time.Duration]{
		{"its record says so", leasePair, do(up, slowPeer), long},
		{"not before it is stored", leasePair, do(up, diskStalls, slowPeer), wait},
		{"that node is fast again", leasePair, do(up, slowPeer, peerRenews, pass(second)), wait},
		{"after a restart", knew, up, long},
		{"after a restart and that wait", knew, do(up, pass(long)), wait},
		{"the witness has not been watched for long", knew, do(etcdAway, up, pass(long), etcdBack, pass(2*second)), long},
	})
	check(t, count[permission.StoreMembers], stories[int]{{"nothing is stored without one", leasePair, up, 0}})
}

func TestWhenTheReportOfAFastHolderIsOutlived(t *testing.T) {
	r := leasePair.prepare(t)
	up(r)
	outlived := func(theirs time.Duration) time.Duration { return r.in(r.web.Outlived(r.now, r.now, theirs)) }
	want(r, "a fast timing", outlived(4*tick), 3*tick)
	want(r, "an unknown timing", outlived(0), never)
	want(r, "a usual timing", outlived(wait), never)
	peerLeases(r)
	want(r, "its lease lasts", outlived(4*tick), never)
}
