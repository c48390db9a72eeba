package guardian

import (
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/solovip/solovip/internal/testing/await"
)

// The guardian waits for the call that follows the last process, and keeps the service manager's watchdog quiet meanwhile.
func TestCallAfterTheLastProcess(t *testing.T) {
	for kind, want := range map[string]struct {
		call string
		code int
	}{"stillborn": {"abandoned", 7}, "refuses": {"abandoned", 2}, "leaves": {"left", Again}} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			calls, finish := make(chan string, 2), make(chan struct{})
			call := func(name string) func() {
				return func() {
					calls <- name
					<-finish
				}
			}
			r := guard(t, kind, func(c *Config) {
				c.Watchdog = 100 * time.Millisecond
				c.Workers[0].Left, c.Workers[0].Abandoned = call("left"), call("abandoned")
			})
			await.That(t, "a call begins", func() bool { return len(calls) > 0 })
			if got := <-calls; got != want.call {
				t.Errorf("the call is %s", got)
			}
			r.mu.Lock()
			r.told = nil
			r.mu.Unlock()
			await.That(t, "the watchdog is told", func() bool {
				r.mu.Lock()
				defer r.mu.Unlock()
				return slices.Contains(r.told, "WATCHDOG=1")
			})
			close(finish)
			r.ends(want.code)
		})
	}
}

func TestCleanStopAbandonsNothing(t *testing.T) {
	r := guard(t, "steady", func(c *Config) {
		c.Workers[0].Abandoned = func() { t.Error("Abandoned was called") }
	})
	r.pid(0)
	r.signals <- syscall.SIGTERM
	r.ends(0)
}
