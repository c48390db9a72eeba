package wait

import (
	"context"
	"sync"
	"time"
)

// Pause waits. It returns false if ctx ended first.
func Pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}

// Wake signals on a channel with room for one value, and never blocks. If a signal is pending already, that one serves for both.
func Wake(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// While waits on cond as long as busy reports true, but at most for the limit. It returns false if that was not enough. The caller
// does not hold the lock of cond; busy is called with it.
func While(cond *sync.Cond, limit time.Duration, busy func() bool) bool {
	late := false // guarded by cond.L
	stop := time.AfterFunc(limit, func() {
		cond.L.Lock()
		defer cond.L.Unlock()
		late = true
		cond.Broadcast()
	})
	defer stop.Stop()
	cond.L.Lock()
	defer cond.L.Unlock()
	for busy() && !late {
		cond.Wait()
	}
	return !busy()
}
