package service

import (
	"fmt"
	"time"

	"github.com/solovip/solovip/internal/text/quote"
)

// The timeouts in a service's configuration block (its guard) are generous, because a slow start is better than none. This file has shorter
// deadlines, which apply only while a healthy backup could take over. For example, nginx crashes, is restarted, and then fails its health
// check. With a backup waiting, the holder gives up after about 5 s instead of keeping the clients waiting for the whole start timeout.
//
// Each deadline counts from when the driver first reported the current sign of trouble (m.symptom). There are three such signs: the
// services are up but fail their health check (Doubt), a database is still being promoted to primary (Promoting), or a status command hangs
// (Mute).

// The time limits.
const (
	// repairBudget is how long a service that was healthy before it failed may stay unhealthy after being restarted. If only one restart is
	// allowed, that restart gets the whole budget. Otherwise each restart gets half, so that the default of two restarts adds up to the
	// budget. The clock starts only once the service is up, because a database may need a long time to recover before that.
	repairBudget = 5 * time.Second
	// roleBudget is how long a database may be up without saying whether it is the primary or a replica.
	roleBudget = 90 * time.Second
	// promotionBudget is how long a promotion may take if its guard has no start_timeout.
	promotionBudget = 90 * time.Second
	// hangBudget is how long a status command may hang before its service is stopped.
	hangBudget = 10 * time.Second
)

// Overdue checks whether services have been running but not ready for too long. If so, it returns a failure, which the caller passes to
// Observe. Otherwise it returns when to ask again, or the zero time if no deadline applies. backup says that a healthy node could take
// over.
func (m *Machine) Overdue(now time.Time, rules Rules, backup bool) (failure *Observation, at time.Time) {
	// Without a backup a slow start is the best that clients can get.
	mayAbort := m.state == Starting && backup
	switch {
	case mayAbort && m.symptom.Sign == Promoting:
		return m.overduePromotion(now, rules)
	case mayAbort && m.symptom.Sign == Doubt:
		return m.overdueStart(now, rules)
	}
	return nil, time.Time{}
}

// overdueStart is Overdue for services that are up but fail their health check. rules.Tries is how many failures in a row make the node
// give up its VIPs, and rules.Roles marks a database that is promoted on the holder.
func (m *Machine) overdueStart(now time.Time, rules Rules) (failure *Observation, at time.Time) {
	configuredToWait := rules.Tries == 0 || rules.Timed // the operator has ruled out giving up, or has set a start_timeout
	// recovering says that the services were healthy before they failed, so that this start is a restart.
	coldStart := !m.recovering && !rules.Roles // the caller keeps the deadline of a first start, and enforces it with CutShort
	if configuredToWait || coldStart {
		return nil, time.Time{}
	}
	restarts := min(max(rules.Tries-1, 1), 2)
	budget := repairBudget / time.Duration(restarts)
	countsAs := 1
	if rules.Roles {
		budget = roleBudget
		countsAs = rules.Tries // use up all tries, because a restart would only begin the database's recovery again
	}
	deadline := m.symptom.since.Add(budget)
	if now.Before(deadline) {
		return nil, deadline
	}
	why := fmt.Sprintf("%s, even %v after the service was started", m.symptom.Why, quote.Duration(budget))
	return &Observation{Sign: overdue, Why: why, countsAs: countsAs}, time.Time{}
}

// ColdStart returns the duration of the start that has just succeeded. cold is false if that start was a restart after a failure, or only
// took over services that were already running. Its duration then says nothing about the normal start time.
func (m *Machine) ColdStart() (took time.Duration, cold bool) {
	return m.startedAt.Sub(m.lastStep.coldSince), !m.lastStep.coldSince.IsZero()
}

// UnhealthySince returns the time since which services that are being started or restarted have been up but unhealthy. It returns the zero
// time if they are not in that condition. A systemd unit that is still starting does not count as up.
func (m *Machine) UnhealthySince() time.Time {
	// coldSince is set for a first start, and recovering for a restart after a failure. With neither, the start has only adopted services
	// that were running, or has added a guard to them.
	startsAnew := !m.lastStep.coldSince.IsZero() || m.recovering
	if m.state != Starting || !startsAnew || m.symptom.Sign != Doubt {
		return time.Time{}
	}
	return m.symptom.since
}

// Final returns a copy of a failure that counts as using up all restarts.
func (o Observation) Final(rules Rules) Observation {
	o.countsAs = rules.Tries
	return o
}

// CutShort returns the failure to pass to Observe when a start is still unhealthy at its time limit. The failure uses up all restarts,
// because clients are waiting and another node can take over.
func (m *Machine) CutShort(rules Rules, limit time.Duration) Observation {
	why := fmt.Sprintf("%s, even %v after the service was started", m.symptom.Why, quote.Duration(limit))
	return Observation{Sign: overdue, Why: why, countsAs: rules.Tries}
}

// overduePromotion is Overdue for a promotion. Unlike overdueStart, it applies even if the operator has set a start_timeout (Rules.Timed).
// The driver reports Promoting only if the database's own guard has no such timeout, so the timeout must be that of another service.
func (m *Machine) overduePromotion(now time.Time, rules Rules) (failure *Observation, at time.Time) {
	deadline := m.symptom.since.Add(promotionBudget)
	if now.Before(deadline) {
		return nil, deadline
	}
	why := fmt.Sprintf("%s after %v; to allow more time, set start_timeout in the guard",
		m.symptom.Why, quote.Duration(promotionBudget))
	// The failure uses up all tries, because a restart would only begin the slow promotion again.
	return &Observation{Sign: overdue, Why: why, countsAs: rules.Tries}, time.Time{}
}

// abandon stops services whose status command has hung for too long, so that another node can take over. Before the deadline it returns
// when to ask again. The address stays until the stop has been verified. Services whose state is unknown for a different reason are left
// running, because they are probably fine, and their stop could not be verified.
func (m *Machine) abandon(now time.Time, rules Rules, to Goal) (step Step, at time.Time) {
	statusHangs := m.state == Unknown && m.symptom.Sign == Mute
	// The services may still be serving clients, so stopping them without a failover would only cause an outage. to.Run says that they
	// should run on this node, and to.Backup that a healthy node would take over. With Tries 0 the node never gives its VIPs up.
	couldFailOver := to.Run && to.Backup && rules.Tries != 0
	// Some services (rules.Early) have to run for as long as the VIP is there, so that no client reaches a host that is not ready. They
	// must not be stopped here, because the VIP stays during this stop. That is rule S24 in docs/internals/safety.md.
	mayAbandon := statusHangs && couldFailOver && !rules.Early
	if !mayAbandon {
		return Step{}, time.Time{}
	}
	deadline := m.symptom.since.Add(hangBudget)
	if now.Before(deadline) {
		return Step{}, deadline
	}
	m.why = m.symptom.Why
	step = m.stop(to, gracefully)
	m.lastStep.abandons = true
	return step, time.Time{}
}
