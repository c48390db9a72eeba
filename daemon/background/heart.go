package background

import (
	"context"
	"time"

	"github.com/solovip/solovip/internal/async/wait"
)

const (
	// BeatEvery is how often the daemon's loop tells the supervisor that it is still running.
	BeatEvery = 400 * time.Millisecond
	// BeatSlack is how much earlier or later than that a heartbeat may be sent.
	BeatSlack = 25 * time.Millisecond
)

// Heart sends heartbeats to the supervisor. If they stop, the supervisor assumes that this process hangs, and replaces it.
type Heart struct {
	Tell func() // sends one heartbeat; any goroutine may call it
	last time.Time
}

// Now sends a heartbeat. Only the loop may call it.
func (h *Heart) Now() {
	h.last = time.Now()
	h.Tell()
}

// Beat sends a heartbeat if one is overdue. The loop calls it while it is busy.
func (h *Heart) Beat() {
	if time.Since(h.last) > BeatEvery+BeatSlack {
		h.Now()
	}
}

// While calls do and returns when do has finished. It keeps sending heartbeats meanwhile, so do may take a long time.
func (h *Heart) While(do func()) { h.After(BeatEvery, do) }

// After is like While, but sends the first heartbeat only after the given delay.
func (h *Heart) After(delay time.Duration, do func()) {
	ctx, done := context.WithCancel(context.Background())
	go func() {
		defer done()
		do()
	}()
	for ; wait.Pause(ctx, delay); delay = BeatEvery {
		h.Tell()
	}
}
