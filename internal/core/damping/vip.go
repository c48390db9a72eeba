package damping

import (
	"time"

	"github.com/solovip/solovip/internal/core/readiness"
)

// SilentVIP is how long a VIP has to answer nobody before it moves. Many servers need seconds to notice a new address.
const SilentVIP = 10 * time.Second

// WatchVIPs notes how the VIPs answer on this holder.
func (r *Record) WatchVIPs(results readiness.Results) { r.trial.VIPs = results }

// FailVIP notes that this node lets go of a claim whose VIP is silent. That is a failed trial.
func (r *Record) FailVIP(now time.Time, why string) {
	r.trial.fail(now, why)
	r.failures.delayRescue(now)
}
