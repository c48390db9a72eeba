package service

import (
	"fmt"
	"time"
)

// A driver waits as long as a service may need. These deadlines end a wait earlier, but only while a healthy node would take over.
const (
	// repairBudget is how long a service that was healthy may be up but not healthy, in the two restarts that it gets by default. Each
	// further restart gets half of that. The time until the service is up does not count, as it may be a database's recovery.
	repairBudget = 5 * time.Second
	// roleBudget is how long a service may be up without saying which role it has.
	roleBudget = 90 * time.Second
	// promotionBudget is how long a promotion may take if its guard has no start_timeout.
	promotionBudget = 90 * time.Second
	// muteBudget is how long a status command may hang before its service is stopped.
	muteBudget = 10 * time.Second
)

// Overdue returns the failure of services that have been up but not ready for too long. Otherwise it returns when that will be so; zero:
// never. The caller passes the failure to Observe, like one that the driver has seen.
func (m *Machine) Overdue(now time.Time, rules Rules, backup bool) (failure *Observation, at time.Time) {
	if m.state == Starting && m.doubt.Sign == Promoting && backup {
		return m.endPromotion(now, rules)
	}
	if m.state != Starting || m.Doubt() == "" || !backup || rules.Tries == 0 || rules.Timed || !m.repairs && !rules.Roles {
		return nil, at
	}
	budget := repairBudget / time.Duration(min(max(rules.Tries-1, 1), 2))
	if rules.Roles {
		budget = roleBudget
	}
	if at = m.doubt.since.Add(budget); now.Before(at) {
		return nil, at
	}
	if rules.Roles {
		m.failures = max(m.failures, rules.Tries-1) // a restart would only begin its recovery anew
	}
	return &Observation{Sign: overdue, Why: fmt.Sprintf("%s, %v after its start", m.Doubt(), budget)}, time.Time{}
}

// endPromotion is Overdue for a promotion. A start_timeout of another guard does not limit it, so Rules.Timed does not count.
func (m *Machine) endPromotion(now time.Time, rules Rules) (failure *Observation, at time.Time) {
	if due := m.doubt.since.Add(promotionBudget); now.Before(due) {
		return nil, due
	}
	m.failures = max(m.failures, rules.Tries-1) // a restart would only begin it anew
	why := fmt.Sprintf("%s after %v; a start_timeout can give it longer", m.doubt.Why, promotionBudget)
	return &Observation{Sign: overdue, Why: why}, time.Time{}
}

// abandon returns the stop of services whose status command has hung for too long, or when that is due. The address stays until the stop
// is verified. Services that are unknown for another reason are left running: it is not their fault, and their stop could not be verified.
func (m *Machine) abandon(now time.Time, rules Rules, to Goal) (step Step, at time.Time) {
	if m.state != Unknown || m.doubt.Sign != Mute || !to.Run || !to.Backup || rules.Tries == 0 || rules.Early {
		return step, at
	}
	if at = m.doubt.since.Add(muteBudget); now.Before(at) {
		return step, at
	}
	m.why = m.Blind()
	step = m.stop(to, false)
	m.begun.abandons = true
	return step, time.Time{}
}
