package witness_test

import (
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/witness"
)

// TestEachSignOfARestore: a store was restored, and written to since. Only one sign shows that. The node must not go on with what it
// knew of the records.
func TestEachSignOfARestore(t *testing.T) {
	node := func(newer int64, change func(*witness.NodeRecord)) func(*witness.Observation) {
		return func(o *witness.Observation) {
			n := o.Nodes["n2"]
			change(&n.Record)
			n.Version, o.Revision = n.Version+newer, o.Revision+newer
			o.Nodes["n2"] = n
		}
	}
	claim := func(newer int64, change func(*witness.ClaimRecord)) func(*witness.Observation) {
		return func(o *witness.Observation) {
			c := o.Claims["web"]
			change(&c.Record)
			c.Version, o.Revision = c.Version+newer, o.Revision+newer
			o.Claims["web"] = c
		}
	}
	for sign, change := range map[string]func(o *witness.Observation){
		"another node record with the same version":  node(0, func(r *witness.NodeRecord) { r.Taken++ }),
		"a newer node record with fewer renewals":    node(1, func(r *witness.NodeRecord) { r.Beat-- }),
		"another claim record with the same version": claim(0, func(r *witness.ClaimRecord) { r.Released = true }),
		"a newer claim record with a lower token":    claim(1, func(r *witness.ClaimRecord) { r.Token-- }),
		"other members with the same version":        func(o *witness.Observation) { o.Members.Record.Epoch++ },
		"newer members with a lower epoch":           func(o *witness.Observation) { o.Members.Version++; o.Members.Record.Epoch-- },
		"older members":                              func(o *witness.Observation) { o.Members.Version-- },
		"a lower revision after a restart":           func(o *witness.Observation) { o.Term++; o.Revision-- },
	} {
		b := newBench(t, "n1", "n2")
		b.pass(b.timing.Wait, "n1", "n2")
		b.take("n2", "web")
		b.take("n1", "shop")
		n1 := b.leases["n1"]
		look := func() witness.Observation {
			o := b.store.observe()
			o.Claims, o.Term, o.Revision = maps.Clone(o.Claims), b.store.Term, o.Revision+5
			o.Members = witness.Versioned[arbiter.Members]{Version: 2, Record: arbiter.Members{Epoch: 2}}
			return o
		}
		if n1.Observe(b.now, look()); !n1.Watched(b.now) {
			t.Fatal("the store counts as restored although it has not changed")
		}
		o := look()
		change(&o)
		if n1.Observe(b.now, o); !strings.Contains(n1.Condition(b.now), "restored") || n1.Watched(b.now) {
			t.Errorf("%s does not show the restore", sign)
		}
	}
}

// TestDeletedRecordOfASlowNode: somebody deletes the record of a node that may go on for a minute. That is still waited for.
func TestDeletedRecordOfASlowNode(t *testing.T) {
	b := newBench(t, "n1", "n2")
	b.leases["n2"].Retime(b.now, witness.Auto(20*time.Second, 3))
	b.round("n2")
	b.observe("n1")
	before := b.leases["n1"].LongestWait()
	b.store.removeNode("n2")
	if b.observe("n1"); before < 50*time.Second || b.leases["n1"].LongestWait() != before {
		t.Errorf("the longest wait was %v, and is %v", before, b.leases["n1"].LongestWait())
	}
}
