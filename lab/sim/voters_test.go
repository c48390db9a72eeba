package sim_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/testing/compute"
)

// The target of a handover has to get permission first. When the VIP moves between two nodes of lower priority, the node with the highest
// priority wants it too, and must not get that permission instead.
func TestSimHandoverAmongManyVotersReachesItsTarget(t *testing.T) {
	compute.Take(t)
	const handovers = 24
	for _, seed := range compute.Seeds(t, 60) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			m := newMeter(t, seed, permitting[seed>>2&1], setUp{guarded: seed&1 == 0, nodes: 3 + int(seed>>1&1)})
			for i := range handovers {
				holder := m.Hosts[i%len(m.Hosts)]
				target := m.Hosts[(i+1)%len(m.Hosts)]
				holder.HandOverTo(target.Name)
				m.servesAfter(4*time.Second, target)
			}
		})
	}
}

// The node with the highest priority lets the target of a handover ask first. If that target has just died, the clients must not have to
// wait for it any longer than one turn.
func TestSimDeadTargetOfAHandoverCostsOneTurn(t *testing.T) {
	m := newMeter(t, 1, arbiter.ModeQuorum, setUp{nodes: 3})
	m.n1.HandOverTo("n2")
	m.servesAfter(20*time.Second, m.n2)
	m.Hosts[2].Crash()
	m.n2.HandOverTo("n3")
	m.await(200*time.Millisecond, "n1")
}
