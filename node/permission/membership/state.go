package membership

import (
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
)

// This file has the state that a member stores. Changes are made to a draft, BeginWrite hands the draft to the disk, and only Written
// puts it into effect. A member that acted on an unstored list could return to the old one after a crash. Each version of the list has a
// number, its epoch. The mesh is the network over which the members exchange reports.

// State is what a member keeps on its disk about who belongs to the cluster.
type State struct {
	Revision uint64          `json:"revision"` // grows with each change of the fields below
	Settled  bool            `json:"settled"`  // nobody can act by the previous list any more
	Members  arbiter.Members `json:"members"`  // the list that the member uses
	File     arbiter.Members `json:"file"`     // the list that its configuration file had last time, kept to detect edits
	// Founding says that the member has started in mode quorum with the list in its file, and that not all members have confirmed that list
	// yet. It takes no VIP until they have.
	Founding bool `json:"founding,omitzero"`
	// Outlast is how long the slowest other node may keep holding after its last renewal at the witness. It is stored so that this node
	// waits long enough even if it restarts and the witness loses its data. It is 0 if this node's own wait is long enough.
	Outlast time.Duration `json:"outlast_ns,omitzero"`
	// Next is the highest proposal for the next epoch that this member has given its Paxos promise to, and Accepted the
	// last one that it has accepted a list with.
	Next     arbiter.Proposal `json:"next,omitzero"`
	Accepted arbiter.Proposal `json:"accepted,omitzero"`
	// Dropped has the removed members that may not know of their removal yet. They remain in the mesh so that they can be told. Otherwise a
	// node that was removed while it was off could come back, and hold VIPs by the old list.
	Dropped []arbiter.Member `json:"dropped,omitempty"`
	// Apart has the nodes that took part in another cluster when they were last heard, and have not been heard in this one since. Such a
	// node may hold the same VIPs there, so in mode lease this node takes none until that node has come to this cluster, or an operator
	// confirms that it is off.
	Apart []string `json:"apart,omitempty"`
	// Unmoved is used after the cluster has moved to another witness. It has the nodes that have no record at the new witness yet, and so
	// may still hold a lease at the old one. The two witnesses could grant the same VIP, so this node takes nothing by a lease while any
	// node is listed.
	Unmoved []string `json:"unmoved,omitempty"`
	// Bucket is for a pair of nodes whose third voter is an object in an object store. If the nodes used different objects, each would get
	// a vote from its own. So Bucket is set only once both were seen to use the same object. It names that object and the list of members.
	Bucket string `json:"bucket,omitempty"`
}

// OnDisk returns the state that survives a restart. The member acts by this one.
func (a *Agreement) OnDisk() State { return a.disk }

// Draft returns the state with the changes that may not be on disk yet.
func (a *Agreement) Draft() State { return a.draft }

// Synced reports whether all changes are on disk.
func (a *Agreement) Synced() bool { return a.disk.Revision == a.draft.Revision }

// AddApart notes that a node takes part in another cluster.
func (a *Agreement) AddApart(name string) {
	if !slices.Contains(a.draft.Apart, name) {
		a.draft.Apart = append(slices.Clone(a.draft.Apart), name)
		a.draft.Revision++
	}
}

// RemoveApart notes that a node has come to this cluster, or that an operator confirms that it is off.
func (a *Agreement) RemoveApart(name string) {
	at := slices.Index(a.draft.Apart, name)
	if at >= 0 {
		a.draft.Apart = slices.Delete(slices.Clone(a.draft.Apart), at, at+1)
		a.draft.Revision++
	}
}

// RemoveDropped notes that a removed member knows of its removal, so the mesh need not reach it any more.
func (a *Agreement) RemoveDropped(name string) {
	named := func(m arbiter.Member) bool { return m.Name == name }
	if slices.ContainsFunc(a.draft.Dropped, named) {
		a.draft.Dropped = slices.DeleteFunc(slices.Clone(a.draft.Dropped), named)
		a.draft.Revision++
	}
}

// SetUnmoved notes the nodes that may still use a former witness.
func (a *Agreement) SetUnmoved(names []string) {
	if !slices.Equal(a.draft.Unmoved, names) {
		a.draft.Unmoved = slices.Clone(names)
		a.draft.Revision++
	}
}

// SetBucket notes the object that both nodes of a pair are known to use; empty means none.
func (a *Agreement) SetBucket(pairing string) {
	a.draft.Bucket = pairing
	a.draft.Revision++
}

// retryWrite is the pause after a failed write.
const retryWrite = time.Second

// BeginWrite returns the draft if it has to be written now. Written or WriteFailed has to follow.
func (a *Agreement) BeginWrite(now time.Time) (draft State, due bool) {
	// a.writing is the revision that was last handed to the disk, and a.retryAt is the end of the pause after a failed write.
	if a.writing == a.draft.Revision || now.Before(a.retryAt) {
		return State{}, false
	}
	a.writing = a.draft.Revision
	return a.draft, true
}

// WriteFailed schedules another write. Meanwhile the member acts by what is on disk.
func (a *Agreement) WriteFailed(now time.Time) {
	a.writing = a.disk.Revision
	a.retryAt = now.Add(retryWrite)
}

// Written notes that a state is on disk. It returns the answers that have waited for that, and whether another list is in use now.
func (a *Agreement) Written(now time.Time, s State) (answers []arbiter.Answer, changed bool) {
	// Both comparisons are needed. Same compares the lists without their epochs, and the epoch alone is not enough because every list that
	// comes straight from a file has epoch 0.
	changed = s.Members.Epoch != a.disk.Members.Epoch || !s.Members.Same(a.disk.Members)
	if changed {
		a.switchTo(now, s.Members)
	}
	a.disk = s
	// The configuration file is ignored while it lags behind the agreed list (fileStale), or while an edit of it has been rejected.
	fileWasWrong := a.fileStale || a.rejection.Code != Followed
	if fileWasWrong && a.file.Same(s.Members) {
		a.FileChanged(a.file) // the members have now agreed on what the file says
	}
	return a.releaseAnswers(s.Revision), changed
}

// switchTo starts the waits of a list that replaces the one in use, and forgets what was known about the old one.
func (a *Agreement) switchTo(now time.Time, next arbiter.Members) {
	a.usedSince = now
	a.digest = next.Digest()
	a.conflict = conflict{}
	// A removed node may keep its VIPs until its permission has expired, and removedAt starts the wait for that. The wait is also needed if
	// this member has missed an epoch, because a node may have been added and removed again in the meantime.
	missedEpoch := next.Epoch > a.disk.Members.Epoch+1
	if missedEpoch || removesNode(a.disk.Members, next) {
		a.removedAt = now
	}
	for name, c := range a.contacts {
		c.sameList = false
		a.contacts[name] = c
	}
}

// removesNode reports whether next lacks a node of the previous list, as this member knew it or as next.Former names it. A witness
// does not count, because it holds nothing.
func removesNode(previous, next arbiter.Members) bool {
	for _, m := range previous.List {
		if !m.Witness && !slices.Contains(next.List, m) {
			return true
		}
	}
	return slices.ContainsFunc(next.Former, func(name string) bool { return !isMember(next, name) })
}

func isMember(list arbiter.Members, name string) bool {
	_, found := list.Member(name)
	return found
}
