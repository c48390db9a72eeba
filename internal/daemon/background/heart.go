package background

import (
	"context"
	"time"

	"github.com/solovip/solovip/internal/wait"
)

const (
	// BeatEvery is how often the loop tells the guardian that it is running.
	BeatEvery = 400 * time.Millisecond
	// BeatSlack is how much earlier or later that may be.
	BeatSlack = 25 * time.Millisecond
)

// Heart sends the heartbeats without which the guardian replaces this process.
type Heart struct {
	Tell func() // sends one; any goroutine may call it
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

// While calls do, which may take long, and sends heartbeats meanwhile.
func (h *Heart) While(do func()) { h.After(BeatEvery, do) }

// After is While with a delay before the first heartbeat.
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
