package sim

import (
	"net/http"
	"time"

	"github.com/solovip/solovip/health/healthcheck"
)

// This file models the service of the first claim as a proxy in front of an application with a pool of workers. Health checks and clients
// send their requests to the same pool, so a check fails under load for the reasons for which it does in reality.

const (
	// workers is how many requests the application works on at a time.
	workers = 40
	// slowAnswer is how long a service with the impairment Overloaded needs for an answer.
	slowAnswer = 1500 * time.Millisecond
)

// response is how a request ends: with an HTTP status, or in one of the ways below.
type response int

// The responses that are no HTTP status.
const (
	refused response = -1 - iota
	dropped
	unreachable
)

// request is one request of a health check or a client.
type request struct {
	// work occupies a worker, and calls done when the worker is free again. It is nil for a health check, which takes no time.
	work func(done func())
	// end takes the response. It is not called for a request that gets none, or whose work has begun.
	end  func(response)
	over bool // the request has had its response or its worker, or its sender has given up
}

func (r *request) finish(with response) {
	if !r.over {
		r.over = true
		r.end(with)
	}
}

// webServer is the state of a host's service.
type webServer struct {
	busy        int // workers
	queue       []*request
	connections healthcheck.Connections // those of clients at the VIP
}

// hasClients reports whether the clients' requests reach this host.
func (h *Host) hasClients() bool { return h.answers(0) && !h.impaired.Silent }

// serve passes a request that has reached the host to its service.
func (h *Host) serve(r *request) {
	is := &h.impaired
	switch {
	case is.Refuses:
		r.finish(refused)
	case is.ErrorStatus != 0:
		r.finish(response(is.ErrorStatus))
	case is.URLFails, is.ColdFor > 0 && h.hasClients():
		r.finish(http.StatusServiceUnavailable)
	case is.Hangs, is.Swamped && h.hasClients():
		h.awaitProxyTimeout(r)
	case is.Overloaded && h.hasClients():
		h.after(slowAnswer, func() { r.finish(http.StatusOK) })
	case h.web.busy < workers:
		h.beginWork(r)
	case len(h.web.queue) < h.world.site.Queue || h.world.site.WhenFull == 0:
		h.web.queue = append(h.web.queue, r)
		h.awaitProxyTimeout(r)
	default:
		r.finish(h.world.site.WhenFull)
	}
}

// awaitProxyTimeout has the proxy answer a request with status 504 if the application has not taken it up in time.
func (h *Host) awaitProxyTimeout(r *request) {
	if timeout := h.world.site.ProxyTimeout; timeout > 0 {
		h.after(timeout, func() { r.finish(http.StatusGatewayTimeout) })
	}
}

func (h *Host) beginWork(r *request) {
	if r.work == nil {
		r.finish(http.StatusOK)
		return
	}
	r.over = true
	h.web.busy++
	r.work(func() {
		h.web.busy--
		h.serveQueue()
	})
}

// serveQueue gives the free workers to the requests that have waited longest. A fault that has begun meanwhile applies to them too.
func (h *Host) serveQueue() {
	for h.web.busy < workers && len(h.web.queue) > 0 {
		next := h.web.queue[0]
		h.web.queue = h.web.queue[1:]
		if !next.over {
			h.serve(next)
		}
	}
}

// warmCache counts a time during which the service may have had traffic. Without traffic a cache stays cold.
func (h *Host) warmCache(passed time.Duration) {
	if h.hasClients() {
		h.impaired.ColdFor = max(0, h.impaired.ColdFor-passed)
	}
}
