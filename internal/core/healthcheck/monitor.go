package healthcheck

import (
	"cmp"
	"time"
)

// State is what the last runs of a check show.
type State uint8

// The states.
const (
	Pending    State = iota // it has neither passed, nor failed often enough
	Passing                 // the last run has passed
	Doubted                 // it has failed since, but not often enough
	Down                    // it has failed often enough, and the last run has failed
	Recovering              // it has passed since, but not often enough
)

// Failed reports whether the service counts as down.
func (s State) Failed() bool { return s == Down || s == Recovering }

// Holding identifies one holding of a VIP. What a backup has found out about one says nothing about the next.
type Holding struct {
	Node  string
	Since int64 // on that node's clock
	Own   bool  // that node is this one
}

// Monitor is the state of one check.
type Monitor struct {
	Check
	State   State
	Failure Failure   // of the last run that has failed; zero while it is Passing
	At      time.Time // of the last result
	Of      Holding   // with TriesVIP: whom the results are about; zero: nobody is asked

	Redirect     string    // of the last run
	FailingSince time.Time // the first of the failures in a row; zero: the last run was none
	Adjacent     bool      // when the VIP last answered this backup, the mesh reached the holder on that link

	Dead    bool      // one of the failures in a row was of a kind that no load explains
	Served  time.Time // when a run last passed, or found that the service serves clients all the same
	wavered time.Time // when errors and good answers last came in turn

	// For a holder's own VIP: see Compare.
	answersBackup bool
	lastServed    time.Time
	misleads      bool // the request has failed at a time when a backup was served

	losses losses // for a backup: see LosesRequests

	streak int       // results in a row that speak for another state
	run    uint64    // the number of the run whose result is awaited; 0: none is
	due    time.Time // of the next run
}

// Follow begins anew if the VIP has another holding. A request that a move has cut off does not count as a failure.
func (m *Monitor) Follow(h Holding) {
	if h != m.Of {
		*m = Monitor{Check: m.Check, Of: h, due: m.due, misleads: m.misleads, losses: m.losses}
	}
}

// observe takes the result of a run.
func (m *Monitor) observe(now time.Time, failure Failure) {
	m.At = now
	if !m.Of.Own {
		m.losses.observe(now, failure)
	}
	firstFailure := cmp.Or(m.FailingSince, now)
	m.FailingSince = time.Time{}
	m.judgeLoad(now, failure)
	switch {
	case failure == Failure{}:
		m.pass()
	case failure.Cause == NotAsked && m.TriesVIP():
		// That says nothing about the holder. For this node's own service it is a failure, because silence must not count as health.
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
