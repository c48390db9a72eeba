package track

import (
	"cmp"
	"errors"
	"os/exec"
	"sync"
	"time"

	"github.com/solovip/solovip/node"
)

// Failure describes how a tracked script is failing. It contains nothing of the script's command line, because it is sent to other hosts.
type Failure struct {
	How   string    // as in "exit status 1"
	Since time.Time // when the first of the failed runs began
}

// lastFailures holds the Failure of each script whose last run has failed. It is safe for concurrent use.
type lastFailures struct {
	mu sync.Mutex
	by map[string]Failure // the key is node.Tracker.String
}

// note records the result of one run of a script.
func (f *lastFailures) note(script node.Tracker, began time.Time, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if err == nil {
		delete(f.by, script.String())
		return
	}
	failure := Failure{How: "the script timed out", Since: cmp.Or(f.by[script.String()].Since, began)}
	if exit, ended := errors.AsType[*exec.ExitError](err); ended {
		failure.How = exit.String()
	}
	if f.by == nil {
		f.by = map[string]Failure{}
	}
	f.by[script.String()] = failure
}

// Failure says whether the last run of a tracker such as "script web" has failed, and how.
func (tr *Trackers) Failure(tracker string) (failure Failure, fails bool) {
	tr.failures.mu.Lock()
	defer tr.failures.mu.Unlock()
	failure, fails = tr.failures.by[tracker]
	return failure, fails
}
