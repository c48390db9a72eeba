package permission

import (
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
)

// rehearsal measures whether the voters answer in time. A real vote would bind them, so it asks a question that every release answers.
type rehearsal struct {
	id      uint64
	asked   time.Time
	waiting []string      // the voters that were reachable then, and have not answered in time
	took    time.Duration // how long the slowest answer in time took
}

// Rehearse asks the voters, and returns one that has not answered the last question in time; empty: all have. A lease needs no votes.
func (k *Keeper) Rehearse(now time.Time) (late string) {
	if !k.Voting() {
		return ""
	}
	names, _ := k.voters()
	reachable := func(name string) bool { return k.agreement.Reachable(now, name) }
	i := slices.IndexFunc(k.rehearsal.waiting, reachable) // an unreachable voter is reported as that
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

// answered notes an answer, but no further copy of it. A take waits for at most half of the hold time: see votes.overdue.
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
