package damping

import (
	"time"

	"github.com/solovip/solovip/arbiter/readiness"
	"github.com/solovip/solovip/node/backoff"
)

// This file tracks this node's own health. A node that keeps falling ill and recovering gets a growing penalty: it has to stay healthy
// for longer each time before it may take the claim back. Taking it back is called a failback. A finding is one problem of a node. Its row
// in readiness.Table says how severe it is, and whether a holder hands the claim over for it.

// The limits of the time that is added to VRRP's wait, from the second failback on.
const (
	penaltyAtLeast = 30 * time.Second
	penaltyAtMost  = 10 * time.Minute
)

// fitness is the recent history of this node's own health. A failed health check is kept apart from other problems, because it has already
// failed several times in a row. The other problems get a grace period before the holder hands over (see [Record.Relieve]).
type fitness struct {
	healthFails bool      // a health check is down
	unfitSince  time.Time // since when the node has had another problem that makes a holder hand over; zero if it has none
	unhealthy   bool      // the node would not serve properly now
	recovered   time.Time // when the node last became healthy

	gaveWay bool          // the node has handed the claim over because of its own problem, and has not been stable since
	penalty time.Duration // extra time that the node has to stay healthy before a failback
}

// WatchSelf records this node's current findings. Call it whenever they may have changed. starting says that a `run_on always` service
// is not up here yet, which also counts as unhealthy.
func (r *Record) WatchSelf(now time.Time, findings []readiness.Finding, starting bool) {
	f := &r.fitness
	unhealthy := starting
	unfit := false
	f.healthFails = false
	for _, found := range findings {
		row := readiness.Table[found.Code]
		unhealthy = unhealthy || row.Level <= readiness.Impaired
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
	f.setUnhealthy(now, unhealthy)
}

func (f *fitness) setUnhealthy(now time.Time, unhealthy bool) {
	switch {
	case f.unhealthy && !unhealthy:
		f.recovered = now
	// A node that has stayed healthy for its penalty plus forgetAfter is stable, so its next problem counts as a first one again.
	case !f.unhealthy && now.After(f.provenAt(forgetAfter)):
		f.forget()
	}
	f.unhealthy = unhealthy
}

func (f *fitness) forget() {
	f.gaveWay = false
	f.penalty = 0
}

// provenAt returns when the node will have been healthy for the length of its penalty plus the duration further, counted from its recovery.
func (f *fitness) provenAt(further time.Duration) time.Time {
	return f.recovered.Add(f.penalty + further)
}

// Unfit reports whether this node has a finding for which a holder hands over.
func (r *Record) Unfit() bool { return r.fitness.healthFails || !r.fitness.unfitSince.IsZero() }

// GaveWay records that this node is handing the claim over because of its own problem. The first time costs no penalty. From the second
// time on, the wait before a failback doubles.
func (r *Record) GaveWay() {
	f := &r.fitness
	if f.gaveWay {
		f.penalty = backoff.Double(f.penalty, penaltyAtLeast, penaltyAtMost)
	}
	f.gaveWay = true
}
