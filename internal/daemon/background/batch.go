package background

import (
	"sync"
)

// Batch has things that are waiting to be stored. They are written together, because each write waits for the disk. Safe for
// concurrent use.
type Batch[T any] struct {
	mu      sync.Mutex // guards the fields below
	waiting []T
	called  bool // a writer has been called and has not taken them yet
}

// Add adds a thing. It calls a writer for all that wait, unless one has been called already; call reports whether a
// writer will come.
func (b *Batch[T]) Add(thing T, call func() bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.waiting = append(b.waiting, thing)
	b.called = b.called || call()
}

// Size returns how many are waiting.
func (b *Batch[T]) Size() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.waiting)
}

// Take removes and returns all that are waiting.
func (b *Batch[T]) Take() []T {
	b.mu.Lock()
	defer b.mu.Unlock()
	all := b.waiting
	b.waiting, b.called = nil, false
	return all
}
