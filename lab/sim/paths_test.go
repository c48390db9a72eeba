package sim_test

import (
	"testing"
	"time"

	"github.com/solovip/solovip/internal/testing/compute"
	"github.com/solovip/solovip/lab/sim"
)

// TestSimTwoNetworks plays the random stories on clusters whose mesh has added paths.
func TestSimTwoNetworks(t *testing.T) {
	compute.Take(t)
	twoNetworks.check(t, compute.Seeds(t, 100))
}

func TestSimManagementSwitchCostsNothing(t *testing.T) {
	for _, mode := range permitting {
		t.Run(mode.String(), func(t *testing.T) {
			shape := sim.Plain(mode, 2)
			shape.Added = true
			s := calmPair(t, shape)
			s.StopManagement()
			s.steady(time.Minute, "n1")
			s.Heal()
			s.steady(10*time.Second, "n1")
			s.Lose("n1")
			s.await(4*time.Second, "n2")
		})
	}
}
