package guardian

import (
	"context"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/solovip/solovip/internal/testing/await"
)

// The next holder's wait for guarded services assumes this time: see guardLate in package settings.
func TestLongestTimeUntilUnattended(t *testing.T) {
	const assumed = 2600 * time.Millisecond
	if longest := defaultMax + (quiet+successorTicks)*tickEvery; longest > assumed {
		t.Errorf("the services of a worker that hangs may be killed only after %v", longest)
	}
}

func TestUnattendedLastsUntilTheSuccessorBeats(t *testing.T) {
	program := filepath.Join(t.TempDir(), "program")
	const script = "#!/bin/sh\nwhile [ -e \"$0.late\" ]; do sleep 0.02; done\nexec \"$GUARDIAN_SELF\" \"$@\"\n"
	self, err := os.Executable()
	if err == nil {
		err = os.WriteFile(program, []byte(script), 0o700)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv("GUARDIAN_SELF", self)
	calls := make(chan context.Context, 8)
	r := guard(t, "steady", func(c *Config) {
		c.Program = program
		c.Workers[0].Unattended = func(ctx context.Context) { calls <- ctx }
	})
	first := r.pid(0)
	if err := os.WriteFile(program+".late", nil, 0o600); err != nil {
		t.Fatal(err)
	}
	kill(t, first, syscall.SIGKILL)
	await.That(t, "Unattended is called", func() bool { return len(calls) > 0 })
	ctx := <-calls
	if ctx.Err() != nil {
		t.Error("the call has ended before the successor has started")
	}
	if err := os.Remove(program + ".late"); err != nil {
		t.Fatal(err)
	}
	await.That(t, "the call ends", func() bool { return ctx.Err() != nil })
	r.signals <- syscall.SIGTERM
	r.ends(0)
	if len(calls) > 0 {
		t.Error("Unattended was called again")
	}
}
