package tooltest

import (
	"bytes"
	"context"
	"errors"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/solovip/solovip/internal/testing/await"
)

// Answer is what a tool has printed, and how it has ended.
type Answer struct {
	Stdout, Stderr string
	Code           int            // the exit code, or -1 after a signal
	Signal         syscall.Signal // the signal that ended the tool, or 0
	CPU            time.Duration  // the processor time that the tool has used
}

// Output returns what the tool has printed on both streams.
func (a Answer) Output() string { return a.Stdout + a.Stderr }

// Run runs a tool to its end. The test fails if the tool cannot be started, or does not end within [await.Patience].
// The tool is started by the calling thread, so it inherits the namespaces of a test that has locked its thread.
func Run(tb testing.TB, args ...string) Answer {
	tb.Helper()
	return RunWithin(tb, await.Patience, args...)
}

// RunWithin is like [Run], for a tool that needs a different timeout.
func RunWithin(tb testing.TB, timeout time.Duration, args ...string) Answer {
	tb.Helper()
	ctx, cancel := context.WithTimeout(tb.Context(), timeout)
	defer cancel()
	var stdout, stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, args[0], args[1:]...) //nolint:gosec // the test names the program
	cmd.Stdout = &stdout
	cmd.Stderr = &stderr
	// After some mistakes in a file keepalived signals its whole process group, which must not include the test.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Pdeathsig: syscall.SIGKILL}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	cmd.WaitDelay = timeout
	err := cmd.Run()

	command := strings.Join(args, " ")
	if err != nil && ctx.Err() != nil {
		tb.Fatalf("`%s` timed out after %v: run it by hand to see where it hangs. It printed:\n%s%s", command, timeout, &stdout, &stderr)
	}
	if _, exited := errors.AsType[*exec.ExitError](err); err != nil && !exited {
		tb.Fatalf("run `%s`: %v", command, err)
	}
	state := cmd.ProcessState
	answer := Answer{Stdout: stdout.String(), Stderr: stderr.String(), Code: state.ExitCode(), CPU: state.UserTime() + state.SystemTime()}
	if status, known := state.Sys().(syscall.WaitStatus); known && status.Signaled() {
		answer.Signal = status.Signal()
	}
	return answer
}
