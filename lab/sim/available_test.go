package sim_test

import (
	"slices"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/lab/sim"
)

// eachSource calls a test with a calm pair for each source of permission, and at several phases of its timers.
func eachSource(t *testing.T, test func(s stage)) {
	t.Helper()
	lease, quorum, bucket := sim.Plain(arbiter.ModeLease, 2), sim.Plain(arbiter.ModeQuorum, 2), sim.Plain(arbiter.ModeQuorum, 2)
	bucket.Voter, bucket.Bucket = false, true
	for seed := range uint64(8) {
		for _, shape := range []sim.Shape{lease, quorum, bucket} {
			shape.ClearAfter = 30 * time.Second
			s := stage{sim.NewWorld(seed, shape), t}
			s.Trace = true
			s.Hosts[0].Start()
			s.Hosts[1].Start()
			s.Run(15*time.Second + time.Duration(seed)*137*time.Millisecond)
			s.await(0, "n1")
			test(s)
		}
	}
}

// someoneHolds fails unless some node serves within the limit.
func (s stage) someoneHolds(limit time.Duration) {
	s.t.Helper()
	if !s.RunUntil(limit, func() bool { return len(s.Holders(0)) == 1 }) || !s.Check.Fine() {
		s.t.Fatalf("%v: nobody holds after %v; problems %v\n%s", s.Shape, limit, s.Check.Problems, s.Timeline(60))
	}
}

// blip stops the one switch until the holder's permission has ended, and for a while longer.
func (s stage) blip(longer time.Duration) {
	s.t.Helper()
	s.cutOff()
	s.CutBoth("n2", "w1", sim.All()...)
	s.await(5 * time.Second)
	s.once(longer)
	s.Heal()
}

// The guarded service takes up to 0.5 s to be killed, and the claim is not free before that.
func TestSimServiceReturnsWithTheSwitch(t *testing.T) {
	for _, longer := range []time.Duration{300 * time.Millisecond, 2 * time.Second, 8 * time.Second} {
		eachSource(t, func(s stage) {
			s.blip(longer)
			s.someoneHolds(time.Second)
		})
	}
}

func TestSimLoneHolderReturnsWithTheBucket(t *testing.T) {
	for seed := range uint64(10) {
		s := pair(t, seed)
		s.Lose("n2")
		s.steady(10*time.Second, "n1")
		s.Cut("w1", "n1", sim.All()...) // a write arrives, and no answer returns
		s.await(5 * time.Second)
		s.Heal()
		s.await(2500*time.Millisecond, "n1")
	}
}

func TestSimHandoverIsNotOvertakenByAThirdNode(t *testing.T) {
	for _, mode := range permitting {
		s := startedWith(t, mode, 3)
		s.Run(10 * time.Second)
		s.Host("n3").Freeze(900 * time.Millisecond)
		s.Host("n1").HandOverTo("n3")
		s.await(5*time.Second, "n3")
	}
}

// crashLoop ends the service of the holder as soon as it runs, until the claim has moved.
func (s stage) crashLoop(holder string, limit time.Duration) {
	s.t.Helper()
	begin, h := s.Now, s.Host(holder)
	for ; slices.Contains(s.Holders(0), holder); s.once(500 * time.Millisecond) {
		if h.EndService(); s.Now-begin > limit {
			s.t.Fatalf("%s still holds after %v\n%s", holder, limit, s.Timeline(60))
		}
	}
}

func TestSimRepairedNodeDoesNotStayOut(t *testing.T) {
	each(t, clustered, func(s stage) {
		s.Run(10 * time.Second)
		s.crashLoop("n1", 15*time.Second)
		s.await(5*time.Second, "n2")
		s.steady(5*time.Second, "n2") // n1 stays out while n2 serves
		s.crashLoop("n2", 12*time.Second)
		s.await(5*time.Second, "n1")
		s.steady(3*time.Minute, "n1") // n2 does not get it back when its own time is over
	})
}

func TestSimMovesBackOffIfTheServiceFailsEverywhere(t *testing.T) {
	s := started(t, arbiter.ModeLease)
	s.Run(10 * time.Second)
	moves := 0
	for end := s.Now + 5*time.Minute; s.Now < end; moves++ {
		s.someoneHolds(5 * time.Second)
		s.crashLoop(s.Holders(0)[0], 3*time.Minute)
	}
	if moves > 10 {
		t.Errorf("%d moves in five minutes", moves)
	}
}

