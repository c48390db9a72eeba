package sim_test

import (
	"slices"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/lab/sim"
)

// These tests repeat, step by step, what stories have found. A seed finds it only as long as stories are drawn in the
// same way; these tests stay.

// If several candidates ask for promises at the same time, the best one has to get them.
func TestSimCandidatesDoNotDuel(t *testing.T) {
	each(t, permitting, func(s stage) {
		s = startedWith(s.t, s.Shape.Mode, 5)
		s.Run(10 * time.Second)
		if s.Shape.Mode == arbiter.ModeLease {
			s.Store.Switch(false)
			s.steady(6*time.Second, "n1")
			s.Host("n1").Stop() // n1 leaves its promise behind, so the others do not need it
		} else {
			s.Host("n1").Crash()
		}
		s.await(6*time.Second, "n2")
		s.steady(20*time.Second, "n2")
	})
}

// A node that was down while tokens were granted must not use these tokens again.
func TestSimTokensGrowBeyondTheOneWhoKnew(t *testing.T) {
	each(t, permitting, func(s stage) {
		s.Host("n2").Crash()
		for range 3 {
			s.Run(5 * time.Second)
			s.Host("n1").Kill()
			s.Run(10 * time.Second)
		}
		s.await(15*time.Second, "n1")
		s.Host("n1").Crash()
		s.Host("n2").Start()
		s.await(20*time.Second, "n2") // the checker knows all tokens
	})
}

// The witness is restored from a backup in which another node held the claim. The holder keeps the claim as long as it
// lives. When it dies, the other node takes no sooner than without the restore.
func TestSimRestoredWitnessMovesNothing(t *testing.T) {
	s := started(t, arbiter.ModeLease)
	s.Host("n1").Crash()
	s.await(8*time.Second, "n2")
	s.Run(5 * time.Second)
	restore := s.Store.Backup()
	s.Host("n1").Start()
	s.await(15*time.Second, "n1")
	s.Run(10 * time.Second)
	restore()
	s.steady(30*time.Second, "n1")
	s.Host("n1").Crash()
	s.await(8*time.Second, "n2")
}

// The same with an empty witness. The tokens continue to grow.
func TestSimWipedWitnessMovesNothing(t *testing.T) {
	s := started(t, arbiter.ModeLease)
	for range 3 {
		s.Run(10 * time.Second)
		s.Store.Wipe()
		s.steady(20*time.Second, "n1")
	}
	s.Host("n1").Crash()
	s.await(10*time.Second, "n2")
}

// When a paused host resumes, it believes that it still has what it had. It learns of its successor with its next
// renewal. Even if it reaches nobody, it has let go by the end of its permission.
func TestSimPausedHostLearnsOfItsSuccessor(t *testing.T) {
	for _, reaches := range []bool{true, false} {
		each(t, permitting, func(s stage) {
			s.Run(10 * time.Second)
			wakes := s.Now + 20*time.Second
			s.Host("n1").Pause(wakes - s.Now)
			s.await(8*time.Second, "n2")
			if !reaches {
				s.cutOff()
			}
			s.Run(wakes - s.Now + time.Millisecond)
			limit := s.Shape.Timing.Hold + s.Shape.Timing.Late
			ok := s.RunUntil(limit, func() bool { return !slices.Contains(s.Holders(0), "n1") })
			if !ok || !s.Check.Fine() {
				s.t.Fatalf("n1 has not let go within %v: %v, problems %v\n%s", limit, s.Holders(0), s.Check.Problems, s.Timeline(60))
			}
			if s.Check.Exposures == 0 {
				s.t.Fatalf("nothing was exposed: the pause is no pause\n%s", s.Timeline(60))
			}
		})
	}
}

// A daemon stops for a long time just before one of the effects of a take. When it continues, it must carry out none of
// the later effects. Above all it must not start a guard while its successor's runs.
func TestSimTakeStoppedBeforeEachEffect(t *testing.T) {
	each(t, permitting, func(s stage) {
		for effects := 1; effects <= 12; effects++ {
			s = startedWith(s.t, s.Shape.Mode, 2)
			s.Host("n1").Crash()
			s.await(8*time.Second, "n2")
			s.Host("n1").Start()
			s.Host("n1").Stall(effects, 15*time.Second)
			s.Run(time.Minute)
			s.await(20*time.Second, "n1")
		}
	})
}

// The timers of two nodes in mode veto expire at the same instant. The nodes must not both take the claim because each
// has heard that the other one does not hold it.
func TestSimVetoNodesDoNotMeet(t *testing.T) {
	for apart := time.Duration(0); apart <= 100*time.Millisecond; apart += 500 * time.Microsecond {
		s := stage{sim.NewWorld(uint64(apart), sim.Plain(arbiter.ModeVeto, 2)), t}
		s.Trace = true
		s.Host("n2").Start() // n2 has the lower priority and waits 39 ms longer
		s.Run(apart)
		s.Host("n1").Start()
		s.Run(3 * time.Second)
		for len(s.Holders(0)) == 0 && s.Now < 5*time.Second {
			s.Run(time.Millisecond)
		}
		for range 100 {
			if len(s.Holders(0)) > 1 {
				s.t.Fatalf("started %v apart both hold\n%s", apart, s.Timeline(80))
			}
			s.Run(time.Millisecond)
		}
		s.await(5*time.Second, "n1")
	}
}

