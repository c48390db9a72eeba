package service

import "time"

// This file chooses a Machine's next step by comparing its state with the goal. Stops take precedence, and a stop that the goal demands
// never waits for a retry pause, because the services must be off before another node starts them. Starts and restarts do wait, with a
// pause that grows after each failure.
//
// The services belong to a claim, which a node may hold only while it has permission. A guard is the configuration block of one service.
// Some guards come "before the address" (Goal.Before, Goal.KeepEarly): they start before the VIP is added, and the state is Prepared while
// only they run.

// reconcile compares the state with the goal, and returns the next step. If it is too early for that, it returns when to ask again.
func (m *Machine) reconcile(now time.Time, to Goal) (step Step, again time.Time) {
	if m.Steady(now) {
		m.failedSteps = 0
	}
	// MayRun is true until a stop has been verified, and to.Run says whether the services are allowed to run on this node.
	unwanted := m.MayRun() && !to.Run
	switch {
	case m.state == Stopping:
		// Wait for the result. If a second step were ordered now, its result could be mistaken for that of the stop.
		return Step{}, time.Time{}
	case m.state == Unstopped:
		// The claim cannot be released until a stop is verified, so the services are killed again and again, whatever the goal is.
		return m.stopWhenDue(now, to, forcibly)
	case unwanted:
		// This stop is ordered at once, and the driver aborts any start that is under way. Otherwise the services could outlast the
		// permission.
		m.resetBackOff(now)
		return m.stop(to, stopMode(to.Kill)), time.Time{}
	case m.state == Failed:
		// Some of them may still run, so a restart begins with a stop.
		return m.stopWhenDue(now, to, gracefully)
	}
	return m.startWhenDue(now, to)
}

// resetBackOff cuts the retry pause down to the shortest one (promptRetry). Otherwise a node that gives the claim up and soon gets it back
// would delay its start because of the earlier failures.
func (m *Machine) resetBackOff(now time.Time) {
	m.recovering = false
	m.failedSteps = 0
	if m.inLongBackOff(now) {
		m.retryAt = now.Add(promptRetry)
	}
}

func (m *Machine) inLongBackOff(now time.Time) bool { return m.retryAt.After(now.Add(promptRetry)) }

func (m *Machine) startWhenDue(now time.Time, to Goal) (step Step, again time.Time) {
	// Without permission, or during the wait for the former holder's services, a start could run them on two nodes.
	mayStart := to.Run && !to.Wait
	recheckDue := m.state == Running && m.recheck // a start is wanted for services that may be missing, as after a reload
	laterGuardsDue := m.state == Prepared && !to.Before
	needsStart := m.state == Stopped || laterGuardsDue
	switch {
	case !mayStart:
		return Step{}, time.Time{}
	case recheckDue:
		return m.start(to), time.Time{}
	case !needsStart:
		return Step{}, time.Time{}
	case now.Before(m.retryAt):
		return Step{}, m.retryAt
	}
	step = m.start(to)
	if !m.recovering { // coldSince measures the normal start time, which a restart after a failure would distort
		m.lastStep.coldSince = now
	}
	return step, time.Time{}
}

func (m *Machine) start(to Goal) Step {
	// If the services are up already, this start only adds the missing ones, and the others go on serving (keepsRunning).
	m.lastStep = stepEffect{partial: to.Before, keepsRunning: m.Up()}
	m.state = Starting
	m.recheck = false
	m.symptom = symptom{}
	return Step{Do: Start, Before: to.Before}
}

// stopMode says whether services are killed, or get time to stop.
type stopMode bool

const (
	gracefully stopMode = false
	forcibly   stopMode = true
)

func (m *Machine) stopWhenDue(now time.Time, to Goal, mode stopMode) (step Step, again time.Time) {
	if now.Before(m.retryAt) {
		return Step{}, m.retryAt
	}
	return m.stop(to, mode), time.Time{}
}

func (m *Machine) stop(to Goal, mode stopMode) Step {
	// Only a restart spares the guards that come before the address. After a release they would run beside the next holder's.
	sparesEarly := to.Run && to.KeepEarly
	// abandons marks a stop that was ordered because the status command hangs, so that another node takes over afterwards. If that stop
	// could not be verified (Unstopped), the kills that follow keep the mark.
	stillAbandons := m.lastStep.abandons && m.state == Unstopped
	// A slow, orderly stop is safe only while this node still has permission to hold the claim (to.Permitted), because no other node can
	// start the services during that time.
	mayTakeItsTime := mode == gracefully && to.Permitted
	m.lastStep = stepEffect{partial: sparesEarly, abandons: stillAbandons}
	m.state = Stopping
	m.symptom = symptom{}
	return Step{Do: Stop, Kill: mode == forcibly, Permitted: mayTakeItsTime, After: sparesEarly}
}
