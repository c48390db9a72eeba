package background

import (
	"sync"
)

// Batch collects items that are waiting to be stored, so that one write can store them all. That matters because each write waits for the
// disk. A Batch is safe for concurrent use.
type Batch[T any] struct {
	mu      sync.Mutex // guards the fields below
	waiting []T
	called  bool // a writer has been scheduled, and has not called Take yet
}

// Add adds an item to the batch. Unless a writer is already scheduled, Add uses call to schedule one. call has to report whether it
// succeeded, and the writer has to fetch the items with [Batch.Take].
func (b *Batch[T]) Add(thing T, call func() bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.waiting = append(b.waiting, thing)
	b.called = b.called || call()
}

// Size returns the number of waiting items.
func (b *Batch[T]) Size() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.waiting)
}

// Take removes and returns all waiting items.
func (b *Batch[T]) Take() []T {
	b.mu.Lock()
	defer b.mu.Unlock()
	all := b.waiting
	b.waiting, b.called = nil, false
	return all
}
