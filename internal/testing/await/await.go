package await

import (
	"bytes"
	"log/slog"
	"sync"
	"testing"
	"time"
)

// Patience is how long a test waits for something that has to happen. It is much longer than that takes on a busy
// machine.
const Patience = 20 * time.Second

// That waits until a condition is true, and fails the test if it does not become true. The message then shows the last values that
// the condition has passed to [Seen].
func That(tb testing.TB, what string, is func() bool) {
	tb.Helper()
	look, late := time.NewTicker(5*time.Millisecond), time.After(Patience)
	defer look.Stop()
	seen := Record(tb)
	defer seen.Stop()
	for !is() {
		select {
		case <-look.C:
		case <-late:
			tb.Fatalf("waited %v in vain: %s%v", Patience, what, seen)
		}
	}
}

// Log collects what is written to it. The zero Log is empty.
type Log struct {
	mu  sync.Mutex // guards buf
	buf bytes.Buffer
}

// Write implements io.Writer.
func (l *Log) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.buf.Write(p)
}

// String returns everything written so far.
func (l *Log) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.buf.String()
}

// Logger returns a logger that writes to l.
func (l *Log) Logger() *slog.Logger { return slog.New(slog.NewTextHandler(l, nil)) }
