package pacing

import "time"

// The sizes of a window.
const (
	Smallest = 8
	First    = 16 // nothing is known of the host's speed yet
	Largest  = 256

	mostVoluntary = 64
)

// size follows how late the loop is while claims move.
type size struct {
	places  int
	arrived int           // moves that have ended since the last decision
	lag     time.Duration // the worst since then
}

// adjust decides only after a batch has arrived, so that one slow batch halves the window only once. renew is the period of renewals.
func (s *size) adjust(renew time.Duration) {
	if s.arrived < s.voluntary()/2 {
		return
	}
	next := s.places
	switch {
	case s.lag > renew/2:
		next = max(s.places/2, Smallest)
	case s.lag < renew/4:
		next = min(2*s.places, Largest)
	}
	*s = size{places: next}
}

// voluntary returns the places for claims that are served while they wait. Each is off until its whole batch has arrived.
func (s *size) voluntary() int { return min(max(s.places/2, Smallest), mostVoluntary) }
