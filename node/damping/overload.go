package damping

import (
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter/readiness"
	"github.com/solovip/solovip/node/backoff"
)

// This file recognises a health check that fails because of the clients' load, which a move cannot cure.
//
// For example, a traffic peak makes the check time out on n1, and the claim moves to n2. Without clients n1 recovers, while n2 now fails
// under the same load. That move was futile: the failure followed the claim. After two futile moves, and once no untried node is left,
// the claim stays where it is for 30 s, doubling up to 5 minutes. A slow service is better than one whose connections are cut every few
// seconds.
//
// The stay protects clients, so it ends early if the holder shows no sign of serving any. Because decisions are kept apart from effects,
// the handling of an overload is spread over six packages. These are its steps:
//
//  1. Suspect. This file notices that a failure has followed the claim: see [Record.SuspectsOverload].
//  2. Ask. On the holder, package node then adds the held VIPs to each run of the check, which asks for evidence of service.
//  3. Probe. daemon/track has checks/probe send the check's request, and the extra requests that may follow a failure.
//  4. Measure. daemon/track also has host/traffic read the clients' connections at those VIPs.
//  5. Judge. Package healthcheck decides whether the answers or the traffic show that clients are still served.
//  6. Stay or move. Package node passes on when clients were last served, and protectClients in this file keeps or ends the stay.

const (
	// futileMoves is the number of futile moves in a row after which the claim stays.
	futileMoves = 2
	// The limits of the time for which it stays.
	stayAtLeast = 30 * time.Second
	stayAtMost  = 5 * time.Minute
	// loadFollows is how long the clients' load may take to leave the previous holder and reach the new one.
	loadFollows = 8 * time.Second
	// The limits of the time for which the holder may show no sign of serving clients during a stay.
	patienceAtLeast = 5 * time.Second
	patienceAtMost  = 50 * time.Second
)

// overload tracks the health checks of successive holders. Every node sees the same reports, and so counts the same futile moves.
type overload struct {
	holder        string    // the last known holder
	former        string    // the previous holder
	arrived       time.Time // when holder got the claim
	leftOnFailure bool      // the claim left former because its check failed, and that move has not been counted yet
	failed        bool      // the holder's check has failed since it got the claim, or since it was last stable
	stableAt      time.Time // when the holder's checks will have passed for long enough; zero if they are not passing

	futile int           // moves in a row that the failure has followed
	tried  []string      // the nodes on which the check has failed during those moves
	stay   time.Duration // the length of the latest stay
	until  time.Time     // when that stay ends

	patience  time.Duration // how long a stay goes on without a sign that the holder serves clients
	leftEarly bool          // the claim has moved before the end of the latest stay

	checks        Checks // how this node's own checks are doing now
	knownStatuses []int  // the error statuses that the check has got in this overload, before the current stay began
}

// Checks is what [Record.WatchLoad] has to know about this node's own health checks.
type Checks struct {
	Time   time.Duration // how long they take to notice a change of the load
	Dead   bool          // the service fails in a way that load cannot explain, such as a refused connection
	Status int           // the error status of a check that is down, or 0 if there is none
	// MayHaveCrashed says that a proxy gives this status also when its application is dead.
	MayHaveCrashed bool
}

// leastPatience returns how long a first stay goes on without evidence. That evidence comes with the runs of the checks, so slow checks
// need more patience.
func (c Checks) leastPatience() time.Duration { return max(patienceAtLeast, 2*c.Time) }

// WatchLoad updates the overload detection. For a claim with health checks, call it whenever the ranking changes.
func (r *Record) WatchLoad(now time.Time, ranking readiness.Ranking, checks Checks) {
	o := &r.overload
	if checks.Dead {
		*o = overload{holder: ranking.Holder().Name}
		return
	}
	settled := loadFollows + checks.Time
	// If the previous holder's check still fails when its clients have had time to leave (settled), then their load was not the cause. The
	// count of futile moves starts again in that case, and also once the current holder is stable.
	_, former := o.pair(ranking)
	failsWhenIdle := o.leftOnFailure && former.Has(readiness.HealthFails) && now.Sub(o.arrived) > settled
	if o.isStable(now) || failsWhenIdle {
		*o = overload{holder: o.holder, former: o.former}
	}
	o.noteChecks(now, checks)
	// Look at the old holder first, because one report may bring both its failure and the move.
	o.countFutileMove(now, ranking)
	next := ranking.Holder()
	// During a move both nodes may report for a moment that they hold. The move counts once the old holder no longer says so.
	if next.Name != "" && !ranking.Of(o.holder).Holds {
		o.moveTo(now, next.Name)
		o.countFutileMove(now, ranking)
	}
}

func (o *overload) noteChecks(now time.Time, checks Checks) {
	o.checks = checks
	if o.hasNewError() && !now.Before(o.until) {
		o.knownStatuses = append(slices.Clip(o.knownStatuses), checks.Status)
	}
}

