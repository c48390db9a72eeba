package sim_test

import (
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/testing/compute"
	"github.com/solovip/solovip/lab/sim"
)

// TestSimDatabase plays random faults on clusters that guard a database. Beside the usual rules, no client reaches a host that is not
// promoted, the primary that was there first is left alone, and no stale copy serves.
func TestSimDatabase(t *testing.T) {
	compute.Take(t)
	playDatabases(t, compute.Seeds(t, 100))
}

func playDatabases(t *testing.T, seeds []uint64) {
	t.Helper()
	failed, changes := int64(0), 0
	for _, seed := range seeds {
		if failed >= *maxFailures {
			return
		}
		shape := sim.ShapeOf(seed)
		if shape.Database, shape.Spare = true, 0; shape.Mode != arbiter.ModeLease && shape.Mode != arbiter.ModeQuorum {
			continue
		}
		played := func(trace bool) *sim.World {
			w := sim.NewWorld(seed, shape)
			w.Trace, w.Detail = trace, *detail
			tell(w)
			return w
		}
		w := played(false)
		if changes += w.Served(); !w.Check.Fine() {
			failed++
			w = played(true)
			t.Error(failure("TestSimDatabase", seed, w))
		}
	}
	t.Logf("the server has changed %d times", changes)
	if len(seeds) > 1 && changes < len(seeds) {
		t.Error("that is too seldom to show anything")
	}
}

// eachDatabase plays a story in both modes, on two nodes of which n2 has the primary, although n1 is preferred. Nothing runs yet.
func eachDatabase(t *testing.T, story func(s stage, n1, n2 *sim.Host)) {
	t.Helper()
	for _, mode := range []arbiter.Mode{arbiter.ModeLease, arbiter.ModeQuorum} {
		t.Run(mode.String(), func(t *testing.T) {
			shape := sim.Plain(mode, 2)
			shape.Database = true
			s := stage{sim.NewWorld(12, shape), t}
			s.Trace = true
			s.Hosts[1].FindPrimary()
			story(s, s.Hosts[0], s.Hosts[1])
		})
	}
}

// served starts both nodes, and waits until the preferred one has asked for the claim, and n2 has rejoined.
func (s stage) served() {
	s.t.Helper()
	s.Hosts[0].Start()
	s.Hosts[1].Start()
	s.await(20*time.Second, "n1")
	s.steady(10*time.Second, "n1")
}

// vacant lets time pass, and fails if the host is promoted, or anybody has the address.
func (s stage) vacant(length time.Duration, h *sim.Host) {
	s.t.Helper()
	if s.RunUntil(length, func() bool { return h.Primary() || len(s.Holders(0)) > 0 }) || !s.Check.Fine() {
		s.t.Fatalf("%s is a primary: %t; holders %v, problems %v\n%s", h.Name, h.Primary(), s.Holders(0), s.Check.Problems, s.Timeline(80))
	}
}

func TestSimPrimaryIsFound(t *testing.T) {
	eachDatabase(t, func(s stage, n1, n2 *sim.Host) {
		n1.Start()
		s.vacant(2*time.Minute, n1)
		n2.Start()
		s.await(20*time.Second, "n1") // by a handover: else it would be a second primary
	})
}

// The node that has found the primary gets the lease, and freezes just before it takes that primary over. Its permission expires
// meanwhile, so it has to end the primary, as it would have to if it had frozen a moment later.
func TestSimFoundPrimaryFreezesBeforeItsStart(t *testing.T) {
	shape := sim.Plain(arbiter.ModeLease, 2)
	shape.Database = true
	s := stage{sim.NewWorld(12, shape), t}
	s.Trace = true
	n1, n2 := s.Hosts[0], s.Hosts[1]
	n1.FindPrimary()
	n1.Start()
	n2.Start()
	n1.StallInTake(1, 4*time.Second)
	s.Run(10 * time.Second)
	if !strings.Contains(s.Timeline(80), "stopped before node.StartGuards") {
		t.Fatalf("the daemon did not freeze before the start\n%s", s.Timeline(80))
	}
	if !s.Check.Fine() || n1.Primary() {
		t.Errorf("n1 is still a primary: %t; problems %v\n%s", n1.Primary(), s.Check.Problems, s.Timeline(80))
	}
}

