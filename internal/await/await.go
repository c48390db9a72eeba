package await

import (
	"bytes"
	"flag"
	"log/slog"
	"runtime"
	"strconv"
	"sync"
	"testing"
	"time"
)

// Patience is how long a test waits for something that has to happen. It is much longer than that takes on a busy
// machine.
const Patience = 20 * time.Second

// That waits until a condition is true, and fails the test if it does not become true.
func That(tb testing.TB, what string, is func() bool) {
	tb.Helper()
	look, late := time.NewTicker(5*time.Millisecond), time.After(Patience)
	defer look.Stop()
	for !is() {
		select {
		case <-look.C:
		case <-late:
			tb.Fatalf("waited %v in vain: %s", Patience, what)
		}
	}
}

// Together lets n parallel tests run at once, also on fewer processors. It is for tests that mostly wait for timers. The flag
// -parallel takes precedence. Call it from TestMain.
func Together(n int) {
	flag.Parse()
	given := false
	flag.Visit(func(f *flag.Flag) { given = given || f.Name == "test.parallel" })
	if !given && runtime.GOMAXPROCS(0) < n {
		if err := flag.Set("test.parallel", strconv.Itoa(n)); err != nil {
			panic(err) // there is no such flag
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
