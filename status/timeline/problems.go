package timeline

import (
	"cmp"
	"slices"
	"time"

	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/status"
)

// The status lists the problems that exist now. This file watches that list, and writes an entry to the cluster's history when a problem
// begins and when it ends. Problems that last only a moment are left out.

// lasts is how long a problem has to be present, or absent, before that is recorded. Every normal start and every move of a VIP causes
// briefer problems, which would clutter the history.
const lasts = 1500 * time.Millisecond

// Problems turns the problems that a member finds into entries for their beginnings and ends. The zero Problems has seen none.
type Problems struct{ open []*episode }

// episode is one problem from its beginning to its end.
type episode struct {
	health.Problem
	began time.Time
	ended time.Time // zero if the problem was still present at the last call of Look
	told  bool      // the entry about its beginning has been returned
}

// is reports whether p is the episode's problem. The texts are not compared, because they may contain times that keep changing.
func (e *episode) is(p health.Problem) bool {
	return p.Kind == e.Kind && p.Level == e.Level && p.Member == e.Member && p.Claim == e.Claim && p.About == e.About
}

// grewInto reports whether p is an outage of the same thing as the episode's warning. For example, a check that fails on a backup is a
// warning, which the status replaces with an outage when that node takes over. The history must not call the warning cleared then.
// The warning ends together with the outage, and the event which says that the node serves again stands for both.
func (e *episode) grewInto(p health.Problem) bool {
	sameSubject := e.About != "" && p.About == e.About && p.Member == e.Member && p.Claim == e.Claim
	return sameSubject && e.Level == health.Degraded && p.Level == health.Down
}

// hasOwnEvents reports whether a problem is left out of the history. A missing holder, standby mode and fencing have entries of their own.
// An unsafe mode is a choice in the configuration, and not an event.
func hasOwnEvents(p health.Problem) bool {
	return slices.Contains([]health.Kind{health.NoHolder, health.Standby, health.Fenced, health.Mode}, p.Kind)
}

// Look takes the problems that the member self has found now, and returns the entries to record. Call it regularly. Each entry's At is when
// its problem really began or ended, and not when that was confirmed.
func (w *Problems) Look(now time.Time, self string, found []health.Problem) (due []Entry) {
	found = slices.DeleteFunc(health.Rank(found), hasOwnEvents)
	for _, p := range found {
		known := slices.ContainsFunc(w.open, func(e *episode) bool { return e.is(p) })
		if !known {
			w.open = append(w.open, &episode{Problem: p, began: now})
		}
	}
	var open []*episode
	for _, e := range w.open {
		present := slices.ContainsFunc(found, e.is)
		switch {
		case present && !e.told && now.Sub(e.began) >= lasts:
			e.told = true
			due = append(due, e.entry(status.ProblemBegan, self, e.began))
		case present:
			e.ended = time.Time{}
		case !e.told: // it was too brief to be recorded, so it is forgotten
			continue
		case slices.ContainsFunc(found, e.grewInto):
			e.ended = time.Time{}
		case e.ended.IsZero():
			e.ended = now
		case now.Sub(e.ended) >= lasts:
			due = append(due, e.entry(status.ProblemEnded, self, e.ended))
			continue
		}
		open = append(open, e)
	}
	w.open = open
	return due
}

func (e *episode) entry(what status.What, self string, at time.Time) Entry {
	event := status.Event{
		At: at, What: what, Claim: e.Claim, Member: cmp.Or(e.Member, self), GapMS: -1, Why: status.Named(e.Text, self),
		Kind: e.Kind, More: e.More,
	}
	return Entry{Event: event, Level: e.Level, About: e.About}
}
