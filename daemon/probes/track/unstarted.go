package track

import (
	"slices"
	"sync/atomic"
)

// failedStarts counts how many times in a row a tracked script could not even be started.
type failedStarts struct{ count atomic.Int64 }

// note records whether the script could be started this time.
func (f *failedStarts) note(started bool) {
	if started {
		f.count.Store(0)
	} else {
		f.count.Add(1)
	}
}

// Unstarted returns the names of the scripts that could not be started at their last two runs. One such run is normal while
// somebody replaces the file.
func (tr *Trackers) Unstarted() (names []string) {
	for _, r := range tr.running {
		if r.starts.count.Load() > 1 {
			names = append(names, r.Name)
		}
	}
	slices.Sort(names)
	return names
}
