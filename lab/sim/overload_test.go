package sim

import (
	"fmt"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/testing/compute"
)

// crowded returns a pair with many groups. Its hosts are off.
func crowded(seed uint64, mode arbiter.Mode, groups int, e effort) *World {
	shape := Plain(mode, 2)
	shape.Claims = nil
	for i := range groups {
		shape.Claims = append(shape.Claims, ClaimShape{Name: fmt.Sprintf("VI_%02d", i), Alone: true})
	}
	w := NewWorld(seed, shape)
	w.effort = e
	return w
}

// answered returns for how many claims the host answers.
func (h *Host) answered() (claims int) {
	for claim := range h.kernel {
		if h.answers(claim) {
			claims++
		}
	}
	return claims
}

// TestSimOverloadLosesNothing: the preferred node returns, and both are so slow that a round over all groups outlasts the pause after it.
func TestSimOverloadLosesNothing(t *testing.T) {
	const groups, window = 75, 64
	slow := effort{step: 100 * time.Microsecond, claim: time.Millisecond, action: 100 * time.Microsecond}
	for _, c := range []struct {
		name string
		mode arbiter.Mode
		away bool
	}{
		{"lease", arbiter.ModeLease, false},
		{"the witness is away", arbiter.ModeLease, true},
		{"quorum", arbiter.ModeQuorum, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := crowded(1, c.mode, groups, effort{})
			w.Trace = true
			n1, n2 := w.Host("n1"), w.Host("n2")
			keeps := func(h *Host) {
				t.Helper()
				lost := w.RunUntil(10*time.Second, func() bool { return h.answered() < groups })
				if lost || !w.Check.Fine() {
					t.Fatalf("%s has %d groups: %v\n%s", h.Name, h.answered(), w.Check.Problems, w.Timeline(40))
				}
			}
			n1.Start()
			n2.Start()
			n1.Standby(true)
			w.Run(15 * time.Second)
			w.effort = slow
			if c.away {
				w.Lose(witnessName)
			}
			keeps(n2)
			n1.Standby(false)
			off := 0
			w.RunUntil(15*time.Second, func() bool {
				off = max(off, groups-n1.answered()-n2.answered())
				return n1.answered() == groups
			})
			keeps(n1)
			n1.Standby(true)
			w.RunUntil(15*time.Second, func() bool { return n2.answered() == groups })
			keeps(n2)
			if off > window {
				t.Errorf("%d groups were off at once, want at most %d", off, window)
			}
		})
	}
}

// TestSimWhoKeepsItsGroupsRegainsThem: hosts or the voter's disk are slow from the start, but fast enough to keep all groups.
func TestSimWhoKeepsItsGroupsRegainsThem(t *testing.T) {
	slow := func(claim time.Duration) effort { return effort{step: claim / 10, claim: claim, action: claim / 10} }
	for name, c := range map[string]struct {
		mode   arbiter.Mode
		groups int
		effort effort
		within time.Duration
	}{
		"slow hosts, lease":  {arbiter.ModeLease, 75, slow(8 * time.Millisecond), 40 * time.Second},
		"slow hosts, quorum": {arbiter.ModeQuorum, 75, slow(4 * time.Millisecond), 40 * time.Second},
		"a slow disk":        {arbiter.ModeQuorum, 75, effort{write: 50 * time.Millisecond}, 7 * time.Second},
		"an SD card":         {arbiter.ModeQuorum, 12, effort{write: 500 * time.Millisecond}, 10 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			w := crowded(1, c.mode, c.groups, c.effort)
			w.Trace = true
			n1, n2 := w.Host("n1"), w.Host("n2")
			served := func() int { return n1.answered() + n2.answered() }
			regains := func(after string) {
				t.Helper()
				began := w.Now
				w.RunUntil(c.within, func() bool { return served() == c.groups })
				t.Logf("%s: %d groups after %v", after, served(), w.Now-began)
				if served() < c.groups || !w.Check.Fine() {
					t.Errorf("%v\n%s", w.Check.Problems, w.Timeline(40))
				}
			}
			n1.Start()
			n2.Start()
			n2.Standby(true) // so that n1 gets all
			regains("the start")
			n2.Standby(false)
			w.Run(5 * time.Second)
			n1.Crash()
			regains("a power failure")
			if w.RunUntil(5*time.Second, func() bool { return served() < c.groups }) {
				t.Errorf("n2 keeps only %d groups\n%s", served(), w.Timeline(40))
			}
		})
	}
}

// TestSimManyGroups plays random faults on pairs with many groups, whose steps take time.
func TestSimManyGroups(t *testing.T) {
	compute.Take(t)
	busy := effort{step: 10 * time.Microsecond, claim: 50 * time.Microsecond, action: 10 * time.Microsecond}
	for _, seed := range compute.Seeds(t, 6) {
		w := crowded(seed, []arbiter.Mode{arbiter.ModeLease, arbiter.ModeQuorum}[seed%2], 20, busy)
		w.Trace = true
		story := Story{Length: 2 * time.Minute}
		story.Tell(w)
		w.Run(story.Length)
		if !w.Check.Fine() {
			t.Errorf("seed %d: %v\nreplay: go test ./lab/sim -run TestSimManyGroups -seeds 1 -seed %d\n%s",
				seed, w.Check.Problems, seed, w.Timeline(40))
		}
	}
}
