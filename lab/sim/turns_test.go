package sim_test

import (
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/lab/sim"
)

// TestSimTheBetterBackupTakesOverFirst cuts the power of the holder of three nodes, at different moments of a renewal period. The lease
// or the votes expire for both backups at once, so only the turns keep n3 from getting ahead of n2.
//
// A turn is 89 ms long. Real daemons on a busy machine can be later than that, so the order is tested here, with a simulated clock.
func TestSimTheBetterBackupTakesOverFirst(t *testing.T) {
	for _, mode := range []arbiter.Mode{arbiter.ModeLease, arbiter.ModeQuorum} {
		t.Run(mode.String(), func(t *testing.T) {
			for seed := range uint64(20) {
				shape := sim.Plain(mode, 3)
				shape.Voter = mode == arbiter.ModeLease
				s := servingCluster(t, seed, shape, clientNetwork{})
				s.Run(time.Duration(seed) * 40 * time.Millisecond)
				s.Host("n1").Crash()
				s.RunUntil(10*time.Second, func() bool { return len(s.Holders(0)) > 0 })
				s.steady(10*time.Second, "n2")
			}
		})
	}
}