// A node that misses the third voter could hold only by its peer's vote. The failback waits, so the loss of that node costs nothing.
func TestSimNoFailbackWithoutTheThirdVoter(t *testing.T) {
	eachSource(t, func(s stage) {
		s.rehearses(2, nil)
		s.Host("n1").Stop()
		s.await(5*time.Second, "n2")
		s.CutBoth("n1", "w1", sim.All()...)
		s.once(20 * time.Second)
		s.Host("n1").Start()
		s.steady(time.Minute, "n2")
		s.Heal()
		s.await(time.Minute, "n1")
	})
	each(t, permitting, func(s stage) { // here the holder depends on its peer, too
		s.rehearses(2, nil)
		s.Host("n1").Standby(true)
		s.await(5*time.Second, "n2")
		s.StopWitness()
		s.once(20 * time.Second)
		s.Host("n1").Standby(false)
		s.await(10*time.Second, "n1")
	})
}

// eachWeighted calls a test with a calm pair whose script has this weight. The priorities are 150 and 140.
func eachWeighted(t *testing.T, modes []arbiter.Mode, weight int, test func(s stage, n1, n2 *sim.Host)) {
	t.Helper()
	for _, mode := range modes {
		shape := sim.Plain(mode, 2)
		shape.Claims[0].Alone, shape.Claims[0].Weight = true, weight
		s := calmPair(t, shape)
		test(s, s.Hosts[0], s.Hosts[1])
	}
}

// The node says why it postpones the failback. The wait ends as soon as a check of the holder fails.
func TestSimPostponedFailbackEndsWithTheHoldersCheck(t *testing.T) {
	eachWeighted(t, permitting, -5, func(s stage, n1, n2 *sim.Host) {
		s.rehearses(2, nil)
		n1.Standby(true)
		s.await(5*time.Second, "n2")
		s.CutBoth("n1", "w1", sim.All()...)
		s.once(20 * time.Second)
		n1.Standby(false)
		s.steady(20*time.Second, "n2")
		const want = "the failback is postponed: after a move, n1 would lose the VIP if n2 failed, " +
			"whereas n2 can keep the VIP on its own"
		if is, _ := n1.Status(); is.Claims[0].Needs != want || is.Claims[0].Why != want {
			t.Errorf("n1 says %q and %q, want %q", is.Claims[0].Why, is.Claims[0].Needs, want)
		}
		n2.Script(false)
		s.await(2*time.Second, "n1")
	})
}

// An operator's handover stops the failback, but not the failover after a failed check: neither to the preferred node, nor away from it.
func TestSimHandoverEndsWhenACheckOfTheHolderFails(t *testing.T) {
	eachWeighted(t, clustered, -20, func(s stage, n1, n2 *sim.Host) {
		n1.HandOver()
		s.await(5*time.Second, "n2")
		s.steady(20*time.Second, "n2")
		n2.Script(false)
		s.await(4*time.Second, "n1")
		n2.Script(true)
		s.steady(20*time.Second, "n1")
		n1.HandOver()
		s.await(5*time.Second, "n2")
		s.steady(20*time.Second, "n2")
		n2.HandOver()
		s.await(5*time.Second, "n1")
		s.steady(20*time.Second, "n1")
		n1.Script(false)
		s.await(4*time.Second, "n2")
	})
}

// The handover stands if the operator could see the failed check, and while the former holder's own check fails.
func TestSimHandoverOutlastsOtherFailedChecks(t *testing.T) {
	eachWeighted(t, clustered, -5, func(s stage, n1, n2 *sim.Host) {
		n2.Script(false)
		s.once(2 * time.Second)
		n1.HandOver()
		s.await(5*time.Second, "n2")
		s.steady(20*time.Second, "n2")
		n1.Script(false)
		n2.Script(true)
		s.steady(5*time.Second, "n2")
		n2.Script(false)
		s.steady(20*time.Second, "n2")
		n1.Script(true)
		s.await(4*time.Second, "n1")
	})
}
