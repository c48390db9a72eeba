package node

import (
	"slices"
	"testing"
	"time"
)

// An overloaded loop that never gets to its Tick looks after the held claims between events. Their timers have to be updated afterwards.
func TestUpkeepSchedulesWhatItHasServed(t *testing.T) {
	w := newSteady(t, 2*fewClaims, true)
	began := w.now
	for range 15 {
		w.now = w.now.Add(100 * time.Millisecond)
		w.step(Advert{Instance: "unknown"})
	}
	if w.problem != "" {
		t.Fatal(w.problem)
	}
	for _, c := range w.node.inOrder() {
		if !c.is(Held) || c.due().Sub(began) <= time.Second {
			t.Fatalf("%s was not served: it is %v, and due after %v", c.cfg.Name, c.phase.is(), c.due().Sub(began))
		}
		if listed := w.node.agenda.waiting[c.turn.place].due; !listed.Equal(c.due()) {
			t.Fatalf("%s is due after %v, but scheduled after %v", c.cfg.Name, c.due().Sub(began), listed.Sub(began))
		}
	}
}

// An event evaluates all claims, and finds their lease overdue because the loop was late. The node should ask for votes only if the
// witness has really failed.
func TestLateLoopAsksForVotesOnlyIfTheWitnessFails(t *testing.T) {
	for name, row := range map[string]struct {
		claims, failedSwaps int
		silence             time.Duration
		wantVotes           bool
	}{
		"many claims":          {claims: 2 * fewClaims},
		"few claims":           {claims: fewClaims, wantVotes: true},
		"no recent answer":     {claims: 2 * fewClaims, silence: time.Second, wantVotes: true},
		"a request has failed": {claims: 2 * fewClaims, failedSwaps: 1, wantVotes: true},
	} {
		t.Run(name, func(t *testing.T) {
			n := newSteady(t, row.claims, true).node
			n.agenda.failedSwaps = row.failedSwaps
			overdue := n.inOrder()[0].verdict.Until.Add(-n.cfg.Timing.Renew)
			n.agenda.swappedAt = overdue.Add(-row.silence)
			asks := slices.ContainsFunc(n.Step(overdue, Neighbours{}), func(a Action) bool {
				_, is := a.(Question)
				return is
			})
			if asks != row.wantVotes {
				t.Errorf("asks for votes: %v, want %v", asks, row.wantVotes)
			}
			if again := renewBy(overdue, n.inOrder()[0]).Sub(overdue); !asks && again > n.cfg.Timing.Renew/2 {
				t.Errorf("the claim is settled again after %v, which is too late for votes", again)
			}
		})
	}
}
