package sim_test

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/testing/compute"
	"github.com/solovip/solovip/lab/sim"
)

// TestSimGroupsChangeInQuickSuccession plays an operator who renames a held group, adds or removes an instance, and changes that again
// before the first reload has taken effect. The holder must never answer for an address that it has given up, and must end up with
// exactly the addresses of its last file.
func TestSimGroupsChangeInQuickSuccession(t *testing.T) {
	compute.Take(t)
	pauses := []time.Duration{2 * time.Millisecond, 20 * time.Millisecond, time.Second}
	for _, seed := range compute.Seeds(t, 500) {
		r := rand.New(rand.NewPCG(seed, 0))
		shape := sim.Plain([]arbiter.Mode{arbiter.ModeLease, arbiter.ModeQuorum}[r.IntN(2)], 2)
		shape.Voter, shape.Renames, shape.Regroups = true, true, true
		shape.Claims[0].Group, shape.Claims[0].Alone = true, true
		s := stage{sim.NewWorld(seed, shape), t}
		s.Check.Only, s.Trace, s.Detail = sim.OneHolder, true, *detail
		for _, h := range s.Hosts {
			h.Start()
		}
		s.await(20*time.Second, "n1")
		s.once(5 * time.Second)

		n1, n2 := s.Hosts[0], s.Hosts[1]
		var renamed, slim bool
		for range 2 + r.IntN(3) {
			renamed, slim = r.IntN(2) == 0, r.IntN(2) == 0
			n1.EditGroup(renamed, slim)
			s.Run(time.Duration(r.Int64N(int64(pauses[r.IntN(len(pauses))]))))
		}
		n2.EditGroup(renamed, slim)
		s.Run(20 * time.Second)

		first := n1.AnswersFor(0) || n2.AnswersFor(0)
		second := n1.AnswersFor(1) || n2.AnswersFor(1)
		if !s.Check.Fine() || !first || second == slim {
			t.Errorf("the first address answers: %t, the second: %t; %s", first, second, failure(t.Name(), seed, s.World))
		}
	}
}

// TestSimAddressAddedDuringATake plays a reload that adds an address to a group while the take of that group is on its way, so the
// permission does not list the address. The taker has to leave it off until a renewal lists it. The taker is then cut off, and the other
// node, which has the address in a group of another name, must not add it while the taker still answers.
func TestSimAddressAddedDuringATake(t *testing.T) {
	for _, mode := range []arbiter.Mode{arbiter.ModeLease, arbiter.ModeQuorum} {
		for _, cutAfter := range []time.Duration{20 * time.Millisecond, 2 * time.Second} {
			shape := sim.Plain(mode, 2)
			shape.Voter, shape.Renames, shape.Regroups = true, true, true
			shape.Claims[0].Group, shape.Claims[0].Alone = true, true
			s := stage{sim.NewWorld(1, shape), t}
			s.Check.Only, s.Trace, s.Detail = sim.OneHolder, true, *detail
			for _, h := range s.Hosts {
				h.Start()
			}
			s.await(20*time.Second, "n1")
			n1, n2 := s.Hosts[0], s.Hosts[1]
			n1.EditGroup(false, true)
			n2.EditGroup(false, true)
			s.Run(10 * time.Second)

			n1.EditGroup(true, true) // n1 begins to take the group under its new name
			n1.EditGroup(true, false)
			s.Run(cutAfter)
			// The voters are asked again at once, whereas a lease is renewed only after a while.
			if covered := mode == arbiter.ModeQuorum || cutAfter > time.Second; n1.AnswersFor(1) != covered {
				t.Errorf("%v: after %v, n1 answers for the added address: %t", mode, cutAfter, n1.AnswersFor(1))
			}
			s.CutBoth("n1", "n2", sim.All()...)
			s.CutBoth("n1", "w1", sim.All()...)
			n2.EditGroup(false, false)
			s.Run(10 * time.Second)
			if !s.Check.Fine() || !n2.AnswersFor(1) {
				t.Errorf("%v, cut after %v: n2 answers: %t; %s", mode, cutAfter, n2.AnswersFor(1), failure(t.Name(), 1, s.World))
			}
		}
	}
}
