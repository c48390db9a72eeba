package latest

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"
)

// ErrSlow is the result of a reading that took too long.
var ErrSlow = errors.New("reading took too long")

// maxStuck is how many abandoned readings may still be running. Each one blocks a thread.
const maxStuck = 8

// Result is the result of a reading.
type Result[T any] struct {
	Value T
	Err   error
	Asked uint64 // the number of the latest Ask that the result covers
}

// Reader reads in the background. Its methods are safe for concurrent use.
type Reader[T any] struct {
	read    func(context.Context) (T, error)
	limit   time.Duration
	results chan Result[T] // has room for one result, the latest

	mu     sync.Mutex // guards the fields below
	asked  uint64     // number of requests
	begun  uint64     // the value of asked when the present reading began
	turn   uint64     // number of the present reading; results of earlier ones are ignored
	busy   bool       // a reading is in progress
	slow   bool       // it is slow: the next Ask replaces it
	stuck  int        // readings that have not returned, including the present one
	cancel func()     // ends the context and the timers of the present reading
}

// slowAfter is how long a reading may take before a new request replaces it.
const slowAfter = 10 * time.Second

// New returns a reader. A reading is abandoned after the limit (0: never). It is abandoned earlier if it is slow and
// there is a new request, because the file may have been fixed. Then its context ends; the read function may ignore that.
func New[T any](limit time.Duration, read func(context.Context) (T, error)) *Reader[T] {
	return &Reader[T]{read: read, limit: limit, results: make(chan Result[T], 1)}
}

// Results returns the channel for the results. It has room for one, and a new result replaces one that nobody has
// received.
func (r *Reader[T]) Results() <-chan Result[T] { return r.results }

// Ask requests a new reading. It returns the number that the result will have, or exceed. It does not block.
func (r *Reader[T]) Ask() uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.asked++
	if r.busy && r.slow {
		r.cancel()
	}
	if !r.busy || r.slow {
		r.begin()
	}
	return r.asked
}

// begin starts a reading. The caller holds mu.
func (r *Reader[T]) begin() {
	r.turn++
	r.begun, r.busy, r.slow = r.asked, true, false
	turn := r.turn
	if r.stuck >= maxStuck {
		r.deliver(Result[T]{Err: fmt.Errorf("%w: %d earlier reads are still hanging", ErrSlow, r.stuck), Asked: r.begun})
		return
	}
	r.stuck++
	ctx, cancel := context.WithCancel(context.Background())
	again := time.AfterFunc(slowAfter, func() { r.overtaken(turn) })
	r.cancel = func() { cancel(); again.Stop() }
	if r.limit > 0 {
		late := time.AfterFunc(r.limit, func() { r.ended(turn, Result[T]{Err: fmt.Errorf("%w: more than %v", ErrSlow, r.limit)}) })
		r.cancel = func() { cancel(); again.Stop(); late.Stop() }
	}
	go func() {
		value, err := r.read(ctx)
		r.mu.Lock()
		r.stuck--
		r.mu.Unlock()
		r.ended(turn, Result[T]{Value: value, Err: err})
	}()
}

// ended handles a result. If there was a later Ask, the result is not delivered, and a new reading starts.
func (r *Reader[T]) ended(turn uint64, result Result[T]) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if turn != r.turn || !r.busy {
		return
	}
	r.cancel()
	if r.asked > r.begun {
		r.begin()
		return
	}
	result.Asked = r.begun
	r.deliver(result)
}

// overtaken marks a reading as slow. If there is a new request already, a new reading starts.
func (r *Reader[T]) overtaken(turn uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if turn != r.turn || !r.busy {
		return
	}
	r.slow = true
	if r.asked > r.begun {
		r.cancel()
		r.begin()
	}
}

// deliver sends a result. The caller holds mu.
func (r *Reader[T]) deliver(result Result[T]) {
	r.busy, r.slow = false, false
	select {
	case <-r.results:
	default:
	}
	r.results <- result // there is room: only deliver sends, and it holds mu
}
