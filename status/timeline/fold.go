package timeline

import (
	"github.com/solovip/solovip/status"
)

// When a node with a thousand claims fails, the history has a thousand nearly identical events. This file folds them into one line. A
// "crowd" is a set of events that differ only in their claim, and follow each other closely. "Closely" means within the constant together
// (3 s) of the previous event.

// fewClaims is the size up to which a crowd is not folded, so that each claim keeps its own line.
const fewClaims = 3

// Fold shortens a history for display. When the same thing has happened to many claims at about the same time, it keeps only the event with
// the longest outage, and adds the number of the others to that event's More.
func Fold(story []status.Event) (folded []status.Event) {
	type likeness struct {
		what                status.What
		member, former, why string
	}
	var crowds [][]int // indexes into the story
	latest := map[likeness]int{}
	crowdOf := map[subject]int{}
	for i, e := range story {
		like := likeness{e.What, e.Member, e.Former, e.Why}
		c, known := latest[like]
		own, again := crowdOf[subjectOf(e)]
		// If the same thing happens to one claim twice, that is a new incident, and begins a new crowd.
		isMember := again && own == c
		joins := known && !isMember && e.Claim != "" && e.Time.Sub(story[crowds[c][len(crowds[c])-1]].Time) < together
		if !joins {
			c = len(crowds)
			crowds = append(crowds, nil)
		}
		latest[like] = c
		crowdOf[subjectOf(e)] = c
		crowds[c] = append(crowds[c], i)
	}
	more := shownOf(story, crowds)
	for i, e := range story {
		others, shown := more[i]
		if shown {
			e.More += others
			folded = append(folded, e)
		}
	}
	return folded
}

// shownOf returns the indexes of the events that are shown, each with the number of others that it stands for.
func shownOf(story []status.Event, crowds [][]int) map[int]int {
	more := map[int]int{}
	for _, crowd := range crowds {
		if len(crowd) <= fewClaims {
			for _, i := range crowd {
				more[i] = 0
			}
			continue
		}
		worst := crowd[0]
		for _, i := range crowd {
			if story[i].OutageMS > story[worst].OutageMS {
				worst = i
			}
		}
		more[worst] = len(crowd) - 1
	}
	return more
}
