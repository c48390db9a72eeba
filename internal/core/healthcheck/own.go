package healthcheck

import "time"

// A holder's request to its own VIP never leaves the host, so it may fare differently from a client's. The backups are the better judges.

// Backups is what the backups have found at the VIP.
type Backups struct {
	Answered time.Time // when it last answered one whose try passes; zero: there is none
	Failed   bool      // the try of one has failed often enough
}

// Compare takes what the backups have found, after a result of the holder's own request.
func (m *Monitor) Compare(b Backups) {
	m.answersBackup = !b.Answered.IsZero()
	switch {
	case m.State == Passing:
		m.misleads = false
	case m.answersBackup:
		m.lastServed = b.Answered
		m.misleads = m.misleads || (m.State == Down && b.Answered.After(m.FailingSince))
	case b.Failed:
		m.misleads = false
	}
}

// Contradicted reports whether the holder's own request fails, although clients are probably served.
func (m *Monitor) Contradicted() bool { return m.State.Failed() && (m.answersBackup || m.misleads) }

// SilentSince returns since when the VIP has answered neither the holder nor a backup; zero: that is not so.
func (m *Monitor) SilentSince() time.Time {
	switch {
	case m.State != Down || m.Contradicted():
		return time.Time{}
	case m.lastServed.After(m.FailingSince):
		return m.lastServed
	}
	return m.FailingSince
}
