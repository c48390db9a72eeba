package permission_test

import (
	"testing"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/lab/tinyetcd"
	"github.com/solovip/solovip/node/permission"
)

// These tests pin rule S9 of docs/internals/safety.md for another etcd cluster.

func otherEtcd(r *rig) { r.etcd = tinyetcd.Empty(2) }
func trusts(r *rig)    { r.Trust(r.now) }

func peerUses(etcd uint64) step {
	return says("n2", func(report *arbiter.Report) { report.Store = etcd })
}

func TestWhenAnotherEtcdBecomesTheWitness(t *testing.T) {
	question := func(r *rig) bool {
		r.run(2 * second)
		trusted := !r.Silent(r.now)
		want(r, "the disk names it", last[permission.StoreWitness](r).Cluster == 2, trusted)
		want(r, "the reports name", r.Store(), 2)
		return trusted
	}
	check(t, question, stories[bool]{
		{"all nodes see it", leasePair, do(up, otherEtcd, peerUses(2)), true},
		{"the peer sees the former one", leasePair, do(up, otherEtcd, peerUses(1)), false},
		{"the peer's report is old", leasePair, do(up, peerUses(2), dies("n2"), pass(2*second), otherEtcd), false},
		{"the disk does not know who has to follow", leasePair, do(up, diskStalls, otherEtcd, peerUses(2)), false},
		{"an operator says so", leasePair, do(up, dies("n2"), otherEtcd, pass(2*second), trusts), true},
	})
	check(t, func(r *rig) uint64 { return r.Store() }, stories[uint64]{{"without another one", leasePair, up, 1}})
}

func TestWhoMayHoldAtTheFormerWitness(t *testing.T) {
	moved := do(up, otherEtcd, peerUses(2), pass(2*second))
	check(t, func(r *rig) string { return r.Elsewhere() }, stories[string]{
		{"a node that only sees the new one", leasePair, moved, "n2"},
		{"not once it has a record there", leasePair, do(moved, peerRenews, pass(tick)), ""},
	})
	check(t, func(r *rig) int { return len(enrolled(r).Unmoved) }, stories[int]{
		{"the disk has that node", leasePair, moved, 1},
		{"not once it is removed", leasePair, do(moved, agrees("n1 w1", ""), pass(tick)), 0},
	})
	check(t, messages(permission.NotByWitness), stories[int]{
		{"the operator is told once", leasePair, do(moved, obtains, obtains), 1},
		{"once for each witness", leasePair, do(up, peerUses(2), obtains, otherEtcd, pass(2*second), obtains), 2},
	})
}

func TestWhatTrustWitnessAnswers(t *testing.T) {
	checkText(t, func(r *rig) string { return r.Trust(r.now) }, stories[string]{
		{"the same witness", leasePair, up, "already trusts"},
		{"another one", leasePair, do(up, otherEtcd, pass(second)), "etcd cluster 2"},
		{"a lasting vote is out", owing(""), starts, "n2 is assumed to be off"},
		{"mode quorum", quorumPair, up, "is not waiting for the witness"},
	})
}

func TestWhatTheOperatorHearsOfTheWitness(t *testing.T) {
	check(t, messages("the witness answers"), stories[int]{
		{"its first answer, once", leasePair, do(starts, pass(second)), 1},
		{"its return", leasePair, do(up, losesEtcd, mark, etcdBack, pass(second)), 1},
	})
	check(t, messages(errEtcd.Error()), stories[int]{
		{"no error right after the start", leasePair, do(starts, losesEtcd), 0},
		{"an error that lasts, once", leasePair, do(etcdAway, up), 1},
	})
}
