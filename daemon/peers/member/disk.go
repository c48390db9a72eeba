package member

import (
	"context"
	"time"

	"github.com/solovip/solovip/daemon/background"
	"github.com/solovip/solovip/internal/async/wait"
)

// This file tests the disk of the state directory regularly, so that a broken disk is noticed before a takeover needs it.

// A test write is made every tryEvery while the disk works, which spares the disk, and every tryAgainEvery after a failure. A disk that
// takes longer than slowDisk is too slow for a takeover, because the permission would expire before the fencing token is stored.
const (
	tryEvery      = 30 * time.Second
	tryAgainEvery = 2 * time.Second
	slowDisk      = 3 * time.Second
)

// WatchDisk calls try, which makes a test write, regularly until ctx ends, and passes each result to say.
func WatchDisk(ctx context.Context, try func() error, say func(error)) {
	for {
		done := make(chan error, 1)
		go func() { done <- try() }()
		var err error
		select {
		case err = <-done:
		case <-time.After(slowDisk):
			say(background.ErrNoAnswer)
			select {
			case err = <-done:
			case <-ctx.Done():
				return
			}
		}
		say(err)
		pause := tryEvery
		if err != nil {
			pause = tryAgainEvery
		}
		if !wait.Pause(ctx, pause) {
			return
		}
	}
}
