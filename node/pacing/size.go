package pacing

import "time"

// A node moves only a limited number of claims at a time, so that it still has time to renew its permission for those that it holds. Each
// moving claim occupies a slot, and the window is the number of slots. This file adapts that number.

// The sizes of a window, in claims that may move at the same time.
const (
	Smallest = 8
	First    = 16 // the initial size, while nothing is known about the host's speed
	Largest  = 256

	mostVoluntary = 64 // the most slots for releases and failbacks
)

// size adapts the number of slots to how late the event loop runs while claims move. A late loop delays renewals, so the window shrinks
// before permissions can expire.
type size struct {
	slots    int
	finished int           // moves that have finished since the last adjustment
	lag      time.Duration // the loop's worst delay since the last adjustment
}

// adjust halves or doubles the window. It waits until a batch of moves has finished, so that one slow batch halves the window only once.
// Half of the voluntary slots count as a batch.
//
// renew is the time between two renewals. A lag of more than half of it delays renewals noticeably, and a lag of less than a quarter leaves
// room for more moves. In between, the size stays as it is.
func (s *size) adjust(renew time.Duration) {
	if s.finished < s.voluntary()/2 {
		return
	}
	next := s.slots
	switch {
	case s.lag > renew/2:
		next = max(s.slots/2, Smallest)
	case s.lag < renew/4:
		next = min(2*s.slots, Largest)
	}
	*s = size{slots: next}
}

// voluntary returns the number of slots for releases and failbacks, which both move a claim away from a working holder. Such a claim is
// served while it queues, but is offline from the start of its move until its whole batch has moved. So these moves get a smaller window,
// which keeps each interruption short.
func (s *size) voluntary() int { return min(max(s.slots/2, Smallest), mostVoluntary) }
