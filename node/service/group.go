package service

import "time"

// Group holds the state of all guarded services of one claim, in two state machines. A guarded service is one that solovip starts and
// stops. A machine orders a start or a stop (a Step), and a driver carries it out. The driver reports the result, and any later failure, as
// an Observation.
//
// A node is "fenced" when it has been forced to give the claim up, and must then run none of the services.
//
// For a service with roles, such as a database, both machines act on the same server: Always runs it, and Held promotes it to primary.
// They then have to take turns. The server must be up before it is promoted, and is restarted only after it has been demoted.
type Group struct {
	Held   Machine // run only where the claim is held
	Always Machine // run on every node, unless it is fenced
	Rejoin Rejoin  // the command that turns a former primary into a replica

	PausedUntil time.Time // an operator's pause; zero if there is none
}

// Of returns the machine Always if always is true, and otherwise Held.
func (g *Group) Of(always bool) *Machine {
	if always {
		return &g.Always
	}
	return &g.Held
}

// Paused reports whether an operator has paused supervision. During a pause nothing is started or restarted, and failures do not count.
func (g *Group) Paused(now time.Time) bool { return now.Before(g.PausedUntil) }

// Missed reports whether services have failed during an operator's pause, and have not been started again.
func (g *Group) Missed() bool { return g.Held.failedInPause || g.Always.failedInPause }

// EndPause ends an operator's pause. If restart is true, services that have ended during the pause will be started again. Services that are
// running are not touched.
func (g *Group) EndPause(restart bool) {
	for _, m := range []*Machine{&g.Held, &g.Always} {
		// A failure during a pause does not change the state, so the machine still takes such services to be up.
		endedInPause := m.failedInPause && m.Up()
		if endedInPause && restart {
			m.state = Stopped
			m.retryAt = time.Time{}
		}
		m.failedInPause = false
	}
	g.PausedUntil = time.Time{}
	g.Rejoin.Forget() // the operator may have removed the cause
}

// Excuses reports whether an observation should not count because an operator has paused supervision. If so, pass it to
// [Machine.ObserveInPause] instead of Observe.
func (g *Group) Excuses(now time.Time, m *Machine, o Observation) bool {
	// Only news about the services' health is excused. The result of a start or stop always counts, or the machine would wait for it for
	// ever.
	aboutHealth := o.Sign == Up || o.Sign == Broken
	betweenSteps := m.Up() || m.state == Failed
	return g.Paused(now) && aboutHealth && betweenSteps
}

// ObserveInPause remembers a failure during a pause until the services run again.
func (m *Machine) ObserveInPause(now time.Time, o Observation) {
	m.failedInPause = o.Sign == Broken
	if m.failedInPause {
		return
	}
	if m.state == Failed { // the operator has started them
		m.state = Running
		m.startedAt = now
	}
	m.observeSymptom(now, Observation{Sign: Clear}) // the driver monitors them afresh, so an earlier sign of trouble no longer applies
}

// Observe passes an observation to one of the machines.
func (g *Group) Observe(now time.Time, rules Rules, m *Machine, o Observation) Outcome {
	outcome := m.Observe(now, o)
	// Without a service that has roles, the two machines are independent of each other.
	if !rules.Roles {
		return outcome
	}
	role := &g.Held
	// The sign Down reports a verified stop. For the role, a stop is a demotion, and MayRun is false once the demotion is complete.
	demoted := m == role && o.Sign == Down && !role.MayRun()
	if demoted {
		g.Always.recheck = true // the demotion may have stopped the server
	}
	// A server that has failed comes back as a replica. If Held still took it for the primary, nothing would promote it again. So Held is
	// marked as failed too, and no longer counts as serving (keepsRunning).
	serverFailed := m != role && (outcome == Ended || outcome == NotStarted)
	mayBePrimary := role.Up() || role.state == Starting || role.state == Prepared
	if serverFailed && mayBePrimary {
		role.state = Failed
		role.why = o.Why
		role.retryAt = now
		role.lastStep.keepsRunning = false
	}
	return outcome
}

// StepHeld returns the next step for the services that run only where the claim is held, or when to ask again.
func (g *Group) StepHeld(now time.Time, rules Rules, to Goal) (step Step, again time.Time) {
	m := &g.Held
	if !to.Run { // nothing below may delay this stop, or the services could outlast the permission
		m.endHolding()
		return m.reconcile(now, to)
	}
	// rules.Roles marks a service with roles. Its server must not be promoted while it is being started or stopped.
	serverBusy := rules.Roles && g.Always.busy()
	if g.Paused(now) || serverBusy {
		return Step{}, time.Time{}
	}
	// Services whose status command has hung for too long are stopped, so that another node can take over.
	step, again = m.abandon(now, rules, to)
	abandoning := step.Do != Nothing || !again.IsZero()
	if abandoning {
		return step, again
	}
	// recheck means that the server may have stopped, and that a start is due to make sure that it runs.
	serverUp := g.Always.Up() && !g.Always.recheck
	if rules.Roles && !serverUp { // the promotion would fail, and use up a try
		to.Wait = true
	}
	return m.reconcile(now, to)
}

// endHolding forgets the failures of a holding that has ended, so that they do not count against the next one.
func (m *Machine) endHolding() {
	m.why = ""
	m.recovering = false
	if !m.MayRun() { // until then, stops that fail need their growing pause
		m.failedSteps = 0
	}
}

// StepAlways returns the next step for the services that run on every node, or when to ask again.
func (g *Group) StepAlways(now time.Time, rules Rules, to Goal) (step Step, again time.Time) {
	// The role, the rejoin command and this machine act on one server, and would undo each other's work.
	demotionDue := g.Always.state == Failed && g.Held.MayRun()
	roleGoesFirst := rules.Roles && (g.Held.busy() || demotionDue)
	postponed := g.Paused(now) || g.Rejoin.runs || roleGoesFirst
	if to.Run && postponed { // a stop is never postponed, or a fenced node would keep its services
		return Step{}, time.Time{}
	}
	return g.Always.reconcile(now, to)
}

// GiveUp resets the count of failures when this node leaves the claim to others, so that its next holding gets all restarts again.
func (g *Group) GiveUp() { g.Held.failures = 0 }
