package healthcheck

import "time"

// This file keeps packet loss on a backup from being reported as an outage. A backup whose port loses packets sees many of its requests
// to the VIP time out, often several in a row, while clients are served normally. So a series of timeouts counts as an outage only once
// the VIP has not answered at all for some time.
const (
	// briefSilence is how long a VIP may leave a backup without an answer before that counts as an outage.
	briefSilence = 10 * time.Second
	// lossySilence replaces briefSilence if requests were also lost shortly before. With 30 % packet loss most requests time out, and
	// ten in a row are not rare.
	lossySilence = 30 * time.Second
)

// losses records when a backup's requests to a VIP were answered or lost, whichever node held the VIP.
type losses struct {
	answered time.Time // when a request last passed
	resumed  time.Time // when one last passed after a request that got no answer
	missed   bool      // the last request got no answer
}

func (l *losses) observe(now time.Time, failure Failure) {
	if failure == (Failure{}) {
		l.answered = now
		if l.missed {
			l.resumed = now
		}
	}
	l.missed = failure.Cause == Unanswered
}

// LosesRequests reports whether a backup's check of a VIP counts as failed only because of timeouts, while the VIP had answered shortly
// before the latest result (m.At). That suggests packet loss between the two nodes, and not an outage. It is always false on the holder
// itself (m.Of.Own), whose requests cross no network.
func (m *Monitor) LosesRequests() bool {
	if !m.TriesVIP() || m.Of.Own || !m.State.Failed() || m.Failure.Cause != Unanswered || m.losses.answered.IsZero() {
		return false
	}
	silence := briefSilence
	// If the VIP's last answer came soon after an earlier gap, the path was already losing requests before this silence began.
	if m.losses.answered.Sub(m.losses.resumed) < lossySilence {
		silence = lossySilence
	}
	return m.At.Sub(m.losses.answered) < silence
}
