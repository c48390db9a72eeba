package healthcheck

import (
	"cmp"
	"time"
)

// State is what the last runs of a check show. Fall is the configured number of results in a row that it takes to change the verdict.
type State uint8

// The states.
const (
	Pending    State = iota // the check has not passed yet, and has not failed Fall times in a row
	Passing                 // the last run has passed
	Doubted                 // it was passing and has failed, but fewer than Fall times in a row
	Down                    // it has failed Fall times in a row, and the last run failed too
	Recovering              // it was down and has passed, but fewer than Fall times in a row
)

// Failed reports whether the service counts as down.
func (s State) Failed() bool { return s == Down || s == Recovering }

// Holding identifies one period during which one node holds a VIP. Results from one holding say nothing about the next.
type Holding struct {
	Node  string
	Since int64 // on that node's clock
	Own   bool  // that node is this one
}

// Monitor turns the results of one check into a [State]. It takes Fall results in a row to change between healthy and failed, so that a
// single lost request moves no VIP. The package comment has the diagram.
type Monitor struct {
	Check
	State   State
	Failure Failure   // of the last run that has failed; zero while it is Passing
	At      time.Time // of the last result
	Of      Holding   // for a check of a VIP, the holding that the results are about; zero if none is being tested

	Redirect     string    // the last run's warning about a redirect; see Result
	FailingSince time.Time // when the current series of failures began; zero if the last run did not count as a failure
	// Adjacent says that, when the VIP last answered this backup, the gossip mesh reached the holder over the same link as the VIP. If the
	// mesh later loses that path too, the link between the two nodes may be cut, and a failed request does not show that the VIP is down.
	Adjacent bool

	Dead   bool      // the current series of failures includes one that load cannot explain, such as a refused connection
	Served time.Time // when a run last passed, or failed but saw signs that clients are served (Failure.ServesClients)

	// A holder's request to its own VIP never crosses the network, so it can fail while clients are served. These fields let the backups'
	// results overrule such a failure. Compare sets them.
	answersBackup bool      // the VIP currently answers a backup
	lastServed    time.Time // when it last answered one while the holder's own check was not passing
	misleads      bool      // the holder's request kept failing while a backup was served, so it is not trusted

	losses losses // on a backup, this tells packet loss from an outage of the VIP

	streak int       // results in a row that contradict the verdict; at Fall, the verdict changes
	run    uint64    // the number of the run whose result is awaited; 0 if none is
	due    time.Time // of the next run
}

// Follow resets the monitor if the VIP has moved to a different holding, so that a request which the move cut off is not counted as a
// failure of the new holder. It keeps misleads and losses, because their causes, such as a local firewall rule or a lossy port, stay with
// this host.
func (m *Monitor) Follow(h Holding) {
	if h != m.Of {
		*m = Monitor{Check: m.Check, Of: h, due: m.due, misleads: m.misleads, losses: m.losses}
	}
}

// observe takes the result of a run.
func (m *Monitor) observe(now time.Time, failure Failure) {
	m.At = now
	// Only a backup's request crosses the network, so only a backup keeps track of lost packets.
	if !m.Of.Own {
		m.losses.observe(now, failure)
	}
	firstFailure := cmp.Or(m.FailingSince, now)
	m.FailingSince = time.Time{}
	passed := failure == Failure{}
	if passed || failure.ServesClients {
		m.Served = now
	}
	m.Dead = !passed && (m.Dead || !failure.Busy)
	switch {
	case passed:
		m.pass()
	case failure.Cause == NotAsked && m.TriesVIP():
		// A request that was never sent says nothing about the holder. For this node's own service it does count as a failure, because a
		// service that cannot be checked must not count as healthy.
		m.enter(Pending)
		m.Failure = failure
	default:
		m.fail()
		m.FailingSince = firstFailure
		m.Failure = failure
	}
}

func (m *Monitor) pass() {
	m.streak++
	if m.State.Failed() && m.streak < m.Fall {
		m.State = Recovering
		return
	}
	m.enter(Passing)
	m.Failure = Failure{}
}

func (m *Monitor) fail() {
	m.streak++
	switch {
	case m.State.Failed() || m.streak >= m.Fall:
		m.enter(Down)
	case m.State == Passing: // one that has never passed stays Pending, so that nobody counts on it
		m.State = Doubted
	}
}

func (m *Monitor) enter(s State) {
	m.State = s
	m.streak = 0
}
