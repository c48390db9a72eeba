package permission

import (
	"testing"
	"time"
)

// TestLostPromisesOutlastRestarts: a member that starts with a new disk, and again some milliseconds later, still does not
// know what it had promised before. Only a run that is longer than any such promise ends that.
func TestLostPromisesOutlastRestarts(t *testing.T) {
	t.Parallel()
	var disk Bound
	for i, run := range []struct {
		empty bool
		lasts time.Duration
		lost  bool // during that run
	}{{true, 13 * time.Millisecond, true}, {false, LostBind / 2, true}, {false, 2 * LostBind, true}, {false, time.Second, false}, {false, time.Hour, false}} {
		disk.Begin(run.empty)
		if disk.Lost != run.lost {
			t.Errorf("run %d: lost is %t, want %t", i, disk.Lost, run.lost)
		}
		disk.Pass(run.lasts)
	}
}
