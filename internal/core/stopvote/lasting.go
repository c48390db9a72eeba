package stopvote

import (
	"time"

	"github.com/solovip/solovip/arbiter"
)

// LastingVote is a vote that another node left when it shut down while the witness was unreachable. It needs no renewal, so this node
// can keep holding although both other voters are gone. The zero LastingVote means that there is none.
type LastingVote struct {
	arrived     time.Time
	witnessBack time.Time // the witness's first answer after that; zero if there was none
}

// LastingVoteIn returns the vote in a report that arrives now, if the report says that its sender is shutting down (Leaving) and has left a
// vote (Left). A vote in any earlier report would be unsafe, because a node that goes on running could still take the VIPs itself.
func LastingVoteIn(now time.Time, r arbiter.Report) LastingVote {
	if r.Leaving && r.Left {
		return LastingVote{arrived: now}
	}
	return LastingVote{}
}

// WitnessAnswered records an answer from the witness. Only the first answer after the vote's arrival counts. If later ones did, the vote
// would outlast the time for which its node keeps quiet after a restart. During that time the returned node takes no VIP, so the two nodes
// cannot both hold one.
func (v *LastingVote) WitnessAnswered(at time.Time) {
	if v.witnessBack.IsZero() && !at.Before(v.arrived) {
		v.witnessBack = at
	}
}

// Counts reports whether the vote is still valid. It lasts until the witness answers again, plus wait, which is how long it may then
// take to get a lease.
func (v *LastingVote) Counts(now time.Time, wait time.Duration) bool {
	if v.arrived.IsZero() {
		return false
	}
	return v.witnessBack.IsZero() || now.Before(v.witnessBack.Add(wait))
}
