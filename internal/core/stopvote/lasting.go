package stopvote

import (
	"time"

	"github.com/solovip/solovip/arbiter"
)

// LastingVote is the lasting vote that another node has left. The zero LastingVote is none.
type LastingVote struct {
	arrived     time.Time
	witnessBack time.Time // the witness's first answer after that; zero: there was none
}

// LastingVoteIn returns the vote in a report that arrives now. Only the last report of a run has one: a node that goes on running
// could take a claim.
func LastingVoteIn(now time.Time, r arbiter.Report) LastingVote {
	if r.Leaving && r.Left {
		return LastingVote{arrived: now}
	}
	return LastingVote{}
}

// WitnessAnswered notes the time of the witness's latest answer. Only the first one since the vote's arrival counts: each later one
// would prolong the vote beyond the time for which its node keeps quiet.
func (v *LastingVote) WitnessAnswered(at time.Time) {
	if v.witnessBack.IsZero() && !at.Before(v.arrived) {
		v.witnessBack = at
	}
}

// Counts reports whether the vote is valid. It is until the witness answers, and for one wait more, which is how long it may take to
// get a lease then.
func (v *LastingVote) Counts(now time.Time, wait time.Duration) bool {
	if v.arrived.IsZero() {
		return false
	}
	return v.witnessBack.IsZero() || now.Before(v.witnessBack.Add(wait))
}
