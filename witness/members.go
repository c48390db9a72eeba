package witness

import (
	"time"

	"github.com/solovip/solovip/arbiter"
)

// The list of members is a record beside the claims. Each write of a node has the condition that this record is
// still the list that the node uses. So a node that was removed, or does not know the newest list, can neither
// take nor renew.

// Members returns the list of members at the witness and the version of its record; 0: there is none. known is
// false if the witness has not answered yet.
func (l *Lease) Members() (m arbiter.Members, version int64, known bool) {
	return l.members.Record, l.members.Version, !l.since.IsZero()
}

// GoBy says which list this node uses from now on; it must be on the node's disk. version is that of the
// record; member says whether the node is on the list. Writes that waited for the list are due at once.
func (l *Lease) GoBy(now time.Time, epoch uint64, version int64, member bool) {
	if !l.goBy.on {
		l.next = now
	}
	l.unchanged.wishes = l.unchanged.wishes && l.goBy.outside == !member
	l.goBy = goBy{on: true, outside: !member, epoch: epoch, version: version}
}

// foreign reports whether a claim with this node's name as its holder may belong to another machine. A node
// that is not a member cannot know which machine the others call by its name.
func (l *Lease) foreign(r ClaimRecord) bool {
	return l.goBy.outside && r.Incarnation != l.cfg.Incarnation
}

// Mute stops all writes of this node until GoBy is called. It only reads.
func (l *Lease) Mute() {
	l.unchanged.wishes = l.unchanged.wishes && !l.goBy.outside
	l.goBy = goBy{}
}

// muted reports whether this node may write nothing but a list of members.
func (l *Lease) muted() bool { return l.cfg.ByMembers && !l.goBy.on }

// Retract ends an Agree whose list has not been written yet.
func (l *Lease) Retract() { l.agree = nil }

// Agree writes the list with the next Swap. It replaces the one that the witness has now.
func (l *Lease) Agree(now time.Time, m arbiter.Members) {
	if l.agree == nil {
		l.next = now
	}
	l.agree = &m
}

// writeMembers adds the list that is to be written.
func (l *Lease) writeMembers(s Swap) Swap {
	if l.agree == nil {
		return s
	}
	version := l.members.Version
	s.Members, s.IfMembers = l.agree, &version
	return s
}

// Acknowledged returns since when one of the nodes is known to use a list of the epoch or a newer one; false:
// none does, as far as is known.
func (l *Lease) Acknowledged(nodes []string, epoch uint64) (time.Time, bool) {
	var since time.Time
	for _, name := range nodes {
		n := l.nodes[name]
		if n.Version != 0 && n.Record.Epoch >= epoch && (since.IsZero() || n.epoch.Before(since)) {
			since = n.epoch
		}
	}
	return since, !since.IsZero()
}

// LongestWait returns the longest time that this node, or any node that the witness knows or has known, can
// serve after its last renewal or after a promise that was given just before.
func (l *Lease) LongestWait() time.Duration {
	longest := max(l.cfg.Timing.Wait, l.pace.set.Wait, l.longest)
	for _, n := range l.nodes {
		longest = max(longest, n.lasts, n.Record.Wait(0))
	}
	return longest
}

// seeMembers stores the list in an observation.
func (l *Lease) seeMembers(o Observation) {
	known := l.members.Version
	if o.Members.Version > known || o.Complete && removed(o.Members.Version, known, o.Revision) {
		l.members = o.Members
		l.agree = nil // it was based on the previous list
	}
}
