package permission_test

import (
	"strings"
	"testing"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/arbiter/succession"
	"github.com/solovip/solovip/node/permission"
)

// These tests pin rule S26 of docs/internals/safety.md.

var (
	ownRun   = succession.Mark{Token: 5, N: 1}
	peerRuns = succession.Book{"pg": {Node: "n2", At: succession.Mark{Token: 3, N: 1}}}.List()
)

// whole has heard every node since its disk was new.
func (s site) whole() site {
	return s.withDisk(func(kept *permission.Restored) { kept.Runs.Whole = true })
}

func inquires(r *rig)    { r.Runs.Inquire(r.now, &r.inquiry) }
func runsService(r *rig) { r.Runs.Write(r.now, "pg", 5, false) }

func TestWhenTheLastRunHasBeenRead(t *testing.T) {
	asking := do(up, freeze(tick), inquires)
	peer := answered(arbiter.Answer{Yes: true})
	voter := answered(arbiter.Answer{From: "w1", Yes: true, Whole: true})
	anew := func(r *rig) { r.inquiry = permission.Inquiry{} }
	check(t, func(r *rig) bool { return len(r.Runs.Unread(r.inquiry)) == 0 }, stories[bool]{
		{"nobody has answered", quorumPair.whole(), asking, false},
		{"all nodes", quorumPair, do(asking, peer), true},
		{"an old answer comes after the new one", quorumPair, do(asking, peer, answered(arbiter.Answer{ID: 1, Yes: true})), true},
		{"a node does not know the request", quorumPair, do(asking, refuses("n2")), false},
		{"this holding has not asked", quorumPair, do(asking, peer, anew), false},
		{"the answers are to an earlier holding", quorumPair.whole(), do(asking, peer, voter, anew, inquires), false},
		{"a majority", quorumPair.whole(), do(asking, voter), true},
		{"a majority with this node's new disk", quorumPair, do(asking, voter), false},
		{"a majority with the voter's new disk", quorumPair.whole(), do(asking, answered(arbiter.Answer{From: "w1", Yes: true})), false},
		{"the witness", leasePair, do(peerRenews, asking, pass(tick)), true},
		{"the witness before the question", leasePair, do(peerRenews, asking), false},
		{"the witness without a question", leasePair, do(peerRenews, up), false},
		{"the witness lacks a node", leasePair, do(asking, pass(tick)), false},
		{"the bucket", bucketPair.whole(), do(alone, inquires, bids), true},
		{"the bucket before the question", bucketPair.whole(), do(alone, inquires), false},
		{"the bucket and a new disk", bucketPair, do(alone, inquires, bids), false},
		{"the bucket has lost its object", bucketPair.whole(), do(alone, objectDeleted, inquires, bids), false},
	})
	check(t, func(r *rig) string { return strings.Join(r.Runs.Unread(r.inquiry), " ") }, stories[string]{
		{"a majority is too few in mode lease", leaseOfThree.whole(), do(asking, answered(arbiter.Answer{Yes: true, Whole: true})), "n3"},
		{"the question changes nothing", leaseOfThree, do(asking, func(r *rig) { r.Runs.Unread(r.inquiry) }), "n2 n3"},
	})
	check(t, requests(arbiter.RequestRuns), stories[int]{
		{"the question is not repeated at once", quorumPair, do(asking, inquires), 1},
		{"it is repeated soon", quorumPair, do(asking, pass(tick), inquires), 2},
	})
}

func TestWhenTheRecordOfARunCounts(t *testing.T) {
	stored := do(runsService, results)
	reportedBy := func(name string) step {
		return func(r *rig) { says(name, func(report *arbiter.Report) { report.Runs = r.Runs.List() })(r) }
	}
	confirmed := func(r *rig) { do(inquires, answered(arbiter.Answer{Yes: true, Runs: r.Runs.List()}))(r) }
	check(t, func(r *rig) bool { return r.Runs.Counts("pg", ownRun, r.web.Vouched(r.now)) }, stories[bool]{
		{"only on this disk", quorumPair, do(up, stored), false},
		{"a majority by a report", quorumPair, do(up, stored, reportedBy("w1")), true},
		{"a majority by an answer", quorumPair, do(up, stored, confirmed), true},
		{"a forced takeover", quorumPair, do(up, forced, stored), true},
		{"a forced takeover whose disk fails", quorumPair, do(up, forced, diskFails, stored), false},
		{"at the witness", leasePair, do(up, stored, pass(tick)), true},
		{"a majority in mode lease", leaseOfThree, do(up, stored, reportedBy("n2")), false},
		{"all nodes in mode lease", leaseOfThree, do(up, stored, reportedBy("n2"), reportedBy("n3")), true},
		{"not in the bucket yet", bucketPair, do(alone, stored), false},
		{"in the bucket", bucketPair, do(alone, stored, bids), true},
	})
}

func TestWhenTheRecordsOfRunsAreStored(t *testing.T) {
	news := says("n2", func(report *arbiter.Report) { report.Runs = peerRuns })
	check(t, count[permission.StoreRuns], stories[int]{
		{"there are none", quorumPair, up, 0},
		{"news, once", quorumPair, do(up, news, pass(second)), 1},
		{"one write at a time", quorumPair, do(up, diskStalls, runsService, runsService), 1},
		{"each second after a failure", quorumPair, do(up, diskFails, news, pass(second+renew)), 2},
		{"the number of the bucket's record", bucketPair, do(runsService, paired, mark, reads(), pass(tick)), 1},
	})
	check(t, func(r *rig) bool { return last[permission.StoreRuns](r).Kept.Whole }, stories[bool]{
		{"whole after all nodes were heard", quorumPair, do(up, runsService), true},
		{"not whole before", quorumOfFive, do(starts, hears("n2"), pass(tick), runsService), false},
	})
}
