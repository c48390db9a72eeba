package node

import (
	"testing"
	"time"
)

// A loop that never gets to its Tick serves the held claims between events. They are not due any more then.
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
