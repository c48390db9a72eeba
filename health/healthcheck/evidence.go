package healthcheck

import (
	"cmp"
	"time"
)

// An overloaded service and a dead one can fail a check in the same way. Package damping keeps the VIP on the first, and moves it away from
// the second. This file tells them apart by looking for evidence that clients are still served: a good answer to an extra request, or
// traffic at the VIP.

const (
	// lateBy is how much longer than health_timeout an extra request may take, so that a service which is only slow can answer it.
	lateBy = 10 * time.Second
	// ExtraPause is the time between an extra request that got an error status and the next one.
	ExtraPause = 100 * time.Millisecond
	// mostExtras limits the extra requests after one run. A service that accepts one request in ten would otherwise show no good answer for
	// half a minute at a time.
	mostExtras = 10

	// A proxy whose application is dead gives status 500 or 502, and goes on sending its own files. So with such a status, it takes
	// fewestDownloads to explain why the application has no room, and they count only for downloadsCountFor after the last good answer.
	fewestDownloads   = 4
	downloadsCountFor = time.Minute
)

// Evidence collects the signs that a holder's service serves clients. Keep one for each check, for as long as its runs have [Run.Held]
// set. The zero Evidence is ready to use. It is not safe for concurrent use.
type Evidence struct {
	traffic trafficMeter
	failing time.Duration // how long ago the service last gave a good answer, counted in the check's intervals

	extrasLeft  int  // how many extra requests may still be sent, including one that is under way; 0 if none is
	extraPassed bool // an extra request has passed, and no result has said so yet
	extraStatus int  // the error status of the latest extra request; 0 if it had none, or if the check has passed since
}

// Judge takes the result of a run, and a sample of the connections at the held VIPs. It returns the run's failure, with ServesClients set
// if the failure may be due to load and there was a sign of service since the previous run.
func (e *Evidence) Judge(run Run, failure Failure, sample Connections) Failure {
	flow := e.traffic.measure(sample)
	passed := failure == Failure{}
	e.failing += run.Check.Interval
	if passed || e.extraPassed {
		e.failing = 0
	}
	if passed {
		e.extraStatus = 0
	}
	if failure.Busy {
		// A check that times out never sees the error page that a proxy sends later, but the extra request does.
		failure.ServesClients = e.extraPassed || e.showsService(flow, cmp.Or(failure.Status, e.extraStatus))
	}
	e.extraPassed = false
	return failure
}

// showsService reports whether traffic shows that clients are served, given the error status that the service answers with, if any.
func (e *Evidence) showsService(found flow, status int) bool {
	switch {
	case status == 0:
		return found.answers+found.downloads > 0
	case !SuggestsCrash(status): // the clients' requests probably get the same error page, so only downloads count
		return found.downloads > 0
	}
	return found.downloads >= fewestDownloads && e.failing <= downloadsCountFor
}

// ExtraRequest returns a request that the caller should send after a run has ended with this failure. The caller has to pass its result
// to ExtraDone. There is one such request at a time, so it adds little to the load.
func (e *Evidence) ExtraRequest(run Run, failure Failure) (extra Run, send bool) {
	// A command must not run for longer than health_timeout.
	if e.extrasLeft > 0 || !failure.Busy || run.Check.Endpoint.Protocol == Exec {
		return Run{}, false
	}
	e.extrasLeft = mostExtras
	run.Check.Timeout += lateBy
	return run, true
}

// ExtraDone takes the result of an extra request. If it returns true, the caller has to send the request again after [ExtraPause].
func (e *Evidence) ExtraDone(failure Failure) (again bool) {
	e.extraPassed = e.extraPassed || failure == Failure{}
	e.extraStatus = failure.Status
	e.extrasLeft--
	if failure.Cause != WrongAnswer {
		e.extrasLeft = 0
	}
	return e.extrasLeft > 0
}
