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

// ask reports whether the reference address has to be asked again before a take. If so, the last answer no longer counts.
func (r *reference) ask(now time.Time, fresh time.Duration) bool {
	if now.Sub(r.at) <= fresh/2 {
		return false
	}
	*r = reference{at: now, last: r.last}
	return true
}

// due reports whether a probe for the forecast is to be sent. No take relies on it: it may be from before the node was cut off.
func (r *reference) due(now time.Time) bool {
	if now.Sub(later(r.at, r.routine)) < probeEvery {
		return false
	}
	r.routine = now
	return true
}

// done notes the result of a probe.
func (r *reference) done(now time.Time, answers bool) {
	if r.last = arbiter.No; answers {
		r.last = arbiter.Yes
	}
	if r.routine.IsZero() {
		r.answers, r.at = r.last, now
	}
}

// answer returns the answer to the last probe before a take while that is fresh, else Unknown.
func (r *reference) answer(now time.Time, fresh time.Duration) arbiter.Tri {
	if now.Sub(r.at) > fresh {
		return arbiter.Unknown
	}
	return r.answers
}
