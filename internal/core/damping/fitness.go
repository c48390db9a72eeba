package damping

import (
	"time"

	"github.com/solovip/solovip/internal/core/backoff"
	"github.com/solovip/solovip/internal/core/readiness"
)

// The limits of the time that is added to VRRP's wait, from the second failback on.
const (
	penaltyAtLeast = 30 * time.Second
	penaltyAtMost  = 10 * time.Minute
)

// fitness follows this node's own findings.
type fitness struct {
	healthFails bool      // a health check is down
	unfitSince  time.Time // since when it has another finding for which a holder hands over; zero: it has none
	ailing      bool      // it would not serve in full
	recovered   time.Time // when that last ended

	gaveWay bool          // it has given the claim away for its own trouble, and no calm has followed
	penalty time.Duration // for doing so again
}

// WatchSelf takes this node's findings. starting says that a service which runs on every node is not up here yet.
func (r *Record) WatchSelf(now time.Time, findings []readiness.Finding, starting bool) {
	f := &r.fitness
	ailing := starting
	unfit := false
	f.healthFails = false
	for _, found := range findings {
		row := readiness.Table[found.Code]
		ailing = ailing || row.Level <= readiness.Impaired
		switch {
		case found.Code == readiness.HealthFails:
			f.healthFails = true
		case row.OnHolder == readiness.HandsOver:
			unfit = true
		}
	}
	switch {
	case !unfit:
		f.unfitSince = time.Time{}
	case f.unfitSince.IsZero():
		f.unfitSince = now
	}
	f.setAiling(now, ailing)
}

func (f *fitness) setAiling(now time.Time, ailing bool) {
	switch {
	case f.ailing && !ailing:
		f.recovered = now
	case !f.ailing && now.After(f.provenAt(forgetAfter)):
		f.forget()
	}
	f.ailing = ailing
}

func (f *fitness) forget() {
	f.gaveWay = false
	f.penalty = 0
}

// provenAt returns when the node has been healthy for its penalty, and for a further time.
func (f *fitness) provenAt(further time.Duration) time.Time {
	return f.recovered.Add(f.penalty + further)
}

// Unfit reports whether this node has a finding for which a holder hands over.
func (r *Record) Unfit() bool { return r.fitness.healthFails || !r.fitness.unfitSince.IsZero() }

// GaveWay notes that this node gives the claim away for its own trouble. Each time after the first, its failback waits longer.
func (r *Record) GaveWay() {
	f := &r.fitness
	if f.gaveWay {
		f.penalty = backoff.Double(f.penalty, penaltyAtLeast, penaltyAtMost)
	}
	f.gaveWay = true
}
