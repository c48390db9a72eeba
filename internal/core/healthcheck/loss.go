package healthcheck

import "time"

// A backup whose port loses packets sees many of its requests to the VIP time out, and often several in a row. Clients are served all the
// same, so such a series is no outage while the VIP has answered lately.
const (
	// briefSilence is how long a VIP may leave a backup without an answer before that counts as an outage.
	briefSilence = 10 * time.Second
	// lossySilence replaces it if requests have been lost shortly before. With 30 % packet loss most requests time out, and ten in a row
	// are not rare.
	lossySilence = 30 * time.Second
)

// losses is what a backup has seen of a VIP, whichever node held it.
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

// LosesRequests reports whether a backup's requests to a VIP have failed often enough to count, although the VIP answers some of them.
func (m *Monitor) LosesRequests() bool {
	if !m.TriesVIP() || m.Of.Own || !m.State.Failed() || m.Failure.Cause != Unanswered || m.losses.answered.IsZero() {
		return false
	}
	silence := briefSilence
	if m.losses.answered.Sub(m.losses.resumed) < lossySilence {
		silence = lossySilence
	}
	return m.At.Sub(m.losses.answered) < silence
}
