package wait

import "time"

// longestBackOff limits the pause of a BackOff.
const longestBackOff = time.Minute

// BackOff spaces the calls of something that keeps failing. The pause is a quarter of the time for which the failures have lasted, so a
// repair is soon noticed. The zero value has seen no failure.
type BackOff struct {
	since, next time.Time
	failures    int
}

// Note takes the result of a call that has ended now.
func (b *BackOff) Note(now time.Time, failed bool) {
	switch {
	case !failed:
		*b = BackOff{}
		return
	case b.failures == 0:
		b.since = now
	}
	b.failures++
	b.next = now.Add(min(now.Sub(b.since)/4, longestBackOff))
}

// Due reports whether the next call may be made.
func (b *BackOff) Due(now time.Time) bool { return !now.Before(b.next) }

// Failures returns how many calls in a row have failed.
func (b *BackOff) Failures() int { return b.failures }
