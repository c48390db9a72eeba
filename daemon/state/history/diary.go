package history

import (
	"slices"
	"time"

	"github.com/solovip/solovip/status"
)

// Diary makes the events of a witness, which knows only what the balancers report. It is looked at about once a second. What it
// sees only once is left out: during a move the reports of two balancers are not of the same instant. Its keys are claims.
type Diary map[string]*entry

// entry is what a diary knows of a claim.
type entry struct {
	holders []string  // at the last look
	since   time.Time // when they were seen first
	noted   []string  // the holders in the last event
	any     bool      // there was an event
}

// Look notes who says now that it holds a claim. It returns the event for that, if it is news and was so at the look before.
func (d Diary) Look(now time.Time, claim string, holders []string) (e status.Event, news bool) {
	c := d[claim]
	if c == nil {
		d[claim] = &entry{holders: holders, since: now}
		return e, false
	}
	if !slices.Equal(c.holders, holders) {
		c.holders, c.since = holders, now
		return e, false
	}
	if c.any && slices.Equal(c.noted, holders) {
		return e, false
	}
	e = status.Event{Time: c.since, Claim: claim, GapMS: -1, Why: "according to the nodes' reports to the witness"}
	switch len(holders) {
	case 0:
		e.What = status.Nobody
	case 1:
		e.What, e.Member = status.Holds, holders[0]
	default:
		e.What, e.Member, e.Former = status.TwoHolders, holders[0], holders[1]
	}
	if len(c.noted) == 1 && e.Former == "" {
		e.Former = c.noted[0]
	}
	c.noted, c.any = holders, true
	return e, true
}
