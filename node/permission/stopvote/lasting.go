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

// LastingVoteIn returns the vote in a report that arrives now, or the zero LastingVote. The report has to say both that its sender has left
// a vote (Left) and that the sender is shutting down (Leaving). A sender that goes on running could still take the VIPs itself, so counting
// its vote would be unsafe.
func LastingVoteIn(now time.Time, r arbiter.Report) LastingVote {
	if r.Leaving && r.Left {
		return LastingVote{arrived: now}
	}
	return LastingVote{}
}

// WitnessAnswered records an answer from the witness. The first answer after the vote's arrival starts the countdown to the vote's end.
//
// Later answers must not restart that countdown. When the node that left the vote comes back, it takes no VIP for a limited time only. If
// each answer extended the vote, this node could still be holding a VIP by that vote when the returned node takes the same VIP.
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
