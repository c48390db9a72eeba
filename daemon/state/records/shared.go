package records

import (
	"github.com/solovip/solovip/daemon/state/history"
	"github.com/solovip/solovip/fencing"
	"github.com/solovip/solovip/status/timeline"
)

// shareFencing adds the beginning or the end of a fencing to the cluster's event history. The ledger gets a record for each step of a
// fencing, so shareFencing skips a record that would repeat the previous event.
func (rec *Records) shareFencing(r fencing.Record) {
	events := history.OfFencing(r)
	last := events[len(events)-1]
	which := [2]string{r.Claim, r.Target}
	state := r.ID + " " + string(last.What)
	if rec.sharedFencings[which] != state {
		rec.sharedFencings[which] = state
		rec.Shared.Note(timeline.Entry{Event: last})
	}
}
