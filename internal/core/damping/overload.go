package damping

import (
	"time"

	"github.com/solovip/solovip/internal/core/backoff"
	"github.com/solovip/solovip/internal/core/readiness"
)

const (
	// futileMoves is after how many moves in a row that have not helped the claim stays.
	futileMoves = 2
	// The limits of the time for which it stays.
	stayAtLeast = 30 * time.Second
	stayAtMost  = 5 * time.Minute
	// loadFollows is how soon the clients' load has left a former holder, and has reached the next one.
	loadFollows = 8 * time.Second
)

// overload follows the health checks of one holder after the other. Every node sees the same reports, and so counts the same moves.
type overload struct {
	holder  string    // the last one that was known
	arrived time.Time // when it got the claim
	fled    string    // the node that the claim left for its failed check; empty: the move had another reason, or is judged
	failed  bool      // the holder's check has failed since it arrived, or since the last calm
	calmAt  time.Time // when the holder will have passed for long enough; zero: it does not pass

	futile int // moves in a row that the failure has followed
	stay   time.Duration
	until  time.Time
}

// WatchLoad takes the ranking of a claim that has health checks, whenever it changes. A change of the load shows in those checks
// within checkTime. refuses says that this node's service refuses connections.
func (r *Record) WatchLoad(now time.Time, ranking readiness.Ranking, checkTime time.Duration, refuses bool) {
	o := &r.overload
	if refuses { // it is dead, and not busy
		*o = overload{holder: ranking.Holder().Name}
		return
	}
	settled := loadFollows + checkTime
	// The former holder has had no clients for a while, so they were not the cause.
	failsWhenIdle := ranking.Of(o.fled).Has(readiness.HealthFails) && now.Sub(o.arrived) > settled
	if o.isCalm(now) || failsWhenIdle {
		*o = overload{holder: o.holder}
	}
	// The former holder comes first: its failure and the move may be news at the same time.
	o.judge(now, ranking, settled)
	next := ranking.Holder()
	if next.Name != "" && !ranking.Of(o.holder).Holds {
		o.moveTo(now, next.Name)
		o.judge(now, ranking, settled)
	}
}

func (o *overload) isCalm(now time.Time) bool { return !o.calmAt.IsZero() && !now.Before(o.calmAt) }

func (o *overload) judge(now time.Time, ranking readiness.Ranking, settled time.Duration) {
	holder := ranking.Of(o.holder)
	down := holder.Has(readiness.HealthFails) || holder.Has(readiness.HealthRecovers)
	switch {
	case down, holder.Has(readiness.HealthDoubted):
		o.calmAt = time.Time{}
	case o.calmAt.IsZero():
		o.calmAt = now.Add(settled)
	}
	o.failed = o.failed || down
	formerRecovered := o.fled != "" && !ranking.Of(o.fled).Has(readiness.HealthFails)
	if !o.failed || !formerRecovered {
		return
	}
	o.fled = ""
	o.futile++
	if o.futile >= futileMoves {
		o.stay = backoff.Double(o.stay, stayAtLeast, stayAtMost)
		o.until = now.Add(o.stay)
	}
}

func (o *overload) moveTo(now time.Time, holder string) {
	next := overload{holder: holder, arrived: now}
	if o.failed {
		next.fled = o.holder
		next.futile = o.futile
		next.stay = o.stay
	}
	*o = next
}

// Overload says until when the claim stays because the failure of its health check has followed it.
func (r *Record) Overload(now time.Time) Wait {
	o := &r.overload
	until := o.until
	if o.isCalm(until) {
		until = o.calmAt
	}
	return waitUntil(now, until, Overloaded)
}
