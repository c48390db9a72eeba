package node

import (
	"time"

	"github.com/solovip/solovip/arbiter"
)

// reference is an address that has to answer before an isolated node takes a claim.
type reference struct {
	answers arbiter.Tri // to a probe before a take
	at      time.Time   // when that was sent or answered
	routine time.Time   // when the last probe for the forecast was sent; zero: one before a take has followed
	last    arbiter.Tri // the result of the last probe of either kind
}

// probeEvery is how often the reference is probed for the forecast.
const probeEvery = 5 * time.Second

// probeBeforeTake asks the reference address again if the last answer is getting old. That one then no longer counts: it may be from
// before the node was cut off.
func (n *Node) probeBeforeTake(now time.Time) {
	r := &n.reference
	if !n.cfg.Reference || now.Sub(r.at) <= n.keeper.Fresh()/2 {
		return
	}
	*r = reference{at: now, last: r.last}
	n.emit(AskReference{})
}

// probeForForecast asks the reference address every probeEvery.
func (n *Node) probeForForecast(now time.Time) {
	if !n.cfg.Reference || n.started.IsZero() {
		return
	}
	if r := &n.reference; now.Sub(later(r.at, r.routine)) >= probeEvery {
		r.routine = now
		n.emit(AskReference{})
	}
}

// done notes the result of a probe.
func (r *reference) done(now time.Time, answers bool) {
	r.last = arbiter.No
	if answers {
		r.last = arbiter.Yes
	}
	// A probe for the forecast may be from before the node was cut off. A take that relied on it would make a second holder.
	if r.routine.IsZero() {
		r.answers = r.last
		r.at = now
	}
}

// answer returns the answer to the last probe before a take while that is fresh, else Unknown.
func (r *reference) answer(now time.Time, fresh time.Duration) arbiter.Tri {
	if now.Sub(r.at) > fresh {
		return arbiter.Unknown
	}
	return r.answers
}
