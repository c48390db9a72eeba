package timeline

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/solovip/solovip/status"
)

// This file combines the entries that all members have recorded into one history, the "story", in which each incident appears once. Entries
// are merged separately for each claim. A run is one start of a member's daemon.

// together is how far apart the times of two members' entries may be if they describe the same incident.
const together = 3 * time.Second

// Merge returns the history of the cluster, oldest first. The order of the entries does not matter.
//
// earlier has events that this host stored in the format of older releases. They are included unchanged, unless the entries describe the
// same incident.
func Merge(entries []Entry, earlier []status.Event) []status.Event {
	byClaim := map[string][]*Entry{}
	entries = slices.Clone(entries)
	slices.SortFunc(entries, func(a, b Entry) int { return byTime(&a, &b) })
	for i := range entries {
		e := &entries[i]
		byClaim[e.Claim] = append(byClaim[e.Claim], e)
	}
	story := tellOfMembers(byClaim[""])
	delete(byClaim, "")
	runs := spansOf(entries)
	for _, claim := range slices.Sorted(maps.Keys(byClaim)) {
		story = append(story, tellOfClaim(byClaim[claim], runs)...)
	}
	story = append(untold(earlier, story), story...)
	slices.SortStableFunc(story, func(a, b status.Event) int { return a.Time.Compare(b.Time) })
	return story
}

func byTime(a, b *Entry) int {
	return cmp.Or(a.Time.Compare(b.Time), cmp.Compare(a.Run, b.Run), cmp.Compare(a.Seq, b.Seq))
}

// subject is what an event is about.
type subject struct {
	what          status.What
	claim, member string
}

func subjectOf(e status.Event) subject { return subject{e.What, e.Claim, e.Member} }

// untold returns those of the events for which the story has no matching event at about the same time.
func untold(events, story []status.Event) []status.Event {
	told := map[subject][]time.Time{}
	for _, e := range story {
		told[subjectOf(e)] = append(told[subjectOf(e)], e.Time)
	}
	return slices.DeleteFunc(slices.Clone(events), func(e status.Event) bool {
		return slices.ContainsFunc(told[subjectOf(e)], func(at time.Time) bool { return at.Sub(e.Time).Abs() < together })
	})
}

// span is the time from the first entry of a run to its last one.
type span struct {
	member      string
	first, last time.Time
}

type spans map[Run]span

// spansOf returns the span of each run. The entries must be sorted by time.
func spansOf(entries []Entry) spans {
	all := spans{}
	for i := range entries {
		e := &entries[i]
		s, known := all[e.Run]
		if !known {
			s = span{member: e.By, first: e.Time}
		}
		s.last = e.Time
		all[e.Run] = s
	}
	return all
}

// outlived reports whether the member's daemon was running at the given time, and still wrote entries well after it. If so, the member has
// recorded for itself what happened, and another member's guess that it had died is wrong.
func (all spans) outlived(member string, at time.Time) bool {
	for _, s := range all {
		if s.member == member && !s.first.After(at) && s.last.Sub(at) > together {
			return true
		}
	}
	return false
}

// around returns the entries whose times are within distance of entries[i], including that one. The entries must be sorted by time.
func around(entries []*Entry, i int, distance time.Duration) []*Entry {
	at := entries[i].Time
	compare := func(e *Entry, t time.Time) int { return e.Time.Compare(t) }
	first, _ := slices.BinarySearchFunc(entries, at.Add(-distance), compare)
	end, _ := slices.BinarySearchFunc(entries, at.Add(distance), compare)
	return entries[first:end]
}
