package guarding

import (
	"strings"
	"sync"
)

// This file captures the last part of a test command's output, for the log.

// tailBytes is how much of a test's output is logged.
const tailBytes = 2048

// tail keeps the end of what is written to it. A command that could not be killed may still be writing while the tail is read.
type tail struct {
	mu   sync.Mutex // guards kept
	kept []byte
}

func (t *tail) Write(p []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.kept = append(t.kept, p[max(0, len(p)-tailBytes):]...)
	t.kept = t.kept[max(0, len(t.kept)-tailBytes):]
	return len(p), nil
}

func (t *tail) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return strings.ToValidUTF8(string(t.kept), "?")
}
