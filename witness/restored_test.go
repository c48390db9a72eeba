package witness_test

import (
	"maps"
	"testing"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/witness"
)

// TestRestoreIsSeenByOtherContents: a store was restored and written to since, so that its revision and the versions of its records are what
// they were. Only the contents of one record differ. Nothing is free there until it has been watched for a Wait.
func TestRestoreIsSeenByOtherContents(t *testing.T) {
	for what, change := range map[string]func(o *witness.Observation){
		"a node":      func(o *witness.Observation) { n := o.Nodes["n2"]; n.Record.Taken++; o.Nodes["n2"] = n },
		"a claim":     func(o *witness.Observation) { c := o.Claims["web"]; c.Record.Released = true; o.Claims["web"] = c },
		"the members": func(o *witness.Observation) { o.Members.Record.Epoch++ },
	} {
		b := newBench(t, "n1", "n2")
		b.pass(b.timing.Wait, "n1", "n2")
		b.take("n2", "web")
		n1 := b.leases["n1"]
		look := func() witness.Observation {
			o := b.store.observe()
			o.Claims = maps.Clone(o.Claims)
			o.Members = witness.Versioned[arbiter.Members]{Version: 1, Record: arbiter.Members{Epoch: 1}}
			return o
		}
		if n1.Observe(b.now, look()); !n1.Watched(b.now) {
			t.Fatal("the store counts as restored although it has not changed")
		}
		o := look()
		change(&o)
		if n1.Observe(b.now, o); n1.Watched(b.now) {
			t.Errorf("%s: another record with the same version does not show the restore", what)
		}
	}
}
