package membership

import "github.com/solovip/solovip/arbiter"

// This file has `solovip member reset`, by which an operator imposes a list of members without asking the other members. The operator
// confirms that they are off, but may be wrong. If both sides of a partition are reset, each has a list of its own and a holder. When they
// meet again, one list has to replace the other on all members.

const (
	// resetGap is how many epochs a Reset skips at least: the others may have agreed on lists that this member has not heard of.
	resetGap = 1000

	// firstResetEpoch is the lowest epoch that a Reset gives. The list in a newcomer's file has the epoch 0, and the list that a newcomer
	// writes to a wiped witness has the epoch 1.
	firstResetEpoch = 2 * resetGap
)

// Reset adopts the list in the file without asking anybody, because an operator confirms that all other members are off.
func (a *Agreement) Reset() arbiter.Members {
	next := a.file
	next.Epoch = a.resetEpoch()
	a.wanted = nil
	a.rejection = Rejection{}
	a.fileStale = false
	a.draft.File = a.file
	a.draft.Dropped = a.droppedBy(next)
	a.adopt(next)
	return next
}

// resetEpoch returns the epoch for a Reset. It includes the last two bytes of this member's address, modulo resetGap, so that two resets
// in one network get different epochs. Members of earlier releases need that, because they cannot break a tie.
func (a *Agreement) resetEpoch() uint64 {
	self, _ := a.file.Member(a.self)
	ip := self.Address.As16()
	host := uint64(ip[14])<<8 | uint64(ip[15]) // hosts of one network differ in the last bytes
	// The epoch is rounded down to a multiple of resetGap, so it takes two gaps to be sure of skipping a whole one. For example, epoch 7 on
	// the host 10.0.0.12 becomes 2012.
	return (a.draft.Members.Epoch/resetGap+2)*resetGap + host%resetGap
}

// MayTieWith reports whether another member's list may be tied with this member's. A report has only the epoch and the digest, so the
// list has to be fetched to find out.
func (a *Agreement) MayTieWith(epoch uint64, digest string) bool {
	inUse := epoch == a.disk.Members.Epoch && epoch == a.draft.Members.Epoch
	return inUse && epoch >= firstResetEpoch && digest != a.digest
}

// tied reports whether two different resets have led to lists of the same epoch. Resets on 10.0.0.11 and 10.1.0.11 do that. So does a
// reset on 10.0.0.12, if the other side was reset on 10.0.0.11 and has added a member since.
//
// Equal epochs have other causes too: a mistyped file on a new member, or a witness that has lost its data. Such a list must never
// replace that of a running cluster, so it is never tied.
func tied(one, other arbiter.Members) bool {
	if one.Epoch != other.Epoch || one.Epoch < firstResetEpoch || one.Same(other) {
		return false
	}
	// A majority chooses only one list for each epoch, but a witness that was wiped in between may have accepted two.
	agreedAtWitness := func(list arbiter.Members) bool { return list.Mode == arbiter.ModeLease && wasAgreed(list) }
	return !agreedAtWitness(one) || !agreedAtWitness(other)
}

// wasAgreed reports whether the members have agreed on the list as a change of its predecessor. A list from a reset has no predecessor.
func wasAgreed(list arbiter.Members) bool { return len(list.Former) > 0 }

// breakTie returns the list that replaces two tied ones. Every member computes the same, whichever of the two it uses. A list on which
// members have agreed since their reset wins, and otherwise the higher digest does.
//
// The result has the next epoch. It therefore spreads like any newer list, even to members of releases that cannot break a tie.
func breakTie(one, other arbiter.Members) arbiter.Members {
	otherWins := other.Digest() > one.Digest()
	if wasAgreed(one) != wasAgreed(other) {
		otherWins = wasAgreed(other)
	}
	winner := one
	if otherWins {
		winner = other
	}
	winner.Epoch++
	return winner
}
