package service

import (
	"time"

	"github.com/solovip/solovip/internal/core/backoff"
)

const (
	// SteadyAfter is how long services have to run before earlier failures are forgotten.
	SteadyAfter = 30 * time.Second
	// retryAtLeast and retryAtMost limit the pause after a step that has failed.
	retryAtLeast, retryAtMost = time.Second, 30 * time.Second
)

// Machine is the state of services that start and stop together. The zero value is stopped.
type Machine struct {
	state    State
	since    time.Time // when they were last started
	retry    time.Time // no step is repeated before then
	series   int       // the steps that have failed in a row
	failures int       // how many times in a row they failed to start, or ended by themselves
	why      string    // the reason of the last failure
	strays   int       // how often they were found running although this node had not started them
	unseen   string    // the guards that were started, but cannot see their services
	doubt    doubt
	begun    begun
	recheck  bool // some may not run that should: a start is due, which leaves alone what runs
	repairs  bool // they have failed after they were healthy, and have not been healthy since
	missed   bool // they have failed during a pause
}

// doubt is a sign of trouble that is no failure yet.
type doubt struct {
	Observation
	since time.Time // zero: there is none
}

// begun describes the start or stop that is under way.
type begun struct {
	partial  bool // it ends in Prepared
	goesOn   bool // the start leaves them running: it only adds a guard, or adopts them
	abandons bool // the stop is for Abandoned
}

// State returns the state.
func (m *Machine) State() State { return m.state }

// MayRun reports whether the services are not verified to be stopped.
func (m *Machine) MayRun() bool { return m.state != Stopped }

// Up reports whether the services were started, and have not been seen to fail.
func (m *Machine) Up() bool { return m.state == Running || m.state == Unknown }

// Serves is Up, also while a start only adds a guard or adopts them.
func (m *Machine) Serves() bool { return m.Up() || m.begun.goesOn }

// Stoppable reports whether a stop could be verified, as far as that is known.
func (m *Machine) Stoppable() bool { return m.state != Unknown && m.state != Unstopped }

// Partial reports whether the last step leaves those running that come before the address.
func (m *Machine) Partial() bool { return m.begun.partial }

// Failures returns how many times in a row the services have failed, and the last reason.
func (m *Machine) Failures() (count int, why string) { return m.failures, m.why }

// Why returns the reason of the last failure; empty: there was none.
func (m *Machine) Why() string { return m.why }

// Strays returns how often somebody else has started the services.
func (m *Machine) Strays() int { return m.strays }

// Unseen returns the guards that were started, but cannot see their services.
func (m *Machine) Unseen() string { return m.unseen }

// Doubt returns why the last health check has failed, while that does not count yet.
func (m *Machine) Doubt() string {
	if m.doubt.Sign != Doubt {
		return ""
	}
	return m.doubt.Why
}

// Blind returns why the driver cannot tell whether the services run; empty: it can.
func (m *Machine) Blind() string {
	if m.doubt.Sign == Doubt || m.doubt.Sign == Promoting {
		return ""
	}
	return m.doubt.Why
}

// SteadyAt returns when the failures of services that keep running no longer count.
func (m *Machine) SteadyAt() time.Time { return m.since.Add(SteadyAfter) }

// Steady reports whether that time has come.
func (m *Machine) Steady(now time.Time) bool { return m.Up() && !now.Before(m.SteadyAt()) }

// Recheck makes a start due, because a reload has added a guard.
func (m *Machine) Recheck(due bool) { m.recheck = due }

// Rechecks reports whether such a start is due.
func (m *Machine) Rechecks() bool { return m.recheck }

// Adopt notes that an earlier run has left the services running.
func (m *Machine) Adopt() { m.state = Running }

// Resume returns the start that finds adopted services, and begins to watch them.
func (m *Machine) Resume() Step { return m.start(Goal{}) }

