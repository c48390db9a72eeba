package damping

import (
	"slices"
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
	// patienceDivisor gives the part of a stay for which the holder may show no sign of serving clients: 5 s of the first stay, and 50 s
	// of the longest. Failures in turn can be a coincidence, as during a deploy, but that gets less likely with each repetition.
	patienceDivisor = 6
)

// overload follows the health checks of one holder after the other. Every node sees the same reports, and so counts the same moves.
type overload struct {
	holder  string    // the last one that was known
	former  string    // the one before it
	arrived time.Time // when it got the claim
	fled    bool      // the claim left that node for its failed check, and the move is not judged yet
	failed  bool      // the holder's check has failed since it arrived, or since the last calm
	calmAt  time.Time // when the holder will have passed for long enough; zero: it does not pass

	futile int      // moves in a row that the failure has followed
	tried  []string // the nodes on which the check has failed during those moves
	stay   time.Duration
	until  time.Time

	patience time.Duration // how long a stay goes on without a sign that the holder serves clients
}

// WatchLoad takes the ranking of a claim that has health checks, whenever it changes. A change of the load shows in those checks
// within checkTime. dead says that this node's service fails in a way that no load explains.
func (r *Record) WatchLoad(now time.Time, ranking readiness.Ranking, checkTime time.Duration, dead bool) {
	o := &r.overload
	if dead {
		*o = overload{holder: ranking.Holder().Name}
		return
	}
	settled := loadFollows + checkTime
	// The former holder has had no clients for a while, so they were not the cause.
	_, former := o.pair(ranking)
	failsWhenIdle := o.fled && former.Has(readiness.HealthFails) && now.Sub(o.arrived) > settled
	if o.isCalm(now) || failsWhenIdle {
		*o = overload{holder: o.holder, former: o.former}
	}
	// The former holder comes first: its failure and the move may be news at the same time.
	o.judge(now, ranking, checkTime)
	next := ranking.Holder()
	if next.Name != "" && !ranking.Of(o.holder).Holds {
		o.moveTo(now, next.Name)
		o.judge(now, ranking, checkTime)
	}
}

// pair returns the two nodes without the checks that are down on both. Those have not followed the claim.
func (o *overload) pair(ranking readiness.Ranking) (holder, former readiness.Node) {
	holder = ranking.Of(o.holder)
	former = ranking.Of(o.former)
	return holder.Beside(former.Checks), former.Beside(holder.Checks)
}

func (o *overload) isCalm(now time.Time) bool { return !o.calmAt.IsZero() && !now.Before(o.calmAt) }

func (o *overload) judge(now time.Time, ranking readiness.Ranking, checkTime time.Duration) {
	holder, former := o.pair(ranking)
	down := holder.Has(readiness.HealthFails) || holder.Has(readiness.HealthRecovers)
	switch {
	case down, holder.Has(readiness.HealthDoubted):
		o.calmAt = time.Time{}
	case o.calmAt.IsZero():
		o.calmAt = now.Add(loadFollows + checkTime)
	}
	o.failed = o.failed || down
	if down && !slices.Contains(o.tried, o.holder) {
		o.tried = append(slices.Clip(o.tried), o.holder)
	}
	formerRecovered := o.fled && !former.Has(readiness.HealthFails)
	if !o.failed || !formerRecovered {
		return
	}
	o.fled = false
	o.futile++
	untried := ranking.Relief(ranking.Of(o.holder), o.tried...)
	if o.futile >= futileMoves && untried.Name == "" {
		o.stay = backoff.Double(o.stay, stayAtLeast, stayAtMost)
		o.until = now.Add(o.stay)
		o.patience = max(o.stay/patienceDivisor, 2*checkTime)
	}
}

// moveTo begins to follow the next holder. Only a calm forgets the count, because a failback can end a holding before the load has
// reached it. Such a holding is left out of the comparison.
func (o *overload) moveTo(now time.Time, holder string) {
	next := overload{holder: holder, former: o.holder, arrived: now, fled: o.failed, futile: o.futile, tried: o.tried, stay: o.stay}
	if !o.failed && o.fled && o.former != holder {
		next.former = o.former
		next.fled = true
	}
	*o = next
}

// TriedUnderLoad returns the nodes on which the health check has failed since the claim last came to rest.
func (r *Record) TriedUnderLoad() []string { return r.overload.tried }

// protectClients is Overload for the holder, which last saw a sign of serving clients at served. The stay spares those clients a move,
// so it ends early if there seem to be none.
func (r *Record) protectClients(now, served time.Time) Wait {
	o := &r.overload
	began := o.until.Add(-o.stay)
	end := earliest(r.Overload(now).Until, latest(began, served).Add(o.patience))
	return waitUntil(now, end, Overloaded)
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
