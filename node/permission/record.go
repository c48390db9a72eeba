package permission

import (
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/node/permission/membership"
)

// Besides the leases, the witness stores the list of members, and how long each node may keep holding after its last renewal. This file
// keeps those records and this node's own state in step. Each version of the list has a number, its epoch. A new list is "in force" once no
// node can hold by the previous one. Wait is how long this node waits after a holder's last renewal before it takes over.

// noteOutlasting stores on disk how long the slowest node may keep holding after its last renewal, if that is longer than this node's
// own Wait. Otherwise, if the witness lost its data and this node restarted, the node would wait too briefly, and take a claim that the
// slower node still holds.
func (l *leases) noteOutlasting(now time.Time) {
	k := l.k
	own := k.configured().Wait
	longest := l.LongestWait()
	// A change of the members has to wait out the slowest node too.
	k.agreement.ExtendWait(longest)
	// A stored value of 0 means that no node is slower than this one.
	if longest <= own {
		longest = 0
	}
	// Right after a start, the records at the witness may lack a slow node that still holds, so the stored value may not shrink yet. Two
	// waits have to be over first. This node must have followed the witness for so long that no unrecorded holder can be left (Watched),
	// and the votes that this node gave before its restart must have expired (quietUntil).
	mayShrink := l.Watched(now) && !now.Before(k.quietUntil)
	stored := k.agreement.NoteOutlast(longest, mayShrink)
	// A node lengthens its hold only after all others have announced at the witness that they would wait that long. That promise has to
	// survive a restart, so only the value that is safely on disk is announced.
	l.Outlasts(max(stored, own))
}

// reconcileMembers compares this node's list of members with the one at the witness, and acts as membership.Agreement.CompareWithWitness
// directs. l.Agree schedules a write of a list to the witness, and agreement.Learn adopts a list on this node.
func (l *leases) reconcileMembers(now time.Time) {
	k := l.k
	// known is false until the witness has answered. A version of 0 means that the witness has no list.
	recorded, version, known := l.Members()
	if !known {
		return
	}
	sync, list := k.agreement.CompareWithWitness(recorded, version != 0)
	switch sync {
	case membership.Abstain: // this node runs in a different mode than the agreed one
	case membership.Found: // the witness has no list, and no cluster has been founded yet
		// A node first listens for a moment. It founds nothing while a member sends with a different mesh key, because that member may hold
		// the VIPs in another cluster.
		if k.mayFound(now) {
			l.Agree(now, list)
		}
	case membership.Repair: // the witness has lost the list, or has an outdated one
		l.Agree(now, list)
	case membership.Adopt: // the witness has a newer list
		k.agreement.Learn(list)
	case membership.Mute: // another machine has this node's name now, so its records must not be touched
		l.Mute()
	case membership.Proceed: // both have the same list
		l.acknowledge(now, list, version)
		l.proposeNext(now)
	}
}

// acknowledge makes this node's writes to the witness conditional on the list. It also records there that this node uses the list, and
// so refuses votes to nodes with an older one. New members wait for that before they take anything.
func (l *leases) acknowledge(now time.Time, list arbiter.Members, version int64) {
	epoch := list.Epoch
	// This node does not acknowledge the list while a vote from its last shutdown may count. A node with the older list could be holding
	// by that vote without asking, and a new member would take its claims.
	if l.k.earlierVoteOut(now) {
		epoch = 0 // 0 acknowledges nothing
	}
	_, member := list.Member(l.k.set.Name)
	// From now on, this node's record at the witness shows epoch, and its writes fail if the list there no longer has this version. If this
	// node is not a member, another machine may have its name, so it leaves alone the claim records that this run has not written.
	l.GoBy(now, epoch, version, member)
}

// proposeNext writes the next change of the members that an operator wants.
func (l *leases) proposeNext(now time.Time) {
	k := l.k
	next, wanted := k.agreement.PlanNext(now)
	switch {
	case !wanted:
		l.Retract() // a command that wanted a change has given up, so its pending write is withdrawn
	case k.counts(now): // the current list is in force
		l.Agree(now, next)
	default: // a further change would forget the nodes that may still hold under the previous list
		k.agreement.Postpone(k.agreement.TransitionDelay(k.transition(now)))
	}
}

// use notes that this node has the claim, or is taking it.
//
// A node normally releases any record at the witness that names it as the holder although it has no lease. But a node may also hold by the
// votes of the other nodes, and releasing the record would then show a held claim as free. lease.Use prevents that until this node releases
// the claim.
func (c *Claim) use() {
	c.busy = true
	if c.k.lease != nil {
		c.k.lease.Use(c.name)
	}
}

// Seen reports whether version is the latest version of the claim's record at the witness that this node has seen. If so, an answer with
// that version has no news, and the caller need not evaluate the claim again.
func (c *Claim) Seen(version int64) bool {
	return c.k.lease != nil && c.k.lease.Version(c.name) == version
}
