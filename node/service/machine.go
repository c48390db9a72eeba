package service

import "time"

// This file has the state of a set of guarded services, and the questions that can be asked about it. A guarded service is one that solovip
// starts and stops through a driver, such as systemd, and a guard is its block in the configuration. Some guards come "before the address":
// they start before the VIP is added. To "adopt" services is to take over ones that are already running.

const (
	// SteadyAfter is how long services have to run before earlier failures are forgotten.
	SteadyAfter = 30 * time.Second
	// promptRetry is the shortest pause after a step that has failed.
	promptRetry = time.Second
)

// Machine is the state machine of a set of guarded services that start and stop together. observe.go updates it from what the driver
// reports, and reconcile.go chooses the next step. The zero Machine is in the state Stopped.
type Machine struct {
	state     State
	lastStep  stepEffect
	symptom   symptom
	startedAt time.Time // when they were last started
	retryAt   time.Time // no step is repeated before then

	failedSteps int    // the starts and stops that have failed in a row, which sets the pause
	failures    int    // how many times in a row they failed to start, or ended by themselves
	why         string // the reason of the last failure
	strays      int    // how often somebody else had started them, such as systemd at boot
	unseen      string // the names of the started services whose crash the driver would not notice

	recheck       bool // a start is due that leaves running services alone, and only brings up missing ones
	recovering    bool // they have failed after they were healthy, and have not been healthy since
	failedInPause bool // they have failed during an operator's pause
}

// symptom is a sign of trouble that does not count as a failure yet, such as a first failed health check.
type symptom struct {
	Observation
	since time.Time // zero: there is none
}

// hidesState reports whether the driver cannot tell if the services run.
func (s symptom) hidesState() bool { return s.Sign == Blind || s.Sign == Mute }

// stepEffect remembers what the last start or stop was for, which decides how its result is interpreted.
type stepEffect struct {
	partial      bool      // the step leaves only the guards running that come before the address
	keepsRunning bool      // the start is under way, and only adds a guard or adopts them
	abandons     bool      // the stop was ordered because a guard's status command hangs; another node should then take over
	coldSince    time.Time // when the start began; zero if it is a restart after a failure, only adds a guard, or adopts services
}

// State returns the state.
func (m *Machine) State() State { return m.state }

// MayRun reports whether the services might be running. It is true until a stop has been verified, because the claim must not be
// released while they could still run beside the next holder's.
func (m *Machine) MayRun() bool { return m.state != Stopped }

// Up reports whether the services were started, and have not been seen to fail.
func (m *Machine) Up() bool { return m.state == Running || m.state == Unknown }

// Serves reports whether the services are up, or are running during a start that only adds a guard or adopts them.
func (m *Machine) Serves() bool { return m.Up() || m.lastStep.keepsRunning }

// Stoppable reports whether a stop of the services is expected to be verifiable. It is false while the driver cannot tell whether they run
// (Unknown), and after a stop that could not be verified (Unstopped).
func (m *Machine) Stoppable() bool { return m.state != Unknown && m.state != Unstopped }

// Partial reports whether the last step left only those services running that start before the VIP is added.
func (m *Machine) Partial() bool { return m.lastStep.partial }

// Failures returns how many times in a row the services have failed, and the last reason.
func (m *Machine) Failures() (count int, why string) { return m.failures, m.why }

// Why returns the reason of the last failure; empty if there was none.
func (m *Machine) Why() string { return m.why }

// Strays returns how often somebody else has started the services.
func (m *Machine) Strays() int { return m.strays }

// Unseen returns the names of the started services whose crash the driver would not notice, because it cannot see whether they run.
func (m *Machine) Unseen() string { return m.unseen }

// Doubt returns why the last health check failed, if that does not count as a failure of the services yet. Otherwise it returns "".
func (m *Machine) Doubt() string {
	if m.symptom.Sign != Doubt {
		return ""
	}
	return m.symptom.Why
}

// Blind returns why the driver cannot tell whether the services run; empty if it can.
func (m *Machine) Blind() string {
	if !m.symptom.hidesState() {
		return ""
	}
	return m.symptom.Why
}

// SteadyAt returns when the failures of services that keep running no longer count.
func (m *Machine) SteadyAt() time.Time { return m.startedAt.Add(SteadyAfter) }

// Steady reports whether the services have been up for [SteadyAfter], so that earlier failures no longer count.
func (m *Machine) Steady(now time.Time) bool { return m.Up() && !now.Before(m.SteadyAt()) }

// Recheck sets whether a start is due although the services are running, as after a reload has added a guard.
func (m *Machine) Recheck(due bool) { m.recheck = due }

// Rechecks reports whether a start is due that leaves running services alone. See [Machine.Recheck].
func (m *Machine) Rechecks() bool { return m.recheck }

// Adopt notes that the services are still running from before the daemon was restarted.
func (m *Machine) Adopt() { m.state = Running }

// Resume returns the start step for adopted services. It makes the driver find the running services, and begin to monitor them.
func (m *Machine) Resume() Step { return m.start(Goal{}) }

// busy reports whether a step is under way that starts or stops something.
func (m *Machine) busy() bool {
	starts := m.state == Starting && !m.lastStep.keepsRunning
	return starts || m.state == Stopping
}
