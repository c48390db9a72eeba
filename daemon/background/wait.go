package background

import (
	"context"
	"errors"
	"time"

	"github.com/solovip/solovip/internal/async/wait"
)

// DiskAnswers is how long the daemon waits for a disk while it starts. It is shorter than the supervisor's timeout for a start.
const DiskAnswers = 1500 * time.Millisecond

// ErrNoAnswer is returned when a disk does not answer in time.
var ErrNoAnswer = errors.New("the disk is not responding")

// Within calls do, which accesses a disk, and returns ErrNoAnswer if that takes longer than limit. A disk access cannot be cancelled, so do
// then keeps running in the background.
func Within[T any](limit time.Duration, do func() (T, error)) (T, error) {
	type result struct {
		value T
		err   error
	}
	done := make(chan result, 1)
	go func() {
		value, err := do()
		done <- result{value, err}
	}()
	select {
	case r := <-done:
		return r.value, r.err
	case <-time.After(limit):
		var none T
		return none, ErrNoAnswer
	}
}

// Every calls do now, and then at the interval until ctx ends.
func Every(ctx context.Context, interval time.Duration, do func()) {
	for do(); wait.Pause(ctx, interval); {
		do()
	}
}
