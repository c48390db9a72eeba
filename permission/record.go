package permission

import (
	"time"
)

// Besides the leases the witness keeps the list of members, how long each node outlasts its last renewal, and what a holder has.

// noteOutlasting stores how long another node may go on after its last renewal, if that is longer than this
// node's own Wait. The witness may have lost the records that say so when this node starts again.
func (l *leases) noteOutlasting(now time.Time) {
	k := l.k
	longest := l.LongestWait()
	k.roll.Binds(longest)
	if longest <= k.configured().Wait {
		longest = 0
	}
	if longest > k.roll.draft.Outlast || longest < k.roll.draft.Outlast && l.Watched(now) && !now.Before(k.quietUntil) {
		k.roll.draft.Outlast = longest
		k.roll.draft.Revision++
	}
	// While a write is under way, the disk may have any value that was drafted since the last one.
	if l.outlast = min(l.outlast, k.roll.draft.Outlast); k.roll.kept.Revision == k.roll.draft.Revision {
		l.outlast = k.roll.kept.Outlast
	}
	l.Outlasts(max(l.outlast, k.configured().Wait))
}

// settleRecord compares this node's list with the one at the witness.
func (l *leases) settleRecord(now time.Time) {
	k := l.k
	theirs, version, known := l.Members()
	mine, _ := k.roll.Members()
	switch {
	case !known || k.roll.mode != mine.Mode:
	case version == 0 && mine.Epoch == 0 && !k.mayFound(now):
	case version == 0:
		mine.Epoch = max(1, mine.Epoch) // the first node of a cluster, or of a witness that has lost its data
		l.Agree(now, mine)
	case theirs.Epoch > mine.Epoch:
		k.roll.Learn(theirs)
	case theirs.Epoch < mine.Epoch: // the witness was restored from an older backup
		l.Agree(now, mine)
	case !theirs.Same(mine): // written by a node without a list, at a witness that had lost its data
		mine.Epoch++
		l.Agree(now, mine)
	case k.roll.Replaced():
		l.Mute() // the records with this node's name belong to another machine
	default:
		epoch := mine.Epoch
		if k.absentStill(now) {
			epoch = 0 // a node may rely on this one's absence, and is not refused yet
		}
		_, member := mine.Member(k.set.Name)
		l.GoBy(now, epoch, version, member)
		next, wanted := k.roll.next(now)
		switch {
		case !wanted:
			l.Retract() // the command that wanted it has failed
		case wanted && k.counts(now):
			l.Agree(now, next)
		case wanted:
			k.roll.waits = k.uncounted().Text
		}
	}
}

// use notes that this node has the claim, or is taking it.
func (c *Claim) use() {
	if c.busy = true; c.k.lease != nil {
		c.k.lease.Use(c.name)
	}
}

// Seen reports whether this version of the claim's record at the witness is the one that is known here.
func (c *Claim) Seen(version int64) bool {
	return c.k.lease != nil && c.k.lease.Version(c.name) == version
}
