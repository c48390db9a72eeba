package recent

import (
	"context"
	"sync"
	"time"
)

// grace is for how long after its beginning a reading is preferred to the last answer. That is enough for a sound disk or name server.
const grace = 50 * time.Millisecond

// Value is something that is read anew for each use, unless that is slow. It is safe for concurrent use.
type Value[T any] struct {
	read func() (T, error)

	mu      sync.Mutex  // guards the fields below
	present *reading[T] // nil: none is under way
	last    *reading[T] // nil: there was none, or it has failed
}

// reading is one call of read. Its value and err are set when done is closed.
type reading[T any] struct {
	began time.Time
	done  chan struct{}
	value T
	err   error
}

// New returns a Value that has read nothing yet. It calls read from another goroutine, and never twice at a time.
func New[T any](read func() (T, error)) *Value[T] { return &Value[T]{read: read} }

// Get returns the result of a new reading, or the last answer if that is slow. If there is no last answer it waits until ctx ends.
// The reading outlives the call.
func (v *Value[T]) Get(ctx context.Context) (value T, err error) {
	present, last := v.begin()
	var slow <-chan time.Time
	if last != nil {
		slow = time.After(grace - time.Since(present.began))
	}
	select {
	case <-present.done:
		return present.value, present.err
	case <-slow:
		return last.value, nil
	case <-ctx.Done():
		return value, ctx.Err()
	}
}

// begin starts a reading, unless one is under way.
func (v *Value[T]) begin() (present, last *reading[T]) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.present == nil {
		v.present = &reading[T]{began: time.Now(), done: make(chan struct{})}
		go v.run(v.present)
	}
	return v.present, v.last
}

func (v *Value[T]) run(r *reading[T]) {
	defer close(r.done)
	r.value, r.err = v.read()
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.present, v.last = nil, r; r.err != nil {
		v.last = nil
	}
}
