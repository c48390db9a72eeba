package guard

import (
	"errors"
	"time"
)

// adoptedEvery is how often a guard looks whether a foreground service still runs that is not its child. It looks instead of
// waiting at a pidfd, which Linux has only since 5.3.
const adoptedEvery = 200 * time.Millisecond

// watched reports whether a goroutine waits for the end of the service.
func (c *commands) watched() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.rec != nil && c.rec.Phase == phaseForeground && (c.child != nil || c.awaited)
}

// watchAdopted waits for the end of a foreground service that an earlier daemon has started. Its exit status
// is unknown, because only the parent gets it.
func (c *commands) watchAdopted() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.rec == nil || c.rec.Phase != phaseForeground || c.child != nil || c.awaited {
		return
	}
	c.awaited = true
	rec, leader := c.rec, process{pid: c.rec.PID, ticks: c.rec.Ticks}
	c.wg.Go(func() {
		tick := time.NewTicker(adoptedEvery)
		defer tick.Stop()
		for !leader.ended() {
			select {
			case <-tick.C:
			case <-c.closing:
				return
			}
		}
		c.leaderEnded(rec, errors.New("exit status unknown"), false)
	})
}