// step compares the state with the goal. If it is too early for a step, it returns when to ask again. A stop does not wait for a start
// that is under way: the driver aborts the start.
func (m *Machine) step(now time.Time, to Goal) (step Step, again time.Time) {
	if m.Steady(now) {
		m.series = 0
	}
	due := !now.Before(m.retry)
	switch {
	case m.state == Stopping:
	case m.state == Unstopped && due:
		return m.stop(to, true), again
	case m.state == Unstopped:
		again = m.retry
	case m.MayRun() && !to.Run:
		m.repairs, m.series = false, 0
		if soon := now.Add(retryAtLeast); m.retry.After(soon) {
			m.retry = soon // the next holding does not inherit a long pause
		}
		return m.stop(to, to.Kill), again
	case m.state == Failed && due:
		return m.stop(to, false), again // a restart may take its time
	case m.state == Failed:
		again = m.retry
	case !to.Run || to.Wait:
	case m.state == Running && m.recheck:
		return m.start(to), again
	case m.state != Stopped && (m.state != Prepared || to.Before):
	case due:
		return m.start(to), again
	default:
		again = m.retry
	}
	return Step{}, again
}

func (m *Machine) start(to Goal) Step {
	m.begun = begun{partial: to.Before, goesOn: m.Up()}
	m.state, m.recheck, m.doubt = Starting, false, doubt{}
	return Step{Do: Start, Before: to.Before}
}

func (m *Machine) stop(to Goal, kill bool) Step {
	m.begun = begun{partial: to.Run && to.KeepEarly, abandons: m.begun.abandons && m.state == Unstopped}
	m.state, m.doubt = Stopping, doubt{}
	return Step{Do: Stop, Kill: kill, Permitted: !kill && to.Permitted, After: m.begun.partial}
}

// Observe takes what the driver has seen.
func (m *Machine) Observe(now time.Time, o Observation) Outcome {
	switch o.Sign {
	case Up:
		return m.cameUp(now, o.Unseen)
	case Broken, overdue:
		return m.broke(now, o)
	case Down, NotDown:
		return m.wentDown(now, o)
	case Doubt, Blind, Mute, Promoting, Clear:
		return m.doubted(now, o)
	case Stray:
	}
	if m.state != Stopped {
		return Unchanged
	}
	m.state, m.retry = Failed, now // they are stopped in order, and started if they are to run here
	if m.strays++; m.strays == 1 {
		return FirstStray
	}
	return Unchanged
}

func (m *Machine) cameUp(now time.Time, unseen string) Outcome {
	m.begun.goesOn = false
	switch {
	case m.state == Failed && m.retry.After(now.Add(retryAtLeast)):
		// An operator may have mended and started them. But it may also be the late result of the start that has failed.
		m.retry = now
	case m.state == Starting && m.begun.partial:
		m.state, m.doubt = Prepared, doubt{}
	case m.state == Starting:
		m.state, m.since, m.unseen, m.doubt, m.repairs = Running, now, unseen, doubt{}, false
		return Started
	}
	return Unchanged
}

func (m *Machine) broke(now time.Time, o Observation) Outcome {
	m.begun.goesOn = false
	outcome := NotStarted
	switch {
	case m.Up(), m.state == Prepared:
		if m.Steady(now) {
			m.failures, m.series = 0, 0
		}
		outcome, m.repairs = Ended, true
	case m.state != Starting:
		return Unchanged
	}
	m.failures++
	m.backOff(now)
	if m.state, m.why = Failed, o.Why; outcome == Ended && m.failures == 1 || o.Sign == overdue {
		m.retry = now
	}
	return outcome
}

func (m *Machine) wentDown(now time.Time, o Observation) Outcome {
	m.begun.goesOn = false
	switch {
	case m.state != Stopping:
		return Unchanged
	case o.Sign == NotDown:
		m.state = Unstopped
		m.backOff(now)
		return NotStopped
	case m.begun.partial:
		m.state = Prepared
	default:
		m.state = Stopped
	}
	if m.begun.abandons {
		return Abandoned
	}
	return Unchanged
}

func (m *Machine) doubted(now time.Time, o Observation) Outcome {
	if o.Sign != m.doubt.Sign {
		m.doubt.since = now
	}
	if m.doubt.Observation = o; o.Sign == Clear {
		m.doubt = doubt{}
	}
	switch blind := m.Blind() != ""; {
	case blind && m.state == Running:
		m.state = Unknown
		return Lost
	case !blind && m.state == Unknown:
		m.state = Running
	}
	return Unchanged
}

// backOff sets the timer after a failure.
func (m *Machine) backOff(now time.Time) {
	m.series++
	m.retry = now.Add(backoff.Pause(m.series))
}
