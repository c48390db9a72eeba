package sim_test

import (
	"testing"

	"github.com/solovip/solovip/internal/testing/compute"
)

// TestSimRareStories plays random stories that reach a situation which the seeds of a check do not.
func TestSimRareStories(t *testing.T) {
	compute.Take(t)
	for situation, seed := range map[string]uint64{
		"a resting backup has voted for a holder whose lease expires": 15427815,
		"the mesh witness follows a different list of the same epoch": 15431025,
	} {
		t.Run(situation, func(t *testing.T) { clusters.check(t, []uint64{seed}) })
	}
}
