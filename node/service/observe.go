package service

import (
	"time"

	"github.com/solovip/solovip/node/backoff"
)

// This file updates a Machine from what the driver of its services reports. The guiding rule is that services count as stopped only
// after a verified stop. If they were wrongly taken for stopped, the node would release its VIPs, and the next holder would start a
// second copy.
//
// The Sign of an Observation is one of these:
//   - Up or Broken, for a start or a running service.
//   - overdue, for a start that has missed a deadline in deadline.go. It counts as a failure, like Broken.
//   - Down or NotDown, for a stop that was verified or could not be.
//   - Stray, for services that somebody else has started.
//   - A symptom, which does not count as a failure yet: a failed health check (Doubt), a driver that cannot tell whether the services run
//     (Blind, Mute), or a database's promotion that is under way (Promoting). Clear ends a symptom.
//
// Some services have to start before the VIP is added. A "partial" step leaves only those running, and leads to the state Prepared.

// Observe updates the state from what the driver reports, and returns what has changed, so that the caller can log it or give the claim
// up. Results can arrive late, so one that does not fit the current state is ignored.
func (m *Machine) Observe(now time.Time, o Observation) Outcome {
	switch o.Sign {
	case Up:
		return m.observeUp(now, o.Unseen)
	case Broken, overdue:
		return m.observeFailure(now, o)
	case Down, NotDown:
		return m.observeStop(now, o)
	case Doubt, Blind, Mute, Promoting, Clear:
		return m.observeSymptom(now, o)
	case Stray:
	}
	return m.observeStray(now)
}

func (m *Machine) observeUp(now time.Time, unseen string) Outcome {
	m.lastStep.keepsRunning = false
	awaitsRestart := m.state == Failed && m.inLongBackOff(now)
	if awaitsRestart {
		// The services are up during a long pause before a restart. An operator may have repaired and started them, but this may also be
		// the late result of the start that failed. So the state stays Failed, and only the pause is ended.
		m.retryAt = now
	}
	if m.state != Starting { // otherwise the result of an aborted start would cancel the stop
		return Unchanged
	}
	m.symptom = symptom{}
	if m.lastStep.partial {
		m.state = Prepared
		return Unchanged
	}
	m.state = Running
	m.startedAt = now
	m.unseen = unseen
	m.recovering = false
	return Started
}

func (m *Machine) observeFailure(now time.Time, o Observation) Outcome {
	m.lastStep.keepsRunning = false
	var outcome Outcome
	switch m.state {
	case Stopped, Stopping, Unstopped, Failed: // a stop was ordered, or the failure has been counted already
		return Unchanged
	case Starting:
		outcome = NotStarted
	case Running, Unknown, Prepared:
		outcome = Ended
		m.recovering = true
	}
	// Services that have been up for SteadyAfter start with a clean record.
	if m.Steady(now) {
		m.failures = 0
		m.failedSteps = 0
	}
	m.failures = max(m.failures+1, o.countsAs) // a missed deadline may count as several failures, to use up the restarts
	m.backOff(now)
	// The state is Failed and not Stopped. One service has failed, but the others may still be running, and need a stop before a
	// release.
	m.state = Failed
	m.why = o.Why
	// Two cases skip the pause before the restart: the first crash, and an overdue start, for which the clients have already waited until
	// its deadline.
	firstCrash := outcome == Ended && m.failures == 1
	if firstCrash || o.Sign == overdue {
		m.retryAt = now
	}
	return outcome
}

func (m *Machine) observeStop(now time.Time, o Observation) Outcome {
	m.lastStep.keepsRunning = false
	switch {
	case m.state != Stopping: // the result of an earlier stop says nothing about what was started since
		return Unchanged
	case o.Sign == NotDown: // if they counted as stopped, the claim would be released while they may run
		m.state = Unstopped
		m.backOff(now)
		return NotStopped
	case m.lastStep.partial: // the services that start before the VIP still run, and need a stop before a release
		m.state = Prepared
	default:
		m.state = Stopped
	}
	if m.lastStep.abandons { // the stop was ordered because the status command hangs, so another node should take over
		return Abandoned
	}
	return Unchanged
}

func (m *Machine) observeSymptom(now time.Time, o Observation) Outcome {
	switch o.Sign { //nolint:exhaustive // any other sign is a new symptom
	case Clear:
		m.symptom = symptom{}
	case m.symptom.Sign: // a repetition must not put off the deadline
		m.symptom.Observation = o
	default:
		m.symptom = symptom{Observation: o, since: now}
	}
	// The signs Blind and Mute hide the state. The outcome Lost means that the state has become unknown, and not that the services have
	// ended.
	hidden := m.symptom.hidesState()
	switch {
	case hidden && m.state == Running:
		m.state = Unknown
		return Lost
	case !hidden && m.state == Unknown:
		m.state = Running
	}
	return Unchanged
}

// observeStray handles services that somebody else has started, for example systemd at boot on a backup. It marks them as failed, so
// that they are stopped, and then started properly if they should run here.
func (m *Machine) observeStray(now time.Time) Outcome {
	if m.MayRun() { // this node has started them, or is about to stop them anyway
		return Unchanged
	}
	m.state = Failed
	m.retryAt = now
	m.strays++
	if m.strays == 1 {
		return FirstStray
	}
	return Unchanged
}

// backOff sets the timer after a failure.
func (m *Machine) backOff(now time.Time) {
	m.failedSteps++
	m.retryAt = now.Add(backoff.Pause(m.failedSteps))
}
