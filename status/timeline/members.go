package timeline

import (
	"slices"

	"github.com/solovip/solovip/status"
)

// This file merges the history's entries about the members themselves, such as starts, stops and lost contact. Several members usually
// record the same incident, and the history should show it once. Entries that are less than the constant together (3 s) apart count as one
// incident. By is the author of an entry, and Member is whom it is about.

// tellOfMembers returns the events that concern no claim (resource group), without duplicates. The entries must be sorted by time.
func tellOfMembers(entries []*Entry) (story []status.Event) {
	stopped := map[string]bool{}
	told := map[subject]*Entry{}
	for i, e := range entries {
		last := told[subjectOf(e.Event)]
		repeats := last != nil && last.By != e.By && last.Why == e.Why && e.Time.Sub(last.Time) < together
		switch e.What { //nolint:exhaustive // the others need no rule of their own
		case status.Started:
			stopped[e.Member] = false
		case status.HeardAgain:
			// That a member is reachable again is no news if its start is shown at about the same time.
			stopped[e.Member] = false
			repeats = repeats || slices.ContainsFunc(around(entries, i, together), startOf(e.Member))
		case status.Stopping:
			// A stop is shown once until the member is back, unless a later entry gives a reason.
			repeats = stopped[e.Member] && e.Why == ""
			stopped[e.Member] = true
		}
		if !repeats {
			told[subjectOf(e.Event)] = e
			story = append(story, e.Event)
		}
	}
	return story
}

// startOf returns a function that matches the entries about a start of the member's daemon.
func startOf(member string) func(*Entry) bool {
	return func(e *Entry) bool { return e.What == status.Started && e.Member == member }
}
