package lab

import "runtime"

// pass is a group of runs that may go on together. The passes are played in the order of their values.
type pass int

const (
	ordinary      pass = iota
	shortOfMemory      // reading the daemons' pages again takes much CPU time
	inMachines         // an emulator uses all CPUs
	delicate           // tens of milliseconds matter
	passes
)

// pass returns the group in which the run is played.
func (r *run) pass() pass {
	switch {
	case r.machine:
		return inMachines
	case r.scenario.Expect[r.System].Delicate():
		return delicate
	case r.scenario.Reclaims():
		return shortOfMemory
	}
	return ordinary
}

// atOnce returns how many runs of the pass go on at the same time, if --jobs allows that many.
func (p pass) atOnce(jobs int) int {
	if p == delicate {
		return 1
	}
	if p == shortOfMemory {
		return min(jobs, runsEach*runtime.NumCPU())
	}
	return jobs
}