// n2 has left its promise for good, and n1 holds by that promise and is cut off. Then n2 returns, and removes n1 or
// replaces it by a machine of another name or of the same name. After that n2 restarts. It is still bound by its
// promise to n1, although n1 is no longer a member.
func TestSimPromiseOutlivesTheMembership(t *testing.T) {
	for _, c := range []string{"removed", "replaced", "succeeded"} {
		t.Run(c, func(t *testing.T) {
			s := spare(t, arbiter.ModeLease)
			old, back, third := s.Hosts[0], s.Hosts[1], s.Hosts[2]
			s.Store.Switch(false)
			s.Run(5 * time.Second)
			back.Stop()
			s.Run(5 * time.Second)
			s.CutBoth("n1", "n2", sim.All()...)
			s.CutBoth("n1", "n3", sim.All()...)
			s.CutBoth("n1", "w1", sim.All()...)
			s.Store.Switch(true)
			back.Start()
			s.steady(5*time.Second, "n1")
			steps := []arbiter.Change{{Remove: "n1"}}
			if c == "succeeded" {
				third.Succeed(old)
			}
			if c != "removed" {
				steps = append(steps, arbiter.Change{Add: third.Member()})
				third.Start()
			}
			back.Change(steps...)
			s.steady(20*time.Second, "n1")
			back.Crash()
			s.Run(time.Second)
			back.Start()
			s.steady(30*time.Second, "n1")
			if c == "succeeded" {
				return
			}
			third.Start()
			for _, h := range []*sim.Host{third, old} { // a node from the earlier list need not be one that refuses n1
				back.Change(arbiter.Change{Add: h.Member()})
				s.steady(20*time.Second, "n1")
			}
			s.Heal()
			s.once(30 * time.Second)
			s.await(time.Second, "n1")
		})
	}
}

// n2 has returned and has seen the holder renew. Then n2 restarts. The holder may rely on the old promise for a little
// longer.
func TestSimPromiseOutlivesTwoStarts(t *testing.T) {
	for renews := 500 * time.Millisecond; renews < 4*time.Second; renews += 250 * time.Millisecond {
		s := started(t, arbiter.ModeLease)
		s.Store.Switch(false)
		s.Run(5 * time.Second)
		s.Host("n2").Stop()
		s.steady(5*time.Second, "n1")
		s.CutBoth("n1", "n2", sim.All()...)
		s.CutBoth("n1", "w1", sim.Mesh)
		s.Host("n2").Start()
		s.Store.Switch(true)
		s.Run(renews)
		s.CutBoth("n1", "w1", sim.Etcd)
		s.Host("n2").Crash()
		s.Host("n2").Start()
		s.once(30 * time.Second)
	}
}

// A node has left its promise for good. Then its disk is restored from an earlier copy.
func TestSimPromiseOutlivesTheDisk(t *testing.T) {
	s := started(t, arbiter.ModeLease)
	restore := s.Host("n2").Backup()
	s.Host("n2").Kill()
	s.Run(5 * time.Second)
	s.Store.Switch(false)
	s.Run(5 * time.Second)
	s.Host("n2").Stop()
	s.Run(5 * time.Second)
	restore()
	s.cutOff()
	s.Store.Switch(true)
	s.Host("n2").Start()
	s.steady(time.Minute, "n1")
	s.Heal()
	s.steady(20*time.Second, "n1")
	s.Host("n1").Crash()
	s.await(10*time.Second, "n2")
}

// A node is added while another one is down. Until the new node starts, the others would be no majority. So the change
// waits until one of the two runs. While all members run, the change is made at once, and the new node may start later.
func TestSimAddedBeforeItIsStarted(t *testing.T) {
	for _, edited := range []bool{false, true} {
		s := spare(t, arbiter.ModeQuorum)
		n1, n2, third := s.Hosts[0], s.Hosts[1], s.Hosts[2]
		add := func() {
			if edited {
				n1.Names(n1.Member(), n2.Member(), third.Member())
			} else {
				n1.Change(arbiter.Change{Add: third.Member()})
			}
		}
		n2.Crash()
		s.steady(5*time.Second, "n1")
		add()
		s.steady(20*time.Second, "n1")
		n2.Start()
		s.steady(10*time.Second, "n1")
		if !edited {
			add()
		}
		s.steady(20*time.Second, "n1")
		third.Start()
		s.steady(20*time.Second, "n1")
		n2.Crash()
		s.steady(20*time.Second, "n1") // three of four members: the node was added
	}
}
