package membership

import (
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
)

// This file has the core of a member's view of who belongs to the cluster: which list of members it uses, how it adopts a new one, and how
// long permissions from the previous list may last. Each agreed list has a number, its epoch. A list is "in force" once no lease or vote
// from its predecessor is left.
//
// "The file" is the list in this member's configuration. A new cluster in mode quorum is "founding" until all members have confirmed that
// list, and takes nothing until then. Later lists are chosen by Paxos, in acceptor.go and proposer.go.

// Agreement is one member's state in agreeing on the list of members. Changes go into a draft first, and the member acts on them only
// once they are on disk, so that a restart cannot take it back to a list that it has already left.
type Agreement struct {
	self string
	mode arbiter.Mode // in which this process runs

	disk    State     // the state that is stored, by which this member acts
	draft   State     // shares its slices with disk and with writes under way, so they are cloned before a change
	writing uint64    // the revision that was last given to the disk
	retryAt time.Time // no write begins before

	digest      string        // of the list in use
	usedSince   time.Time     // when this run began to use that list
	wait        time.Duration // how long a lease or a vote may last
	removedAt   time.Time     // the latest time at which a removed node may have received permission; zero if none was removed
	frozenUntil time.Time     // no proposal for a next list is accepted before then
	outlast     time.Duration // how long another node may hold after its last renewal, as far as that is certain to be on disk

	file      arbiter.Members // what the configuration says now
	fileStale bool            // the file differs from the agreed list, and nobody has edited it
	rejection Rejection       // why the last edit of the file is not followed
	wanted    []wantedChange  // the changes that an operator has asked for, oldest first
	proposed  arbiter.Members // the last list that the others were asked for
	delay     Delay           // why those changes have to wait

	contacts  map[string]contact // by member
	conflict  conflict           // a member that uses a different list of the same epoch
	fetchedAt time.Time          // when a member was last asked for its newer list

	unsent  []unsentAnswer // Paxos answers that may be sent only once the draft is on disk
	attempt attempt        // the Paxos round that this member is running as the proposer
}

// New returns the Agreement of the member self, with the list in its configuration file and the state on its disk. If the file was
// edited since the last run, the operator wants that change.
func New(self string, file arbiter.Members, disk State) *Agreement {
	a := &Agreement{self: self, mode: file.Mode, disk: disk, draft: disk, contacts: map[string]contact{}}
	// disk.File is the list that the file had in the last run, and disk.Members is the agreed list. Suppose that the file has fewer members
	// than in the last run, and differs from the agreed list. It may be an old copy that was restored from a backup, and treating it as an
	// edit would remove a healthy node. So the file is recorded as already seen, and FileChanged finds no edit.
	mayBeOldCopy := len(file.List) < len(disk.File.List) && !file.Same(disk.Members)
	if mayBeOldCopy {
		a.draft.File = file
		a.draft.Revision++
	}
	a.FileChanged(file)
	newDisk := len(disk.Members.List) == 0
	if newDisk { // nothing is stored yet, so the list in the file is all that this member can go by
		a.draftFirstList(file)
		a.disk.Members = file
		a.disk.Settled = true
		a.disk.Founding = a.draft.Founding
	}
	a.digest = a.disk.Members.Digest()
	return a
}

// Start says that this member begins to act now. wait is how long an old vote may last.
func (a *Agreement) Start(now time.Time, wait time.Duration) {
	a.usedSince = now
	a.wait = wait
	// Former names the nodes of the previous list. One of them may have been removed, and may still hold.
	if len(a.disk.Members.Former) > 0 {
		a.removedAt = now // the list has a predecessor, and the disk does not say how long ago it changed
	}
}

// Members returns the list in use, and its digest.
func (a *Agreement) Members() (list arbiter.Members, digest string) { return a.disk.Members, a.digest }

// Uses reports whether the epoch and the digest are those of the list in use.
func (a *Agreement) Uses(epoch uint64, digest string) bool {
	return epoch == a.disk.Members.Epoch && digest == a.digest
}

// Wait returns the longest time for which a lease or a vote may stay valid.
func (a *Agreement) Wait() time.Duration { return a.wait }

