package healthcheck

import "time"

// A holder's request to its own VIP never leaves the host, so it can fail while clients are served, for example because of a local
// firewall rule. Backups reach the VIP over the network, as clients do. This file lets their results overrule the holder's, so that a
// working VIP is not moved.

// Backups is what the backups have found at the VIP. A check is Down once it has failed often enough in a row, and Passing while it works.
type Backups struct {
	Answered time.Time // when the VIP last answered a backup whose check passes; zero if there is no such backup
	Failed   bool      // the check of at least one backup counts as failed
}

// Compare records what the backups have found. Call it after each result of the holder's request to its own VIP.
//
// If a backup is served while the holder's own check is Down, the holder's request is evidently misleading. The holder remembers that in
// m.misleads, so that it does not give up a working VIP when that backup later stops reporting. It trusts its own request again when the
// request passes, or when a backup's check fails and no backup is served.
func (m *Monitor) Compare(b Backups) {
	m.answersBackup = !b.Answered.IsZero()
	switch {
	case m.State == Passing:
		m.misleads = false
	case m.answersBackup:
		m.lastServed = b.Answered
		// Only an answer that came after the holder's failures began shows that they are misleading.
		m.misleads = m.misleads || (m.State == Down && b.Answered.After(m.FailingSince))
	case b.Failed:
		m.misleads = false
	}
}

// Contradicted reports whether the holder's own request fails, although clients are probably served.
func (m *Monitor) Contradicted() bool { return m.State.Failed() && (m.answersBackup || m.misleads) }

// SilentSince returns the time since which the VIP has answered neither the holder nor a backup. It returns the zero time if the holder's
// check is not Down, or if the backups' results contradict it.
func (m *Monitor) SilentSince() time.Time {
	switch {
	case m.State != Down || m.Contradicted():
		return time.Time{}
	case m.lastServed.After(m.FailingSince):
		return m.lastServed
	}
	return m.FailingSince
}
