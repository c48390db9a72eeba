package permission

import (
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/core/membership"
)

// Besides the leases the witness keeps the list of members, how long each node outlasts its last renewal, and what a holder has.

// noteOutlasting stores how long another node may go on after its last renewal, if that is longer than this
// node's own Wait. The witness may have lost the records that say so when this node starts again.
func (l *leases) noteOutlasting(now time.Time) {
	k := l.k
	own := k.configured().Wait
	longest := l.LongestWait()
	k.agreement.ExtendWait(longest)
	if longest <= own {
		longest = 0
	}
	// Right after a start the records may lack a slow node that still holds.
	mayShrink := l.Watched(now) && !now.Before(k.quietUntil)
	stored := k.agreement.NoteOutlast(longest, mayShrink)
	l.Outlasts(max(stored, own))
}

// reconcileMembers compares this node's list with the one at the witness.
func (l *leases) reconcileMembers(now time.Time) {
	k := l.k
	recorded, version, known := l.Members()
	if !known {
		return
	}
	sync, list := k.agreement.CompareWithWitness(recorded, version != 0)
	switch sync {
	case membership.Abstain:
	case membership.Found:
		if k.mayFound(now) {
			l.Agree(now, list)
		}
	case membership.Repair:
		l.Agree(now, list)
	case membership.Adopt:
		k.agreement.Learn(list)
	case membership.Mute:
		l.Mute()
	case membership.Proceed:
		l.acknowledge(now, list, version)
		l.proposeNext(now)
	}
}

// acknowledge makes this node write by the list, and say at the witness that it refuses everyone who uses an older one.
func (l *leases) acknowledge(now time.Time, list arbiter.Members, version int64) {
	epoch := list.Epoch
	if l.k.earlierVoteOut(now) {
		epoch = 0 // a node with an older list may hold by that vote without asking, and a new member would take its claims
	}
	_, member := list.Member(l.k.set.Name)
	l.GoBy(now, epoch, version, member)
}

// proposeNext writes the next change of the members that an operator wants.
func (l *leases) proposeNext(now time.Time) {
	k := l.k
	next, wanted := k.agreement.PlanNext(now)
	switch {
	case !wanted:
		l.Retract() // the command that wanted it has failed
	case k.counts(now):
		l.Agree(now, next)
	default: // the next list would forget the nodes that may still hold by the previous one
		k.agreement.Postpone(k.agreement.TransitionDelay(k.transition(now)))
	}
}

// use notes that this node has the claim, or is taking it.
func (c *Claim) use() {
	c.busy = true
	if c.k.lease != nil {
		c.k.lease.Use(c.name)
	}
}

// Seen reports whether this version of the claim's record at the witness is the one that is known here.
func (c *Claim) Seen(version int64) bool {
	return c.k.lease != nil && c.k.lease.Version(c.name) == version
}