// A holder that could not promote has not run the service, so the claim can go back.
func TestSimPromotionFails(t *testing.T) {
	eachDatabase(t, func(s stage, n1, n2 *sim.Host) {
		n1.FailPromotions()
		n1.Start()
		n2.Start()
		if !s.RunUntil(20*time.Second, n1.Primary) {
			s.t.Fatalf("the preferred node does not try\n%s", s.Timeline(80))
		}
		s.await(20*time.Second, "n2")
	})
}

func TestSimFormerPrimaryBootsFirst(t *testing.T) {
	eachDatabase(t, func(s stage, n1, n2 *sim.Host) {
		s.served()
		n1.Crash()
		s.await(8*time.Second, "n2")
		n2.Crash()
		n1.Start()
		s.vacant(2*time.Minute, n1)
		n2.Start()
		s.await(20*time.Second, "n2")
		s.await(20*time.Second, "n1") // it has rejoined
	})
}

// A successor that is cut off during its promotion cannot record that, so it must not serve.
func TestSimFormerPrimaryIsRecordedFirst(t *testing.T) {
	eachDatabase(t, func(s stage, n1, n2 *sim.Host) {
		s.served()
		n1.Crash()
		s.RunUntil(10*time.Second, n2.Primary)
		s.CutBoth("n2", "w1", sim.All()...)
		s.once(10 * time.Second)
		n2.Crash()
		n1.Start()
		s.await(time.Minute, "n1")
	})
}

func TestSimFormerPrimaryIsAlone(t *testing.T) {
	eachDatabase(t, func(s stage, n1, n2 *sim.Host) {
		s.served()
		n1.Crash()
		s.await(8*time.Second, "n2")
		n2.Crash()
		s.CutBoth("n1", "w1", sim.All()...)
		n1.Start()
		s.vacant(20*time.Second, n1)
		n1.ClearGuard() // too early: it must not count later
		n1.Take()
		s.vacant(time.Minute, n1)
		s.Check.Only = sim.OneHolder // the operator accepts the loss
		n1.ClearGuard()
		s.await(5*time.Second, "n1")
	})
}

func TestSimFormerPrimaryAtAnEmptiedWitness(t *testing.T) {
	eachDatabase(t, func(s stage, n1, n2 *sim.Host) {
		s.served()
		n1.Crash()
		s.await(8*time.Second, "n2")
		n2.Crash()
		s.WipeWitness()
		n1.Start()
		s.vacant(3*time.Minute, n1)
		n2.Start()
		s.await(time.Minute, "n2")
	})
}

func TestSimStandbyIsLeftBehind(t *testing.T) {
	eachDatabase(t, func(s stage, n1, n2 *sim.Host) {
		s.served()
		n2.Crash()
		n1.Exclude()
		s.steady(time.Second, "n1")
		n1.Crash()
		n2.Start()
		s.vacant(2*time.Minute, n2)
	})
}

func TestSimDatabaseBesideAnEarlierRelease(t *testing.T) {
	eachDatabase(t, func(s stage, n1, n2 *sim.Host) {
		n1.Lags = true
		n1.Start()
		n2.Start()
		s.vacant(time.Minute, n1)
		n1.Lags = false
		s.await(20*time.Second, "n1")
	})
}

// The object is put back to a state that is older than the former primary's own writes.
func TestSimFormerPrimaryAtARestoredBucket(t *testing.T) {
	shape := sim.Plain(arbiter.ModeQuorum, 2)
	shape.Database, shape.Voter, shape.Bucket = true, false, true
	s := stage{sim.NewWorld(12, shape), t}
	s.Trace = true
	n1, n2 := s.Hosts[0], s.Hosts[1]
	n2.FindPrimary()
	s.served()
	s.steady(3*time.Minute, "n1")
	restore := s.Store.Backup()
	s.steady(3*time.Minute, "n1")
	n1.Crash()
	s.await(10*time.Second, "n2")
	n2.Crash()
	restore()
	n1.Start()
	s.vacant(3*time.Minute, n1)
	n2.Start()
	s.await(time.Minute, "n2")
}
