package timeline

import (
	"time"

	"github.com/solovip/solovip/status"
)

// The history of a cluster mixes entries from several hosts, whose wall clocks may differ or be set while the daemon runs. This file
// converts all times to the local host's current clock, so that events appear in the right order and outages have the right length.

// inSync is how much two clocks may differ and still count as equal. No correction is applied then, so hosts with NTP show identical times.
const inSync = 25 * time.Millisecond

// Exchange has the wall-clock times of one request to another host, and of its answer.
type Exchange struct {
	Asked, Received time.Time // on this host
	Answered        time.Time // on the other one
}

// Skew returns what has to be added to the other host's times to convert them to this host's clock. last is the previous result. It is kept
// if it still places the answer between the request and its arrival, so that network jitter does not change the intervals between entries.
func Skew(x Exchange, last time.Duration) time.Duration {
	for _, skew := range []time.Duration{last, 0} {
		answered := x.Answered.Add(skew)
		possible := answered.After(x.Asked.Add(-inSync)) && answered.Before(x.Received.Add(inSync))
		if possible {
			return skew
		}
	}
	return x.Received.Sub(x.Answered)
}

// Replay corrects, in place, the times of entries that are in the order in which this host stored them. If the host's clock was set, all
// entries stored earlier in the same run of the daemon are shifted by the same step. For example, a host boots in 1970 and then gets the
// time by NTP: its first entries get the right date, and an outage across the step keeps its real length.
func Replay(entries []Entry) {
	var steps time.Duration // the sum of the later clock steps in the same run
	for i := len(entries) - 1; i >= 0; i-- {
		e := &entries[i]
		e.Time = e.Time.Add(steps)
		switch {
		case !e.Own: // another member's entry says nothing about this host's clock
		case e.Seq == 1: // this is the first entry of a run, so the steps do not apply to older entries
			steps = 0
		case e.What == status.ClockSet:
			steps += time.Duration(e.StepMS) * time.Millisecond
		}
	}
}
