package fencing

import (
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
)

func TestLookAtAShot(t *testing.T) {
	now, never := time.Unix(1000, 0), time.Time{}
	for failure, want := range map[string]arbiter.Tri{"": arbiter.Yes, "no power switch": arbiter.No} {
		var s Shot
		s.Begin(now, 0)
		if !s.Fire(now) || s.Look(now, never) != arbiter.Unknown {
			t.Errorf("%q: the agents do not run, or there is a result already", failure)
		}
		s.Answer(now, failure)
		if got := s.Look(now, never); got != want {
			t.Errorf("%q: got %v, want %v", failure, got, want)
		}
		later := now.Add(time.Millisecond)
		if s.Look(later, later) != arbiter.Unknown || s.Look(later, never) != arbiter.Unknown {
			t.Errorf("%q: a message of the node has not voided the shot for good", failure)
		}
	}
}
