package sim

import (
	"slices"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
)

// TestLivenessAllowsAHandoverToFinish: nobody holds a claim between the stop of the former holder's guard and the
// successor's take, which a slow witness delays. That gap breaks the rule "live" only if it lasts.
func TestLivenessAllowsAHandoverToFinish(t *testing.T) {
	inTheGap := func(t *testing.T) *World {
		t.Helper()
		w := NewWorld(12, Plain(arbiter.ModeLease, 2))
		w.Trace = true
		for _, h := range w.Hosts {
			h.Start()
		}
		w.Run(20 * time.Second)
		n1 := w.Host("n1")
		if !n1.runsGuard(0) {
			t.Fatalf("n1 does not run the guard\n%s", w.Timeline(40))
		}
		w.Store.Slow = 200 * time.Millisecond
		n1.setStandby(true)
		if !w.RunUntil(5*time.Second, func() bool { return !n1.runsGuard(0) }) || len(w.Holders(0)) > 0 {
			t.Fatalf("there is no gap\n%s", w.Timeline(40))
		}
		return w
	}
	t.Run("the successor takes", func(t *testing.T) {
		w := inTheGap(t)
		w.judge("", w.Shape.Bound())
		if !w.RunUntil(5*time.Second, func() bool { return slices.Equal(w.Holders(0), []string{"n2"}) }) || !w.Check.Fine() {
			t.Errorf("%v\n%s", w.Check.Problems, w.Timeline(40))
		}
	})
	t.Run("nobody takes", func(t *testing.T) {
		w := inTheGap(t)
		w.Host("n2").Crash()
		w.Run(handoverLimit + time.Second)
		w.judge("", w.Shape.Bound())
		if p := w.Check.Problems; len(p) != 1 || p[0].Rule != Live {
			t.Errorf("got %v, want a breach of %v\n%s", p, Live, w.Timeline(40))
		}
	})
}
