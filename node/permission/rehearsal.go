package permission

import (
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
)

// rehearsal regularly tests whether the voters answer fast enough for a takeover. The voters are the members whose votes permit a node to
// hold its VIPs. The status can then warn of a slow one before a failover depends on it. A real vote would bind the voters, so the test
// asks a harmless question that every release answers.
type rehearsal struct {
	id      uint64
	asked   time.Time
	waiting []string      // the voters that were reachable when asked, and have not answered in time
	took    time.Duration // the time until the last answer, in the latest round that all voters answered in time
}

// Rehearse sends a test question to all reachable voters. It returns the name of a voter that did not answer the previous question in
// time, or "" if all did. Call it periodically. It does nothing unless the cluster is in mode quorum.
func (k *Keeper) Rehearse(now time.Time) (late string) {
	if !k.Voting() {
		return ""
	}
	names, _ := k.voters()
	reachable := func(name string) bool { return k.agreement.Reachable(now, name) }
	i := slices.IndexFunc(k.rehearsal.waiting, reachable) // an unreachable voter is reported as unreachable, not as slow
	if i >= 0 {
		late = k.rehearsal.waiting[i]
	}
	k.rehearsal = rehearsal{id: k.NewRequest(), asked: now, took: k.rehearsal.took}
	for _, name := range names {
		if reachable(name) {
			k.rehearsal.waiting = append(k.rehearsal.waiting, name)
			k.emit(Ask{arbiter.Request{ID: k.rehearsal.id, Kind: arbiter.RequestHolds, To: name, Claim: arbiter.AboutRehearsal}})
		}
	}
	return late
}

// answered records a voter's answer, and ignores duplicates. An answer is in time if it arrives within half of the hold time, which is
// the longest that a real take waits (see votes.overdue).
func (r *rehearsal) answered(now time.Time, a arbiter.Answer, hold time.Duration) {
	i := slices.Index(r.waiting, a.From)
	awaited := a.ID == r.id && i >= 0
	inTime := now.Sub(r.asked) <= hold/2
	if !awaited || !inTime {
		return
	}
	r.waiting = slices.Delete(r.waiting, i, i+1)
	if len(r.waiting) == 0 {
		r.took = now.Sub(r.asked)
	}
}
