package backoff

import "time"

const (
	// The limits of the pause between two attempts.
	pauseAtLeast = time.Second
	pauseAtMost  = 30 * time.Second
	// quickRetries is how many failures in a row get the shortest pause. Most are over by then.
	quickRetries = 3
)

// Pause returns how long to wait after the given number of failures in a row: 1 s for the first three, then doubling up to 30 s.
func Pause(failures int) time.Duration {
	pause := pauseAtLeast
	for n := quickRetries; n < failures && pause < pauseAtMost; n++ {
		pause = NextPause(pause)
	}
	return pause
}

// NextPause returns the pause that follows the last one, without quick retries. Before the first failure, last is zero.
func NextPause(last time.Duration) time.Duration { return Double(last, pauseAtLeast, pauseAtMost) }

// Double returns twice the last wait, within limits.
func Double(last, least, most time.Duration) time.Duration { return min(max(2*last, least), most) }
