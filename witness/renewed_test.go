package witness

import (
	"testing"
	"time"
)

// A change that is found after a silence may be as old as that silence. A candidate has to wait for it, but it is no sign of life.
func TestChangeAfterSilenceIsNoRenewal(t *testing.T) {
	l, began := NewLease(Config{Node: "n1", Timing: Auto(time.Second, 3)}), time.Unix(100, 0)
	for beat, c := range []struct {
		after time.Duration
		live  time.Time
	}{{0, time.Time{}}, {700 * time.Millisecond, began.Add(700 * time.Millisecond)}, {5 * time.Second, began.Add(700 * time.Millisecond)}} {
		now, version := began.Add(c.after), int64(beat+1)
		l.Observe(now, Observation{ClusterID: 1, Revision: version, Complete: true, Nodes: map[string]Versioned[NodeRecord]{
			"n2": {version, NodeRecord{Node: "n2", Incarnation: 1, Beat: uint64(beat + 1)}},
		}})
		if changed, _ := l.Beat("n2"); !changed.Equal(now) || !Renewed(l, "n2").Equal(c.live) {
			t.Errorf("after %v the record has changed at %v and was renewed at %v, want %v", c.after, changed, Renewed(l, "n2"), c.live)
		}
	}
}
