package notify

import (
	"errors"
	"maps"
	"os/exec"
	"slices"
	"sync"
	"time"

	"github.com/solovip/solovip/config/reading"
	"github.com/solovip/solovip/internal/core/diagnose"
	"github.com/solovip/solovip/internal/script"
)

// usualWait is how long a script may wait for another one before the status says so.
const usualWait = 2 * time.Second

// Runs knows which notify scripts wait, and which have failed in the present state. Any goroutine may use it.
type Runs struct {
	mu      sync.Mutex        // guards the fields below. All are by lane.
	terms   map[string]*term  // the present ones
	pending map[string][]*run // in their order; the lane waits for the first
	failed  map[string][]*run // of the present term, one for each command
}

// term is the time that an instance or a sync group spends in one state.
type term struct {
	state string
	left  chan struct{} // closed at its end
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

// enter begins a term, unless the lane is in that state already.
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

// remove ends the last term of an instance that is gone.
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

// forgetFailures is for a reload, by which an operator says that a script's work has been done by hand.
func (r *Runs) forgetFailures() {
	r.mu.Lock()
	defer r.mu.Unlock()
	clear(r.failed)
}

// queue notes a script for the state that the lane has entered.
func (r *Runs) queue(now time.Time, lane, claim string, c reading.Command) *run {
	r.mu.Lock()
	defer r.mu.Unlock()
	one := &run{lane: lane, claim: claim, command: c, term: r.terms[lane], queued: now}
	r.pending[lane] = append(r.pending[lane], one)
	return one
}

// dequeue notes that the lane no longer waits for a script, which may still run.
func (r *Runs) dequeue(one *run) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.pending[one.lane] = slices.DeleteFunc(r.pending[one.lane], func(o *run) bool { return o == one })
	if len(r.pending[one.lane]) == 0 {
		delete(r.pending, one.lane)
	}
}

// ended notes a result. One of a past state does not count: the next script may have killed that script on purpose.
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

// Failed returns the scripts that have failed in the present state. Other members see them, so they have no arguments and no error text.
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

// Delayed returns the scripts for leaving MASTER that wait unusually long for an earlier script.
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
