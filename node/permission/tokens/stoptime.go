package tokens

import (
	"slices"
	"time"
)

// A holder that loses its permission may still be stopping its guarded services. The next holder has to wait that long before it starts
// its own, so each member remembers the stop times that it has been told. A claim's guarded services are those that solovip starts and
// stops. A source is whoever has reported a stop time, such as another node.

// NoteStopTime notes how long the claim's guarded services take to stop at most, according to a source. It replaces what that source
// has said before.
func (r *Record) NoteStopTime(source string, limit time.Duration) {
	if r.stopTimes == nil {
		r.stopTimes = map[string]time.Duration{}
	}
	r.stopTimes[source] = limit
}

// StopTime returns the longest stop time of all sources but the ignored ones. Any node may be the former holder, so after a shorter
// wait its services could still run.
func (r *Record) StopTime(ignored ...string) (longest time.Duration) {
	for source, limit := range r.stopTimes {
		if !slices.Contains(ignored, source) {
			longest = max(longest, limit)
		}
	}
	return longest
}