// ExtendWait notes that a lease or a vote may last that long. The wait never shrinks, because an older permission may still last.
func (a *Agreement) ExtendWait(wait time.Duration) { a.wait = max(a.wait, wait) }

// ExpiryOfPrevious returns when the votes have expired that this member has given under the previous list.
func (a *Agreement) ExpiryOfPrevious() time.Time { return a.usedSince.Add(a.wait) }

// PreviousExpired reports whether all votes that this member gave under the previous list have expired.
func (a *Agreement) PreviousExpired(now time.Time) bool {
	// MarkInForce sets Settled once those votes have expired, so that a restarted member does not wait for them again.
	return a.disk.Settled || !now.Before(a.ExpiryOfPrevious())
}

// MarkInForce records in the draft that no permission from the previous list is left, so that a restart need not wait for that again.
func (a *Agreement) MarkInForce(now time.Time) {
	// PreviousExpired is about the list on disk. If the draft already has a newer list, the wait for that list has not begun, so the draft
	// must not be marked as Settled.
	sameList := a.disk.Members.Epoch == a.draft.Members.Epoch
	if sameList && !a.draft.Settled && a.PreviousExpired(now) {
		a.draft.Settled = true
		a.draft.Revision++
	}
}

// RemovedMayHold reports whether a node that was removed from the list may still have a claim's VIPs or services. Its permission may not
// have expired, and its services need up to stopTime after that. Removed nodes are not asked, so the only way to be sure is to wait.
func (a *Agreement) RemovedMayHold(now time.Time, stopTime time.Duration) bool {
	return !a.removedAt.IsZero() && now.Sub(a.removedAt) < a.wait+stopTime
}

// Bootstrap uses the list in the file as at a first start. It is only for a member that has taken no part in anything yet, and lets
// an operator correct a mistake in the file of a new cluster.
func (a *Agreement) Bootstrap(file arbiter.Members) {
	if file.Same(a.draft.Members) {
		return
	}
	a.draftFirstList(file)
	a.draft.File = file
	a.draft.Revision++
	a.wanted = nil
}

// draftFirstList drafts a list on which nobody has agreed yet. In mode quorum no witness can confirm it, so the members have to.
func (a *Agreement) draftFirstList(file arbiter.Members) {
	a.draft.Members = file
	a.draft.Settled = true // there is no previous list to wait for
	a.draft.Founding = file.Mode == arbiter.ModeQuorum
}

// Learn adopts a list that was agreed on, if it is valid and newer than the known one. If two resets have given the lists the same epoch,
// it breaks the tie.
func (a *Agreement) Learn(list arbiter.Members) {
	if list.Check() != nil {
		return
	}
	if tied(a.draft.Members, list) {
		list = breakTie(a.draft.Members, list)
	}
	if list.Epoch > a.draft.Members.Epoch {
		a.draft.Dropped = a.droppedBy(list)
		a.adopt(list)
	}
}

// droppedBy returns State.Dropped for the next list: the other members that the list lacks, and those that were dropped before. They stay
// in the mesh, the network over which members exchange reports. A dropped member that returns then learns of its removal, instead of
// holding by its old list.
func (a *Agreement) droppedBy(next arbiter.Members) (dropped []arbiter.Member) {
	for _, m := range slices.Concat(a.draft.Members.List, a.draft.Dropped) {
		// The mesh can have each name and each address only once.
		collides := func(o arbiter.Member) bool { return o.Name == m.Name || o.Address == m.Address }
		inMesh := slices.ContainsFunc(next.List, collides) || slices.ContainsFunc(dropped, collides)
		if m.Name != a.self && !inMesh {
			dropped = append(dropped, m)
		}
	}
	return dropped
}

// adopt drafts an agreed list, which is used as soon as it is on disk. Paxos begins anew for the epoch after it.
func (a *Agreement) adopt(list arbiter.Members) {
	a.draft.Members = list
	a.draft.Settled = len(list.Former) == 0 // without former nodes there is no old permission to wait for
	a.draft.Founding = false
	a.draft.Next = arbiter.Proposal{}
	a.draft.Accepted = arbiter.Proposal{}
	a.draft.Revision++
	a.attempt = attempt{}
}
