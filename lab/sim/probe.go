package sim

import (
	"maps"
	"net/http"
	"slices"

	"github.com/solovip/solovip/health/healthcheck"
	"github.com/solovip/solovip/node"
)

// This file runs a daemon's health checks against the service in webserver.go. It stands for checks/probe and daemon/probes/track, and
// leaves the same decisions to package healthcheck as they do.

// runCheck runs a check. It returns the result if the service answers at once, and otherwise passes the result to the node later.
func (d *daemon) runCheck(run healthcheck.Run) node.Event {
	evidence := d.evidenceFor(run)
	conclude := func(failure healthcheck.Failure) node.Event {
		if evidence != nil {
			extra, send := evidence.ExtraRequest(run, failure)
			failure = evidence.Judge(run, failure, maps.Clone(d.host.web.connections))
			if send {
				d.sendExtra(evidence, extra)
			}
		}
		return node.CheckDone{Run: run.Number, Failure: failure}
	}
	failure, prompt := d.sendCheck(run, func(late healthcheck.Failure) { d.step(conclude(late)) })
	if !prompt {
		return nil
	}
	return conclude(failure)
}

// evidenceFor returns the evidence of service that belongs to a run's check, or nil if the node wants none from this run.
func (d *daemon) evidenceFor(run healthcheck.Run) *healthcheck.Evidence {
	if run.Held == "" {
		delete(d.tests.evidence, run.Check)
		return nil
	}
	if d.tests.evidence == nil {
		d.tests.evidence = map[healthcheck.Check]*healthcheck.Evidence{}
	}
	if d.tests.evidence[run.Check] == nil {
		d.tests.evidence[run.Check] = &healthcheck.Evidence{}
	}
	return d.tests.evidence[run.Check]
}

func (d *daemon) sendExtra(evidence *healthcheck.Evidence, extra healthcheck.Run) {
	done := func(failure healthcheck.Failure) {
		if evidence.ExtraDone(failure) {
			d.after(healthcheck.ExtraPause, func() { d.sendExtra(evidence, extra) })
		}
	}
	if failure, prompt := d.sendCheck(extra, done); prompt {
		done(failure)
	}
}

// sendCheck sends the request of a run. If the response is not prompt, later gets the result, within the check's timeout.
func (d *daemon) sendCheck(run healthcheck.Run, later func(healthcheck.Failure)) (failure healthcheck.Failure, prompt bool) {
	r := &request{end: func(with response) { failure = failureOf(run, with) }}
	d.host.send(run, r)
	if r.over {
		return failure, true
	}
	r.end = func(with response) { d.receive(internal, func() { later(failureOf(run, with)) }) }
	d.after(run.Check.Timeout, func() {
		if !r.over {
			r.over = true
			later(healthcheck.TimedOut())
		}
	})
	return failure, false
}

// failureOf returns what a check makes of a response.
func failureOf(run healthcheck.Run, with response) healthcheck.Failure {
	switch {
	case with == http.StatusOK:
		return healthcheck.Failure{}
	case run.Check.Endpoint.Protocol == healthcheck.Exec:
		return healthcheck.Failure{Cause: healthcheck.Refused, Detail: "exit status 1"}
	case with == refused:
		return healthcheck.Failure{Cause: healthcheck.Refused, Detail: "connection refused"}
	case with == unreachable:
		return healthcheck.Failure{Cause: healthcheck.Unanswered, Detail: "no route to host"}
	case with == dropped:
		return healthcheck.Dropped()
	}
	return healthcheck.ErrorStatus(int(with))
}

// send carries a request of this host's check to the host that it is meant for.
func (h *Host) send(run healthcheck.Run, r *request) {
	if !run.Check.TriesVIP() || run.OnHolder {
		h.receiveCheck(run, r)
		return
	}
	if percent := h.impaired.LosesRequests; percent > 0 && h.world.Rand.IntN(100) < percent {
		return
	}
	holder := slices.IndexFunc(h.world.Hosts, func(o *Host) bool {
		return o.answers(0) && !o.impaired.Firewalled && h.world.portsWork(h.number, o.number, VRRP)
	})
	if holder < 0 {
		r.finish(unreachable)
		return
	}
	h.world.Hosts[holder].receiveCheck(run, r)
}

// receiveCheck applies the faults that concern only some checks, and passes any other request to the service.
func (h *Host) receiveCheck(run healthcheck.Run, r *request) {
	check := run.Check
	is := h.impaired
	switch {
	case check.Name == "api" && is.SecondFails:
		r.finish(refused)
	case check.Name == "api":
		r.finish(http.StatusOK)
	case is.Silent && check.TriesVIP():
	case is.Deaf && check.TriesVIP(), is.RefusesItself && run.OnHolder:
		r.finish(refused)
	default:
		h.serve(r)
	}
}
