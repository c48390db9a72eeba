package track

import (
	"sync/atomic"
	"time"

	"github.com/solovip/solovip/checks/probe"
	"github.com/solovip/solovip/internal/core/healthcheck"
	"github.com/solovip/solovip/internal/daemon/background"
	"github.com/solovip/solovip/internal/host/traffic"
)

// lateBy is how much longer than health_timeout a good answer may take, and still show that the service is only slow.
const lateBy = 10 * time.Second

// overloadWatch looks for signs that a holder's service still serves clients while one of its checks fails as under too much load.
// A check has one run at a time, so only the fields that the slow request uses are shared between goroutines.
type overloadWatch struct {
	meter    traffic.Meter
	asking   atomic.Bool // a request with the longer timeout is under way
	answered atomic.Bool // such a request has passed, and no result has said so yet
}

// watchFor returns the watch of a run's check; nil: the node wants no signs from this run. Only the loop calls it.
func (tr *Trackers) watchFor(run healthcheck.Run) *overloadWatch {
	if run.Held == "" {
		delete(tr.overloads, run.Check)
		return nil
	}
	if tr.overloads[run.Check] == nil {
		tr.overloads[run.Check] = &overloadWatch{}
	}
	return tr.overloads[run.Check]
}

// servesClients reports whether there was such a sign since the previous failed run.
func (w *overloadWatch) servesClients(bg *background.Group, run healthcheck.Run, result healthcheck.Result) bool {
	timedOut := result.Failure.Cause == healthcheck.Unanswered
	if timedOut && run.Check.Endpoint.Protocol != healthcheck.Exec { // a command must not run for longer than health_timeout
		w.askSlowly(bg, run)
	}
	needed := traffic.Answers
	if result.Status != 0 { // the clients probably get the same error page as the check
		needed = traffic.Stream
	}
	flow, err := w.meter.Sample(run.Held.Addresses())
	if err != nil {
		bg.Log.Debug("cannot measure whether the service is still sending data to clients of the VIP",
			"guard", run.Check.Name, "error", err)
	}
	return w.answered.Swap(false) || flow >= needed
}

// askSlowly repeats a request with a longer timeout. There is one such request at a time, so it adds little to the load.
func (w *overloadWatch) askSlowly(bg *background.Group, run healthcheck.Run) {
	if w.asking.Swap(true) {
		return
	}
	run.Check.Timeout += lateBy
	bg.Go(func() {
		defer w.asking.Store(false)
		if probe.Health(bg.Ctx, run).Failure == (healthcheck.Failure{}) {
			w.answered.Store(true)
		}
	})
}
