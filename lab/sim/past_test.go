package sim_test

import (
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/lab/sim"
	"github.com/solovip/solovip/node/permission"
)

// Each story here is a fault that the product once had, and that about one seed in ten thousand tells. Package planted has the removal
// of each fix, and `make mutants` shows that the story fails with it.

// leased returns two nodes in mode lease with this setting. The first one holds the claim, and runs its service.
func leased(t *testing.T, set sim.Setting) stage {
	t.Helper()
	shape := sim.Plain(arbiter.ModeLease, 2)
	shape.Setting, shape.Steady = set, true
	s := stage{sim.NewWorld(12, shape), t}
	s.Trace = true
	for _, h := range s.Hosts {
		h.Start()
	}
	s.await(time.Minute, "n1")
	s.steady(20*time.Second, "n1")
	return s
}

// timed returns the usual setting with a fixed timing whose wait is about this long.
func timed(wait time.Duration) sim.Setting {
	set := every(wait / 3)
	set.Advert = time.Second
	return set
}

// serves lets time pass until the host runs the service.
func (s stage) serves(limit time.Duration, h *sim.Host) {
	s.t.Helper()
	if !s.RunUntil(limit, h.Serves) || !s.Check.Fine() {
		s.t.Fatalf("want the service on %s within %v; problems %v\n%s", h.Name, limit, s.Check.Problems, s.Timeline(80))
	}
}

// The witness is restored from a backup in which the claim is released. So it has forgotten n1, which is cut off and still stops its
// service when n2 takes the claim. Whether the two would overlap depends on the instant of the cut, so the story has several.
func TestSimRestoredWitnessForgetsAStoppingService(t *testing.T) {
	for i := range 40 {
		restoredWitnessForgets(t, 10*time.Second+time.Duration(i)*110*time.Millisecond)
	}
}

func restoredWitnessForgets(t *testing.T, cutAfter time.Duration) {
	t.Helper()
	set := timed(3 * time.Second)
	set.GuardLimit = 5 * time.Second
	s := leased(t, set)
	n1, n2 := s.Hosts[0], s.Hosts[1]
	n2.Standby(true)
	n1.Standby(true)
	s.once(10 * time.Second)
	restore := s.Store.Backup()
	n1.Standby(false)
	s.serves(20*time.Second, n1)
	n2.Standby(false)
	s.steady(cutAfter, "n1")
	n1.StopSlowly()
	s.cutOff()
	restore()
	s.serves(30*time.Second, n2)
}

// n1 holds by a long promise of n2, of which the witness knows nothing. n2 restarts, and a reload shortens its timing at once.
func TestSimReloadShortensTheTimingAfterARestart(t *testing.T) {
	fast, slow := timed(time.Second), timed(30*time.Second)
	s := leased(t, fast)
	n1, n2 := s.Hosts[0], s.Hosts[1]
	s.Store.Switch(false)
	n2.Configure(slow)
	n1.Configure(slow)
	s.steady(20*time.Second, "n1")
	s.cutOff()
	s.Store.Switch(true)
	n2.Crash()
	n2.Start()
	n2.Configure(fast)
	s.await(time.Minute, "n2")
}

// n2 has left its promise for good, so n1 takes the claim again and again with tokens that nobody else stores. Then n1 is lost, and the
// operator tells n2 so.
func TestSimLostNodeHasUsedTokensThatNobodyKnows(t *testing.T) {
	s := leased(t, timed(3*time.Second))
	n1, n2 := s.Hosts[0], s.Hosts[1]
	s.Store.Switch(false)
	s.steady(5*time.Second, "n1")
	n2.Stop()
	s.steady(5*time.Second, "n1")
	for range 3 {
		n1.Standby(true)
		s.once(5 * time.Second)
		n1.Standby(false)
		s.await(20*time.Second, "n1")
	}
	n1.Crash()
	s.Store.Switch(true)
	n2.Start()
	s.once(10 * time.Second)
	n2.TrustWitness()
	s.await(20*time.Second, "n2")
}

// The disk is full when a fencing is cleared, so the ledger lacks that. The node holds again, and then its program is replaced.
func TestSimReplacedWithAFencingInTheLedger(t *testing.T) {
	s := leased(t, timed(3*time.Second))
	n1 := s.Hosts[0]
	n1.Fence()
	s.serves(20*time.Second, s.Hosts[1])
	n1.FillDisk()
	n1.ClearFence()
	s.once(time.Second)
	n1.FreeDisk()
	s.Hosts[1].Standby(true)
	s.serves(30*time.Second, n1)
	s.steady(5*time.Second, "n1")
	n1.Replace(100 * time.Millisecond)
	s.steady(10*time.Second, "n1")
}

// The witness is replaced twice. n1 reaches neither of the new ones, and cannot store a promise. So n2 cannot take the claim, and the
// operator has to be told both times whom it waits for.
func TestSimWitnessIsReplacedTwice(t *testing.T) {
	s := leased(t, timed(3*time.Second))
	n1, n2 := s.Hosts[0], s.Hosts[1]
	s.CutBoth("n1", "w1", sim.Etcd)
	n1.FillDisk()
	for want := 1; want <= 2; want++ {
		s.Store.Replace()
		s.once(5 * time.Second)
		n2.TrustWitness()
		n1.Standby(true)
		s.once(15 * time.Second)
		if got := strings.Count(s.Timeline(1000), "n2 VI_1: "+permission.NotByWitness); got != want {
			t.Fatalf("n2 has named the other node %d times, want %d\n%s", got, want, s.Timeline(80))
		}
	}
}
