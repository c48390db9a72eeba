package membership

import (
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
)

// In mode lease, the list of members is a record at the witness, and each write there succeeds only if the writer uses that list. But
// while the witness is unreachable, a node can hold by the votes of all other nodes on its own list, which may be an old one. A newly
// added node is not on that list, and so is not asked.
//
// So a new list comes into force only when a node of the previous list has adopted it, and that node's earlier votes have expired. That
// node then refuses its vote to anyone with the old list. Until then, a new node takes nothing, and no further change is made. Each list
// has a number, its epoch, and names the nodes of its predecessor in Former.

// Transition is what is known about the nodes of the previous list.
type Transition struct {
	Acknowledged bool      // one of them has said at the witness that it uses the present list
	Since        time.Time // with Acknowledged: when that was seen
	OwnVoteOut   bool      // a vote that this node has left at a stop may still count
}

// InTransition reports whether the list has a predecessor, and is not marked as in force yet.
func (a *Agreement) InTransition() bool { return !a.disk.Settled && len(a.disk.Members.Former) > 0 }

// TransitionOver reports whether nobody can hold by the previous list any more, in mode lease.
func (a *Agreement) TransitionOver(now time.Time, t Transition) bool {
	// If this node was on the previous list, a holder by that list needs this node's vote. This node now refuses it, and PreviousExpired
	// says that its earlier votes have run out. But a node can also leave a vote to its peer at a shutdown, which counts without being
	// asked for. Such a vote (OwnVoteOut) must have ended too.
	refusedHere := slices.Contains(a.disk.Members.Former, a.self) && a.PreviousExpired(now) && !t.OwnVoteOut
	// It is also enough that another node of the previous list refuses. That node may have voted just before it adopted the present list,
	// and a.wait is how long such a vote can last.
	refusedElsewhere := t.Acknowledged && now.Sub(t.Since) >= a.wait
	return refusedHere || refusedElsewhere
}

// TransitionDelay returns what a transition waits for. Once a node of the previous list uses the present one, that is only time.
func (a *Agreement) TransitionDelay(t Transition) Delay {
	list := a.disk.Members
	if t.Acknowledged || slices.Contains(list.Former, a.self) {
		return Delay{Code: AwaitsExpiry, List: list}
	}
	return Delay{Code: AwaitsFormerNode, List: list}
}

// Sync is what a node has to do about the list at the witness.
type Sync uint8

// The results of CompareWithWitness.
const (
	Abstain Sync = iota // nothing: the members have agreed on another mode
	Found               // write the first list, unless a member is in a different cluster
	Repair              // write the list, which the witness has lost
	Adopt               // learn the list, which is newer
	Mute                // write nothing: the records under this node's name belong to another machine
	Proceed             // take and renew: the lists are the same
)

// CompareWithWitness compares this member's list with the one recorded at the witness. It returns what to do, and the list to write or
// adopt. exists is false if the witness has no list.
func (a *Agreement) CompareWithWitness(recorded arbiter.Members, exists bool) (Sync, arbiter.Members) {
	list := a.disk.Members
	switch {
	case a.mode != list.Mode:
		return Abstain, list
	case !exists && list.Epoch == 0:
		list.Epoch = 1
		return Found, list
	case !exists, recorded.Epoch < list.Epoch: // the witness was wiped or restored, and would admit removed nodes
		return Repair, list
	case recorded.Epoch > list.Epoch:
		return Adopt, recorded
	// The epochs are equal but the lists differ, as when a new node has written its own first list to a wiped witness. That node adopts the
	// real list only if the real list has a higher epoch, so the repair raises the epoch.
	case !recorded.Same(list):
		list.Epoch++
		return Repair, list
	// The list has a different address under this node's name, so another machine has taken its place.
	case a.Replaced():
		return Mute, list
	}
	return Proceed, list
}

// NoteOutlast updates State.Outlast in the draft, which is how long the slowest other node may keep holding after its last renewal. It
// returns a value that is certain to be on disk. mayShrink says that no permission from an earlier, slower timing is left. Until then the
// value only grows, because a lower one would make the node wait too briefly after a restart.
func (a *Agreement) NoteOutlast(outlast time.Duration, mayShrink bool) time.Duration {
	grows := outlast > a.draft.Outlast
	shrinks := outlast < a.draft.Outlast && mayShrink
	if grows || shrinks {
		a.draft.Outlast = outlast
		a.draft.Revision++
	}
	// Synced says that the whole draft is on disk.
	if a.Synced() {
		a.outlast = a.disk.Outlast
	} else { // the disk may have any value that was drafted since the last confirmed write
		a.outlast = min(a.outlast, a.draft.Outlast)
	}
	return a.outlast
}
