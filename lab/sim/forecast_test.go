package sim_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/testing/compute"
	"github.com/solovip/solovip/lab/sim"
	"github.com/solovip/solovip/status"
)

// lastingTroubles are what a calm cluster may live with. Each gets a node that does not hold the claim.
var lastingTroubles = []func(w *sim.World, backup *sim.Host){
	func(*sim.World, *sim.Host) {},
	func(_ *sim.World, backup *sim.Host) { backup.Fence() },
	func(_ *sim.World, backup *sim.Host) { backup.Standby(true) },
	func(_ *sim.World, backup *sim.Host) { backup.Crash() },
	func(_ *sim.World, backup *sim.Host) { backup.Stop() },
	func(w *sim.World, _ *sim.Host) { w.Lose("w1") },
	func(w *sim.World, backup *sim.Host) { w.CutBoth(backup.Name, "w1", sim.Etcd) },
}

// TestSimForecasts is the rule for forecasts: in a calm cluster each node says who would hold the claim after the loss of a member,
// and that is who then holds it. A node that alone is cut off from the witness or bucket cannot know that others reach it.
// It may say: nobody.
func TestSimForecasts(t *testing.T) {
	compute.Take(t)
	outcomes := map[string]int{}
	seeds := compute.Seeds(t, 100)
	for _, seed := range seeds {
		outcomes[playForecast(t, seed)]++
	}
	t.Logf("seeds from %d: %v", seeds[0], outcomes)
	for _, outcome := range []string{"kept", "taken", "nobody"} {
		if outcomes[outcome] == 0 && len(seeds) >= 20 {
			t.Errorf("no story ended with: %s", outcome)
		}
	}
}

// playForecast plays one seed, and returns what became of the claim.
func playForecast(t *testing.T, seed uint64) string {
	t.Helper()
	shape := sim.ShapeOf(seed)
	if seed%5 == 0 {
		shape = sim.PairOf(seed)
	}
	shape.Spare, shape.Other = 0, nil
	w := sim.NewWorld(seed, shape)
	w.Trace, w.Check.Only = true, sim.OneHolder
	for _, h := range w.Hosts {
		h.Start()
	}
	calm := 12 * max(shape.Advert, shape.Timing.Wait/2)
	w.Run(calm + 2*shape.GuardLimit + shape.Grace)
	backups := slices.DeleteFunc(slices.Clone(w.Hosts), func(h *sim.Host) bool { return slices.Contains(w.Holders(0), h.Name) })
	lastingTroubles[w.Rand.IntN(len(lastingTroubles))](w, backups[w.Rand.IntN(len(backups))])
	w.Run(max(calm, 12*time.Second)) // a bucket that has failed is noticed at its second read
	before, pick := strings.Join(w.Holders(0), " "), w.Rand.Uint()
	if before == "" {
		return "no holder before the loss"
	}
	lost, said := "", map[string]status.Loss{}
	for _, h := range w.Hosts {
		s, runs := h.Status()
		if !runs || len(s.Claims[0].IfLost) == 0 {
			continue
		}
		l := s.Claims[0].IfLost[pick%uint(len(s.Claims[0].IfLost))]
		cutOff := w.Store.Up && (s.Witness != nil && s.Witness.Silent || s.Bucket != nil && !s.Bucket.Votes)
		if lost = l.Member; l.Holder != "" || !cutOff {
			said[h.Name] = l
		}
	}
	if lost == "" {
		return "no cluster"
	}
	w.Lose(lost)
	w.Run(calm)
	after := strings.Join(w.Holders(0), " ")
	for node, forecast := range said {
		if forecast.Holder != after {
			t.Errorf("seed %d (%v): %s said that if %s is lost: %s. Now %q holds.\n%s\n%s",
				seed, shape, node, lost, forecast.Follows, after, replay(t.Name(), seed), w.Timeline(*lines/6))
		}
	}
	switch after {
	case before:
		return "kept"
	case "":
		return "nobody"
	}
	return "taken"
}

// A node that could get no permission does not ask the holder to let go, whatever its priority.
func TestSimNoHandoverInVain(t *testing.T) {
	s := startedWith(t, arbiter.ModeLease, 3)
	s.CutBoth("n2", "w1", sim.Etcd)
	s.Run(10 * time.Second)
	s.Host("n1").Crash()
	s.await(5*time.Second, "n3")
	s.steady(time.Minute, "n3")
	s.Heal()
	s.await(15*time.Second, "n2")
}
