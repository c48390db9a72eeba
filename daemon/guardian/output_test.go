package guardian

import (
	"log/slog"
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/solovip/solovip/internal/log/outlet"
)

// A worker panics while nobody reads the guardian's log and the log's pipe is full. The guardian continues. When
// somebody reads again, the stack comes before the message about the worker's end.
func TestStackOfAWorkerWhileNobodyReadsTheLog(t *testing.T) {
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	full := outlet.New(int(w.Fd()))
	filler := strings.Repeat("x", 1023) + "\n"
	for range 100 { // more than a pipe holds
		_, _ = full.Write([]byte(filler))
	}
	g := guard(t, "dies-stopping", func(c *Config) {
		c.Output, c.Logger = full, slog.New(slog.NewTextHandler(full, nil))
	})
	g.pid(0)
	g.signals <- syscall.SIGTERM
	if code := <-g.code; code == 0 {
		t.Errorf("it ended with %d", code)
	}
	go func() {
		full.Flush(patience)
		_ = w.Close()
	}()
	var text strings.Builder
	if _, err := r.WriteTo(&text); err != nil {
		t.Fatal(err)
	}
	stack := strings.Index(text.String(), "panic: on the way out")
	news := strings.Index(text.String(), "a worker process died during shutdown; starting a new one")
	if stack < 0 || news < stack || !strings.Contains(text.String(), "guardian_test.go:") {
		t.Errorf("the stack is at %d, the news of the end at %d of:\n%s", stack, news, strings.ReplaceAll(text.String(), filler, ""))
	}
}