// hasNewError reports whether this node's check gets an error status that has appeared only during the stay. That is not the failure which
// has followed the claim. For example, the check timed out for ten minutes, and now gets 502 because the application has died.
func (o *overload) hasNewError() bool {
	return o.checks.Status != 0 && !slices.Contains(o.knownStatuses, o.checks.Status)
}

// pair returns the holder and the previous holder, ignoring checks that are down on both. Such a failure has not followed the claim.
func (o *overload) pair(ranking readiness.Ranking) (holder, former readiness.Node) {
	holder = ranking.Of(o.holder)
	former = ranking.Of(o.former)
	return holder.Beside(former.Checks), former.Beside(holder.Checks)
}

func (o *overload) isStable(now time.Time) bool {
	return !o.stableAt.IsZero() && !now.Before(o.stableAt)
}

// countFutileMove counts the last move as futile if the new holder's check has failed and the previous holder's has recovered. It starts
// a stay once enough moves were futile.
func (o *overload) countFutileMove(now time.Time, ranking readiness.Ranking) {
	holder, former := o.pair(ranking)
	// A check that has only just begun to pass again (HealthRecovers) still counts as down. One that has only just begun to fail
	// (HealthDoubted) does not yet, but it keeps the holder from counting as stable.
	down := holder.Has(readiness.HealthFails) || holder.Has(readiness.HealthRecovers)
	switch {
	case down, holder.Has(readiness.HealthDoubted):
		o.stableAt = time.Time{}
	case o.stableAt.IsZero():
		o.stableAt = now.Add(loadFollows + o.checks.Time)
	}
	o.failed = o.failed || down
	if down && !slices.Contains(o.tried, o.holder) {
		o.tried = append(slices.Clip(o.tried), o.holder)
	}
	formerRecovered := o.leftOnFailure && !former.Has(readiness.HealthFails)
	if !o.failed || !formerRecovered {
		return
	}
	o.leftOnFailure = false
	o.futile++
	// Relief returns a healthier node that is not in o.tried. While there is one, a move may still help, so no stay begins.
	untried := ranking.Relief(ranking.Of(o.holder), o.tried...)
	if o.futile >= futileMoves && untried.Name == "" {
		o.beginStay(now)
	}
}

func (o *overload) beginStay(now time.Time) {
	o.stay = backoff.Double(o.stay, stayAtLeast, stayAtMost)
	o.until = now.Add(o.stay)
	// If the previous stay ended for lack of evidence and the move was futile after all, then this service shows little evidence even when
	// it is only overloaded. Without more patience, its VIP would move every few seconds for as long as the peak lasts.
	if o.leftEarly {
		o.patience = backoff.Double(o.patience, patienceAtLeast, patienceAtMost)
	}
	o.leftEarly = false
	o.patience = max(o.patience, o.checks.leastPatience())
}

// moveTo starts tracking a new holder, and keeps the count of futile moves.
//
// Suppose that the claim leaves n1 because the check fails there, and that n3, which has a higher priority, takes it from n2 before the
// load has reached n2. That short holding proves nothing, so n3 is compared with n1 instead of n2.
func (o *overload) moveTo(now time.Time, holder string) {
	next := overload{
		holder: holder, former: o.holder, arrived: now, leftOnFailure: o.failed, futile: o.futile, tried: o.tried,
		stay: o.stay, patience: o.patience, leftEarly: o.leftEarly || now.Before(o.until),
		checks: o.checks, knownStatuses: o.knownStatuses,
	}
	if !o.failed && o.leftOnFailure && o.former != holder {
		next.former = o.former
		next.leftOnFailure = true
	}
	*o = next
}

// SuspectsOverload reports whether a failure has followed the claim to a new holder since the claim was last stable on one node.
func (r *Record) SuspectsOverload() bool { return r.overload.futile > 0 }

// TriedUnderLoad returns the nodes on which the health check has failed since the claim was last stable on one node.
func (r *Record) TriedUnderLoad() []string { return r.overload.tried }

// protectClients returns the holder's own wait during an overload. served is when the holder last saw a sign that it serves clients. The
// purpose of the wait is to spare those clients a move, so it ends early if there seem to be none.
func (r *Record) protectClients(now, served time.Time) Wait {
	o := &r.overload
	if o.hasNewError() {
		return Wait{}
	}
	began := o.until.Add(-o.stay)
	patience := o.patience
	// An application that crashes under traffic also fails wherever the VIP goes, but each move does help its clients.
	if o.checks.MayHaveCrashed {
		patience = o.checks.leastPatience()
	}
	end := earliest(r.Overload(now).Until, latest(began, served).Add(patience))
	return waitUntil(now, end, Overloaded)
}

// Overload returns a Wait while the claim should stay on its holder because moves have not helped, and otherwise the zero Wait.
func (r *Record) Overload(now time.Time) Wait {
	o := &r.overload
	until := o.until
	// The stay ends early if the holder's checks will have passed for long enough before then.
	if o.isStable(until) {
		until = o.stableAt
	}
	return waitUntil(now, until, Overloaded)
}
