package stopvote

import "time"

// This file tracks the steps by which a node leaves a vote behind at a clean shutdown, so that the other nodes can keep their claims
// without it. A "lasting" vote is left while the witness is unreachable, and counts until the witness answers again. A "parting" vote is
// left by a node of a pair at any other shutdown, and counts for a few minutes. In both cases the next run, which is the next start of the
// daemon, has to wait until the vote has ended.

// Phase is how far a node is with its clean shutdown.
type Phase uint8

// The phases.
const (
	Running        Phase = iota
	StoringLasting       // a lasting vote is being written to disk
	LeftLasting          // it is on disk, so the last report carries it
	StoringParting       // a parting vote is being written, or the node waits for its successor
	LeftParting          // it is on disk, so the last report carries it
	LeftNothing
)

// Shutdown makes sure that a vote is announced only when it is on disk. Otherwise the next run could take a claim that another node
// holds by that vote.
type Shutdown struct {
	phase  Phase
	writes int // how many writes about votes are under way
}

// Phase returns the present phase.
func (s *Shutdown) Phase() Phase { return s.phase }

// Begin moves the shutdown from Running to the given phase, which is StoringLasting, StoringParting or LeftNothing.
func (s *Shutdown) Begin(phase Phase) { s.phase = phase }

// Storing reports whether a vote is being left, so that the node may not exit yet.
func (s *Shutdown) Storing() bool { return s.phase == StoringLasting || s.phase == StoringParting }

// BeginWrite counts a write that sets or clears the vote on disk, in any phase.
func (s *Shutdown) BeginWrite() { s.writes++ }

// Written notes that a write has succeeded.
func (s *Shutdown) Written() {
	s.writes--
	// Only the last write has the vote. An earlier one may have cleared the vote of a previous run.
	if s.phase == StoringLasting && s.writes == 0 {
		s.phase = LeftLasting
	}
}

// WriteFailed gives up the vote that is being left, because the next run might not know of it.
func (s *Shutdown) WriteFailed() {
	s.writes--
	if s.Storing() {
		s.phase = LeftNothing
	}
}

// FinishParting ends the phase StoringParting once the vote is on disk and the peer no longer needs this node to take over its claims.
// At exitBy it stops waiting, so that a slow disk or peer cannot block the shutdown.
func (s *Shutdown) FinishParting(now, exitBy time.Time, awaitsSuccessor bool) {
	onDisk := s.writes <= 0
	waiting := !onDisk || awaitsSuccessor
	switch {
	case waiting && now.Before(exitBy):
	case onDisk:
		s.phase = LeftParting
	default: // the disk is too slow, so the next run might not know of the vote
		s.phase = LeftNothing
	}
}
