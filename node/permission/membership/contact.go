package membership

import (
	"time"

	"github.com/solovip/solovip/arbiter"
)

// This file tracks which members are reachable, and which list of members each one uses. Majorities of different lists need not overlap,
// so a member has to notice when another one uses a newer or a conflicting list. Each agreed list has a number, its epoch, and a digest of
// its contents. A member of a new cluster is "founding" until all others have confirmed the list in its configuration file, and holds
// nothing until then.
//
// a.disk is the stored state, by which this member acts. Changes are made in a.draft, and take effect once they are stored.

const (
	// FreshFor is how long a member's report counts as current. Several reports are sent in that time.
	FreshFor = time.Second
	// fetchEvery is the time between two requests for a newer list.
	fetchEvery = 100 * time.Millisecond
)

// contact says when and how the reports of a member have arrived.
type contact struct {
	incarnation uint64        // identifies the member's start; 0 if no report has arrived
	since, last time.Time     // reports have arrived without a gap between these times
	direct      time.Time     // when the last one came without a relay
	relay       string        // the member that last relayed a report
	sameList    bool          // the member uses the same list as this one
	diskWorks   bool          // the member can store a vote
	wait        time.Duration // how long the member abstains after a start, by its own timing
}

func (c contact) fresh(now time.Time) bool { return now.Sub(c.last) <= FreshFor }

// conflict is a member that uses another list of the same epoch.
type conflict struct {
	member   string // empty: there is none
	founding bool   // it has just started with its list, and takes nothing by it yet
}

// NoteReport notes that a member is reachable. relay is empty if the report has come directly.
func (a *Agreement) NoteReport(now time.Time, r arbiter.Report, relay string) {
	c := a.contacts[r.Node]
	restarted := c.incarnation != r.Incarnation
	if restarted || !c.fresh(now) {
		c = contact{incarnation: r.Incarnation, since: now}
	}
	c.last = now
	// r.Disk is the error that keeps the member from storing its state.
	c.diskWorks = r.Disk == ""
	c.wait = r.Wait
	if relay == "" {
		c.direct = now
	} else {
		c.relay = relay
	}
	a.contacts[r.Node] = c
}

// EverReached reports whether a report of the member has arrived in this run.
func (a *Agreement) EverReached(name string) bool { return a.contacts[name].incarnation != 0 }

// Reachable reports whether the member's last report is current.
func (a *Agreement) Reachable(now time.Time, name string) bool {
	return a.EverReached(name) && a.contacts[name].fresh(now)
}

// ReachableSince returns since when the reports of a reachable member have arrived without a gap or a restart.
func (a *Agreement) ReachableSince(name string) time.Time { return a.contacts[name].since }

// SharesList reports whether the member has last reported the list that is in use here.
func (a *Agreement) SharesList(name string) bool { return a.contacts[name].sameList }

// PeerList is the list that another member reports.
type PeerList struct {
	Member   string
	Epoch    uint64
	Digest   string // empty: its mode has no agreed list
	Founding bool   // as State.Founding
}

// NoteList records which list another member uses. If it returns true, that list may replace this member's, and the caller has to ask
// the member for it.
func (a *Agreement) NoteList(now time.Time, p PeerList) (fetch bool) {
	if p.Digest == "" {
		return false
	}
	c := a.contacts[p.Member]
	// A member that has not reported this list yet may have used the old one until now, and may have voted for a removed node. That node
	// could then still hold its VIPs, so the wait for its permission to expire begins again. removedAt is the last time at which a removed
	// node may have got permission, and is zero if no node was removed.
	mayHaveVotedForRemoved := a.mode == arbiter.ModeQuorum && !c.sameList && !a.removedAt.IsZero()
	if mayHaveVotedForRemoved {
		a.removedAt = now
	}
	c.sameList = a.Uses(p.Epoch, p.Digest)
	a.contacts[p.Member] = c
	if c.sameList {
		a.finishFounding(now, p)
	}
	if a.conflictsWith(p) {
		a.conflict = conflict{p.Member, p.Founding}
	} else if a.conflict.member == p.Member {
		a.conflict = conflict{}
	}
	mayReplace := p.Epoch > a.draft.Members.Epoch || a.MayTieWith(p.Epoch, p.Digest)
	fetch = mayReplace && now.Sub(a.fetchedAt) >= fetchEvery
	if fetch {
		a.fetchedAt = now
	}
	return fetch
}

// finishFounding ends the founding phase of a new cluster once all members have confirmed the list. p uses the same list, so it is enough
// that p is no longer founding: all members have then confirmed the list to p. A majority would not be enough: two new nodes whose files
// list themselves and one existing node could then hold VIPs beside the cluster that they were meant to join.
func (a *Agreement) finishFounding(now time.Time, p PeerList) {
	confirmed := !p.Founding || len(a.Unconfirmed(now)) == 0
	if a.draft.Founding && confirmed {
		a.draft.Founding = false
		a.draft.Revision++
	}
}

// Unconfirmed returns the other members that do not report the same list at present.
func (a *Agreement) Unconfirmed(now time.Time) (names []string) {
	for _, m := range a.disk.Members.List {
		c := a.contacts[m.Name]
		confirms := c.sameList && c.fresh(now)
		if m.Name != a.self && !confirms {
			names = append(names, m.Name)
		}
	}
	return names
}

// conflictsWith reports whether p is another list of the same epoch, so that neither list replaces the other.
func (a *Agreement) conflictsWith(p PeerList) bool {
	if p.Epoch != a.disk.Members.Epoch || p.Digest == a.digest {
		return false
	}
	// Suppose that a cluster still has its first list, with epoch 0. An operator adds n4 to every configuration file, and starts n4 before
	// the others have agreed on the new list. n4 then reports the edited list, also with epoch 0, and this member has that list too
	// (a.file). That is no conflict if only one member differs, because every majority of the old list then overlaps every majority of the
	// new one.
	oneEditAhead := a.mode == arbiter.ModeQuorum && p.Digest == a.file.Digest() && len(a.disk.Members.Changes(a.file)) == 1
	return !oneEditAhead
}

// Conflicting returns a member that uses another list of the same epoch; empty if there is none.
func (a *Agreement) Conflicting() string { return a.conflict.member }
