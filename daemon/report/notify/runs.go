package notify

import (
	"errors"
	"maps"
	"os/exec"
	"slices"
	"sync"
	"time"

	"github.com/solovip/solovip/config/reading"
	"github.com/solovip/solovip/internal/host/script"
	"github.com/solovip/solovip/node/diagnose"
)

// This file records how the notify scripts fare, so that the status can report those that have failed or are delayed.

// usualWait is how long a script may be queued behind another one before the status reports the delay.
const usualWait = 2 * time.Second

// Runs keeps track, for the status, of which notify scripts are queued, and which have failed in the current state. It is safe for
// concurrent use.
type Runs struct {
	// mu guards the maps below. Their key is the lane, which is the work queue of one instance or sync group.
	mu      sync.Mutex
	terms   map[string]*term  // the current term
	pending map[string][]*run // the queued scripts in order; the first one is running
	failed  map[string][]*run // the scripts that have failed in the current term, one for each command
}

// term is one period that an instance or a sync group spends in one state.
type term struct {
	state string
	left  chan struct{} // closed when the state is left
}

// run is one call of a script.
type run struct {
	lane, claim string
	command     reading.Command
	term        *term
	queued      time.Time
	err         error
}

func newRuns() *Runs {
	return &Runs{terms: map[string]*term{}, pending: map[string][]*run{}, failed: map[string][]*run{}}
}

// enter ends the lane's current term and begins a new one, unless the lane is already in that state.
func (r *Runs) enter(lane, state string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	present := r.terms[lane]
	if present != nil && present.state == state {
		return
	}
	r.endTerm(lane)
	r.terms[lane] = &term{state: state, left: make(chan struct{})}
}

// remove ends the last term of an instance that a reload has removed.
func (r *Runs) remove(lane string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.endTerm(lane)
}

func (r *Runs) endTerm(lane string) {
	if present := r.terms[lane]; present != nil {
		close(present.left)
	}
	delete(r.terms, lane)
	delete(r.failed, lane)
}

// forgetFailures is called at a reload. An operator who has done a failed script's work by hand reloads to clear the problem.
func (r *Runs) forgetFailures() {
	r.mu.Lock()
	defer r.mu.Unlock()
	clear(r.failed)
}

// queue records that a script was queued in the lane's current term.
func (r *Runs) queue(now time.Time, lane, claim string, c reading.Command) *run {
	r.mu.Lock()
	defer r.mu.Unlock()
	one := &run{lane: lane, claim: claim, command: c, term: r.terms[lane], queued: now}
	r.pending[lane] = append(r.pending[lane], one)
	return one
}

// dequeue records that the lane has stopped waiting for a script. The script itself may still be running.
func (r *Runs) dequeue(one *run) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.pending[one.lane] = slices.DeleteFunc(r.pending[one.lane], func(o *run) bool { return o == one })
	if len(r.pending[one.lane]) == 0 {
		delete(r.pending, one.lane)
	}
}

// ended records a script's result. It ignores the result if the script's state has been left since, because the script for the next state
// may have killed this one on purpose.
func (r *Runs) ended(one *run, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if one.term != r.terms[one.lane] {
		return
	}
	one.err = err
	failed := slices.DeleteFunc(r.failed[one.lane], func(o *run) bool { return o.command.Text == one.command.Text })
	if err != nil {
		failed = append(failed, one)
	}
	r.failed[one.lane] = failed
	if len(failed) == 0 {
		delete(r.failed, one.lane)
	}
}

// Failed returns the scripts that have failed in the current state. The result is sent to other members, so it contains neither the
// scripts' arguments nor the text of their errors.
func (r *Runs) Failed() (all []diagnose.FailedScript) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, lane := range slices.Sorted(maps.Keys(r.failed)) {
		for _, one := range r.failed[lane] {
			f := diagnose.FailedScript{Claim: one.claim, Program: one.command.String(), State: one.term.state}
			f.Unstarted = script.Unstarted(one.err)
			if exit, exited := errors.AsType[*exec.ExitError](one.err); exited {
				f.ExitStatus = max(exit.ExitCode(), 0)
			}
			all = append(all, f)
		}
	}
	return all
}

// Delayed returns the scripts that follow the state MASTER, and have been queued behind an earlier script for longer than usualWait.
func (r *Runs) Delayed(now time.Time) (all []diagnose.DelayedScript) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, lane := range slices.Sorted(maps.Keys(r.pending)) {
		queue := r.pending[lane]
		for i, one := range queue[1:] {
			leavesMaster := queue[i].term.state == "MASTER" && one.term.state != "MASTER"
			if leavesMaster && now.Sub(one.queued) >= usualWait {
				all = append(all, diagnose.DelayedScript{Claim: one.claim, State: one.term.state, Behind: queue[0].command.String()})
				break
			}
		}
	}
	return all
}
