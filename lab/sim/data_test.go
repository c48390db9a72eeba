package sim_test

import (
	"testing"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/lab/sim"
)

// TestSimDatabase plays random faults on clusters that guard a database. Beside the usual rules, no client reaches a host that is not
// promoted, the primary that was there first is left alone, and no stale copy serves.
func TestSimDatabase(t *testing.T) {
	failed := int64(0)
	for i := uint64(0); i < uint64(*seeds)/5 && failed < *maxFailures; i++ {
		seed := *first + i
		shape := sim.ShapeOf(seed)
		if shape.Database, shape.Spare = true, 0; shape.Mode != arbiter.ModeLease && shape.Mode != arbiter.ModeQuorum {
			continue
		}
		tell := func(trace bool) *sim.World {
			w := sim.NewWorld(seed, shape)
			w.Trace, w.Detail = trace, *detail
			sim.Story{Length: *length}.Tell(w)
			w.Run(*length)
			return w
		}
		if !tell(false).Check.Fine() {
			failed++
			w := tell(true)
			t.Errorf("seed %d (%v): %v\n%s", seed, shape, w.Check.Problems, w.Timeline(*lines))
		}
	}
}
