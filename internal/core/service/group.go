package service

import "time"

// Group is the guarded services of one claim.
//
// With roles its two machines are one service: Always is the server, and Held its role as the primary. They then take turns. The server
// is up before it is promoted, and is restarted only after the role is off.
type Group struct {
	Held   Machine // run only where the claim is held
	Always Machine // run on every node, unless it is fenced
	Rejoin Rejoin

	PausedUntil time.Time // an operator's pause; zero: there is none
}

// Of returns one of the two machines.
func (g *Group) Of(always bool) *Machine {
	if always {
		return &g.Always
	}
	return &g.Held
}

// Paused reports whether an operator's pause lasts. Then nothing is started or restarted, and failures do not count.
func (g *Group) Paused(now time.Time) bool { return now.Before(g.PausedUntil) }

// Missed reports whether services have failed during the pause, and do not run again.
func (g *Group) Missed() bool { return g.Held.missed || g.Always.missed }

// EndPause ends the pause. With restart, services that have ended meanwhile are started again. That does not touch those that run.
func (g *Group) EndPause(restart bool) {
	for _, m := range []*Machine{&g.Held, &g.Always} {
		if m.missed && m.Up() && restart {
			m.state, m.retry = Stopped, time.Time{}
		}
		m.missed = false
	}
	g.PausedUntil = time.Time{}
	g.Rejoin.Forget() // the operator may have removed the cause
}

// Excuses reports whether the observation does not matter because of the pause. It remembers a failure until the services run again.
func (g *Group) Excuses(now time.Time, m *Machine, o Observation) bool {
	if !g.Paused(now) || o.Sign != Up && o.Sign != Broken || !m.Up() && m.state != Failed {
		return false
	}
	if m.missed = o.Sign == Broken; m.missed {
		return true
	}
	if m.state == Failed { // the operator has started them
		m.state, m.since = Running, now
	}
	m.doubted(now, Observation{Sign: Clear}) // a new watch begins, which knows of no doubt
	return true
}

// Observe passes an observation to one of the machines.
func (g *Group) Observe(now time.Time, rules Rules, m *Machine, o Observation) Outcome {
	outcome := m.Observe(now, o)
	switch role := &g.Held; {
	case !rules.Roles:
	case m == role && o.Sign == Down && !role.MayRun():
		g.Always.recheck = true // the demotion may have stopped the server
	case m != role && (outcome == Ended || outcome == NotStarted) && (role.Up() || role.state == Starting || role.state == Prepared):
		role.state, role.why, role.retry, role.begun.goesOn = Failed, o.Why, now, false
	}
	return outcome
}

// StepHeld returns the next step for the services that run only where the claim is held, or when to ask again.
func (g *Group) StepHeld(now time.Time, rules Rules, to Goal) (step Step, again time.Time) {
	m := &g.Held
	switch {
	case !to.Run:
		if m.why, m.repairs = "", false; !m.MayRun() { // these say nothing about the next holding
			m.series = 0
		}
	case g.Paused(now), rules.Roles && g.Always.busy():
		return step, again
	}
	if step, again = m.abandon(now, rules, to); step.Do != Nothing || !again.IsZero() {
		return step, again
	}
	to.Wait = to.Wait || rules.Roles && (!g.Always.Up() || g.Always.recheck)
	return m.step(now, to)
}

// StepAlways does the same for those that run on every node.
func (g *Group) StepAlways(now time.Time, rules Rules, to Goal) (step Step, again time.Time) {
	if to.Run && (g.Paused(now) || g.Rejoin.runs || rules.Roles && (g.Held.busy() || g.Always.state == Failed && g.Held.MayRun())) {
		return step, again
	}
	return g.Always.step(now, to)
}

// busy reports whether a step is under way that starts or stops something.
func (m *Machine) busy() bool { return m.state == Stopping || m.state == Starting && !m.begun.goesOn }

// GiveUp notes that this node leaves the claim to others. Its next holding has all restarts again.
func (g *Group) GiveUp() { g.Held.failures = 0 }
