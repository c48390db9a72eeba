package witness_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/witness"
)

// TestConditionNamesWhatIsWrong: the status says what is wrong with the witness while it is, and nothing
// afterwards.
func TestConditionNamesWhatIsWrong(t *testing.T) {
	for _, row := range []struct {
		name string
		do   func(b *bench)
		want string
	}{
		{"not yet there", func(b *bench) {
			b.leases["n1"] = witness.NewLease(witness.Config{Node: "n1", Incarnation: 2, Timing: b.timing})
			b.lose("n1", b.send("n1"))
		}, "the witness has never answered this node: no reply"},
		{"silent", func(b *bench) { b.lose("n1", b.send("n1")) }, "the witness has not answered for 150 ms: no reply"},
		{"read-only", func(b *bench) {
			b.leases["n1"].Done(b.now, b.send("n1").ID, witness.Outcome{}, errors.New("permission denied"), true)
		}, "the witness has accepted no renewal for 150 ms: permission denied"},
		{"slow", func(b *bench) {
			op := b.send("n1")
			b.now = b.now.Add(b.timing.Renew / 2)
			b.reply("n1", op)
		}, "the witness is slow: its last answer took 75 ms, and a lease renewal may take at most 150 ms"},
		{"late", func(b *bench) {
			op := b.send("n1")
			b.reply("n1", op)
			b.leases["n1"].Done(b.now, op.ID, witness.Outcome{}, errors.New("no reply"), false)
		}, "answers from the witness arrived late or twice"},
		{"emptied", func(b *bench) { b.replaceStore(newStore(7)); b.round("n1") }, "the witness was emptied or restored to an older state"},
		{"another cluster", func(b *bench) { b.replaceStore(nil); b.round("n1") }, "a different etcd cluster"},
	} {
		t.Run(row.name, func(t *testing.T) {
			b := newBench(t, "n1")
			b.take("n1", "web")
			b.pass(time.Minute, "n1")
			if why := b.leases["n1"].Condition(b.now); why != "" {
				t.Fatalf("all is well, and its condition is %q", why)
			}
			b.now = b.leases["n1"].Deadline(b.now)
			row.do(b)
			if why := b.leases["n1"].Condition(b.now); !strings.Contains(why, row.want) {
				t.Errorf("its condition is %q, want %q", why, row.want)
			}
			b.pass(2*b.timing.Wait, "n1")
			if why := b.leases["n1"].Condition(b.now); why != "" {
				t.Errorf("it is over, and its condition is %q", why)
			}
		})
	}
}

// TestConditionIsTheSameEachTime: if several records are outdated, the first one is named, so that the same
// events give the same text.
func TestConditionIsTheSameEachTime(t *testing.T) {
	for range 30 {
		b := newBench(t, "n1", "n2", "n3", "n4")
		b.pass(time.Second, "n1", "n2", "n3", "n4")
		before := b.store.backup(b.store.ClusterID)
		b.pass(time.Second, "n1", "n2", "n3", "n4")
		before.Revision = b.store.Revision // the store was written to after it had been restored
		b.replaceStore(before)
		b.observe("n1")
		if why := b.leases["n1"].Condition(b.now); !strings.Contains(why, "the record of n1 is outdated") {
			t.Fatalf("its condition is %q", why)
		}
	}
}
