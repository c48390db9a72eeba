package damping

import (
	"time"

	"github.com/solovip/solovip/internal/core/readiness"
)

// SilentVIP is how long a VIP has to answer nobody before it moves. Many servers need seconds to notice a new address.
const SilentVIP = 10 * time.Second

// WatchVIPs notes how the VIPs answer on this holder.
func (r *Record) WatchVIPs(results readiness.Results) {
	r.trial.VIPs = results
	for _, vip := range results.Marked(readiness.Passes) {
		r.VIPAnswers(vip)
	}
}

// VIPAnswers notes that a VIP answers, on whichever node.
func (r *Record) VIPAnswers(vip string) {
	if !r.HasAnswered(vip) {
		r.trial.Answered = r.trial.Answered.With(vip, readiness.Passes)
	}
}

// HasAnswered reports whether this node has ever seen a VIP answer.
func (r *Record) HasAnswered(vip string) bool { return r.trial.Answered.Of(vip) == readiness.Passes }

// AllowVIPTry lets the VIPs that were silent on this node be tried here once more.
func (r *Record) AllowVIPTry() {
	var results readiness.Results
	for vip, mark := range r.trial.VIPs.All() {
		if mark == readiness.Down {
			mark = readiness.Unsettled
		}
		results = results.With(vip, mark)
	}
	r.trial.VIPs = results
}

// FailVIP notes that this node lets go of a claim whose VIP is silent. That is a failed trial.
func (r *Record) FailVIP(now time.Time, why string) {
	r.trial.fail(now, why)
	r.failures.delayRescue(now)
}
