package track

import (
	"sync"
	"sync/atomic"

	"github.com/solovip/solovip/checks/probe"
	"github.com/solovip/solovip/checks/traffic"
	"github.com/solovip/solovip/daemon/background"
	"github.com/solovip/solovip/health/healthcheck"
	"github.com/solovip/solovip/internal/async/wait"
)

// An overloaded service can fail its health check just like a dead one, but moving the VIP would not help. So when the node suspects an
// overload, it asks for evidence that clients are still served: traffic on their connections to the VIP, or a good answer to an "extra
// request", which repeats the check with a longer timeout.

// overloadWatch gathers that evidence for one check. It reads the connections and sends the extra requests, and package healthcheck decides
// what they show. A "run" is one execution of the check.
type overloadWatch struct {
	mu       sync.Mutex // guards evidence, which the check's runs share with the extra request
	evidence healthcheck.Evidence
	ended    atomic.Bool // the node no longer wants evidence, so no further extra request is sent
}

// watchFor returns the overloadWatch for a run's check, or nil if the node wants no evidence from this run. Only the loop calls it.
func (tr *Trackers) watchFor(run healthcheck.Run) *overloadWatch {
	if run.Held == "" {
		if w := tr.overloads[run.Check]; w != nil {
			w.ended.Store(true)
		}
		delete(tr.overloads, run.Check)
		return nil
	}
	if tr.overloads[run.Check] == nil {
		tr.overloads[run.Check] = &overloadWatch{}
	}
	return tr.overloads[run.Check]
}

// judge returns the failure of a run, together with the evidence that clients were served since the previous run.
func (w *overloadWatch) judge(bg *background.Group, run healthcheck.Run, failure healthcheck.Failure) healthcheck.Failure {
	sample, err := traffic.Read(run.Held.Addresses())
	if err != nil {
		bg.Log.Debug("cannot measure whether the service is still sending data to clients of the VIP",
			"guard", run.Check.Name, "error", err)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if extra, send := w.evidence.ExtraRequest(run, failure); send {
		bg.Go(func() { w.sendExtras(bg, extra) })
	}
	return w.evidence.Judge(run, failure, sample)
}

// sendExtras sends an extra request, and repeats it for as long as the evidence asks for that.
func (w *overloadWatch) sendExtras(bg *background.Group, extra healthcheck.Run) {
	for !w.ended.Load() {
		failure := probe.Health(bg.Ctx, extra).Failure
		w.mu.Lock()
		again := w.evidence.ExtraDone(failure)
		w.mu.Unlock()
		if !again || !wait.Pause(bg.Ctx, healthcheck.ExtraPause) {
			return
		}
	}
}
