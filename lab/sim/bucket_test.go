package sim_test

import (
	"slices"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/testing/compute"
	"github.com/solovip/solovip/lab/sim"
	"github.com/solovip/solovip/witness/bucket"
)

// TestSimBucket plays the random stories on pairs with a bucket.
func TestSimBucket(t *testing.T) {
	compute.Take(t)
	bucketPairs.check(t, compute.Seeds(t, 200))
}

// pair returns two nodes with a bucket that is 50 ms away. The first one holds the claim.
func pair(t *testing.T, seed uint64) stage {
	t.Helper()
	shape := sim.Plain(arbiter.ModeQuorum, 2)
	shape.Voter, shape.Bucket = false, true
	s := stage{sim.NewWorld(seed, shape), t}
	s.Trace, s.Store.Away = true, 50*time.Millisecond
	s.Hosts[0].Start()
	s.Hosts[1].Start()
	s.await(20*time.Second, "n1")
	s.steady(10*time.Second+time.Duration(seed)*137*time.Millisecond, "n1")
	return s
}

func TestSimBucketIsOnlyLookedAt(t *testing.T) {
	const minutes = 10
	s := pair(t, 1)
	s.Store.Traffic = sim.Traffic{}
	s.steady(minutes*time.Minute, "n1")
	// The clocks of the two nodes may run fast by half a percent.
	if got := s.Store.Traffic; got.Writes > minutes || got.Writes < minutes/2 || got.Reads > 2*12*minutes+2 {
		t.Errorf("%d writes and %d reads in %d minutes, want about one write a minute, and one read in 5 s for each node", got.Writes, got.Reads, minutes)
	}
}

func TestSimBucketDecidesAfterAPowerFailure(t *testing.T) {
	for seed := range uint64(20) {
		s := pair(t, seed)
		s.Hosts[0].Crash()
		s.await(4*time.Second, "n2")
		s.steady(30*time.Second, "n2")
		if got := s.Store.Traffic.Closest; got < bucket.WriteEvery*99/100 {
			t.Errorf("seed %d: two writes of a node are %v apart", seed, got)
		}
	}
}

func TestSimBucketKeepsTheHolderInASplit(t *testing.T) {
	for seed := range uint64(20) {
		s := pair(t, seed)
		s.CutBoth("n1", "n2", sim.All()...)
		s.steady(time.Minute, "n1")
		s.Heal()
		s.steady(10*time.Second, "n1")
	}
}

func TestSimBucketMovesTheClaimFromAHolderThatIsCutOff(t *testing.T) {
	s := pair(t, 1)
	s.CutBoth("n1", "n2", sim.All()...)
	s.steady(10*time.Second, "n1")
	s.CutBoth("n1", "w1", sim.All()...)
	s.await(10*time.Second, "n2")
}

// A holder that cannot renew is followed only after its last write has run out, however late the answer to that came.
func TestSimBucketIsSlowAndThenGone(t *testing.T) {
	for seed := range uint64(30) {
		s := pair(t, seed)
		s.CutBoth("n1", "n2", sim.All()...)
		s.once(5 * time.Second)
		s.Store.Away = 0
		s.Delay("w1", "n1", 800*time.Millisecond)
		s.once(2 * time.Second)
		last := s.Store.Version()
		s.RunUntil(5*time.Second, func() bool { return s.Store.Version() != last })
		s.Cut("n1", "w1", sim.All()...)
		s.Store.Wipe() // else n2 would yield to the holder's record for longer
		s.await(10*time.Second, "n2")
	}
}

func TestSimBucketIsNotNeededByAHealthyPair(t *testing.T) {
	s := pair(t, 1)
	s.Store.Switch(false)
	s.steady(2*time.Minute, "n1")
	s.Hosts[0].Stop()
	s.await(5*time.Second, "n2") // by the promise of the node that stops
	s.await(5 * time.Second)
}

func TestSimBucketObjectIsDeletedInASplit(t *testing.T) {
	for seed := range uint64(20) {
		s := pair(t, seed)
		s.CutBoth("n1", "n2", sim.All()...)
		for range 10 {
			s.once(1700 * time.Millisecond)
			s.Store.Wipe()
		}
		if !s.RunUntil(15*time.Second, func() bool { return len(s.Holders(0)) == 1 }) || !s.Check.Fine() {
			t.Fatalf("seed %d: holders %v, problems %v\n%s", seed, s.Holders(0), s.Check.Problems, s.Timeline(80))
		}
	}
}

// The second node bids, and is cut off from the bucket. The holder renews there. Then the object is put back to that bid.
func TestSimBucketObjectIsRestoredToABid(t *testing.T) {
	s := pair(t, 1)
	s.Hosts[0].Freeze(900 * time.Millisecond)
	s.CutBoth("n1", "n2", sim.All()...)
	if !s.RunUntil(time.Second, func() bool { return s.Store.Writer() == "n2" }) {
		t.Fatalf("n2 does not bid\n%s", s.Timeline(40))
	}
	s.Run(60 * time.Millisecond)
	restore := s.Store.Backup()
	s.CutBoth("n2", "w1", sim.All()...)
	s.steady(20*time.Second, "n1")
	s.CutBoth("n1", "w1", sim.All()...)
	restore()
	s.Join("n2", "w1")
	s.await(10*time.Second, "n2")
}

// A node that has never seen the other one use its object may have been given another bucket.
func TestSimBucketVotesOnlyAfterBothHaveSeenIt(t *testing.T) {
	shape := sim.Plain(arbiter.ModeQuorum, 2)
	shape.Voter, shape.Bucket = false, true
	s := stage{sim.NewWorld(1, shape), t}
	s.Trace = true
	s.CutBoth("n1", "w1", sim.All()...)
	s.Hosts[0].Start()
	s.Hosts[1].Start()
	s.await(20*time.Second, "n1")
	s.Hosts[0].Crash()
	if s.RunUntil(time.Minute, func() bool { return slices.Contains(s.Holders(0), "n2") }) {
		t.Fatalf("n2 takes the claim\n%s", s.Timeline(40))
	}
}
