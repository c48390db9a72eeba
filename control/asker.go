package control

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/solovip/solovip/internal/text/quote"
)

// asker asks the daemon's loop for snapshots. Requests that arrive at the same time share one call, so a loop that
// hangs blocks one goroutine and not one for each request.
type asker[S any] struct {
	snapshot func() S
	keep     time.Duration // for how long a call also serves those who ask after it has ended

	mu     sync.Mutex // guards the field below
	latest *call[S]   // nil: there was none
}

// Shared returns a function that returns the result of snapshot, or an error if there is none within two seconds. All who
// ask within the time keep share one call, so that no number of clients asks the daemon's loop more often.
func Shared[S any](snapshot func() S, keep time.Duration) func(context.Context) (S, error) {
	return (&asker[S]{snapshot: snapshot, keep: keep}).ask
}

// call is one call of the loop. snap may be read once done is closed.
type call[S any] struct {
	begun time.Time
	ended bool // guarded by the asker's mu
	done  chan struct{}
	snap  S
}

// ask returns a snapshot, or an error if there is none within answerWithin.
func (a *asker[S]) ask(ctx context.Context) (S, error) {
	ctx, cancel := context.WithTimeout(ctx, answerWithin)
	defer cancel()
	c := a.call()
	select {
	case <-c.done:
		return c.snap, nil
	case <-ctx.Done():
		var none S
		return none, fmt.Errorf("the daemon has not answered within %v", quote.Duration(answerWithin))
	}
}

// call joins the latest call, or starts one.
func (a *asker[S]) call() *call[S] {
	a.mu.Lock()
	defer a.mu.Unlock()
	if c := a.latest; c != nil && (!c.ended || time.Since(c.begun) < a.keep) {
		return c
	}
	c := &call[S]{begun: time.Now(), done: make(chan struct{})}
	a.latest = c
	go func() {
		c.snap = a.snapshot()
		a.mu.Lock()
		c.ended = true
		a.mu.Unlock()
		close(c.done)
	}()
	return c
}
