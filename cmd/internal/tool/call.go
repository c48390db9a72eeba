package tool

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"time"
)

const (
	// pipeDelay is how long the output may stay open after the program has ended. A child of the program may have inherited it.
	pipeDelay = time.Second
	// checksPerTimeout is how often Call.Working is asked within one timeout.
	checksPerTimeout = 6
)

// ErrTimeout means that the program did not answer in time. The answer is then unknown: it is neither yes nor no.
var ErrTimeout = errors.New("timed out")

// Call describes one run of an outside program.
type Call struct {
	Args    []string // the program and its arguments
	Env     []string // added to the environment of this process
	Timeout time.Duration
	Remedy  string // tells the operator what to do after a timeout

	// Working is for a program that may need any amount of time for good reasons. If it is set, it is called now and then
	// while the program runs, and the timeout starts again whenever it returns true.
	Working func(context.Context) bool
}

// Output runs the program and returns its standard output. After a timeout the error wraps [ErrTimeout].
// Other errors are those of [exec.Cmd.Output].
func (c Call) Output(ctx context.Context) (string, error) {
	return c.run(ctx, (*exec.Cmd).Output)
}

// CombinedOutput is like [Call.Output], but includes what the program writes to standard error.
func (c Call) CombinedOutput(ctx context.Context) (string, error) {
	return c.run(ctx, (*exec.Cmd).CombinedOutput)
}

type answer struct {
	output []byte
	err    error
}

func (c Call) run(ctx context.Context, collect func(*exec.Cmd) ([]byte, error)) (string, error) {
	ctx, kill := context.WithCancel(ctx)
	defer kill()
	cmd := exec.CommandContext(ctx, c.Args[0], c.Args[1:]...) //nolint:gosec // the callers name fixed programs
	cmd.Env = append(os.Environ(), c.Env...)
	cmd.WaitDelay = pipeDelay
	answered := make(chan answer, 1)
	go func() {
		output, err := collect(cmd)
		if errors.Is(err, exec.ErrWaitDelay) {
			err = nil // the program itself has succeeded
		}
		answered <- answer{output, err}
	}()

	got, inTime := c.await(ctx, answered)
	if inTime {
		return string(got.output), got.err
	}
	kill()
	select {
	case <-answered:
	case <-time.After(2 * pipeDelay): // a process that is stuck in the kernel survives SIGKILL
	}
	return "", fmt.Errorf("`%s` %w after %g s: %s", strings.Join(c.Args, " "), ErrTimeout, c.Timeout.Seconds(), c.Remedy)
}

// await waits for the answer until the timeout is over.
func (c Call) await(ctx context.Context, answered <-chan answer) (got answer, inTime bool) {
	deadline := time.Now().Add(c.Timeout)
	for {
		select {
		case got = <-answered:
			return got, true
		case <-time.After(min(c.Timeout/checksPerTimeout, time.Until(deadline))):
		}
		if c.Working != nil && c.Working(ctx) {
			deadline = time.Now().Add(c.Timeout)
		} else if !time.Now().Before(deadline) {
			break
		}
	}
	select {
	case got = <-answered: // it arrived during the last call of Working
		return got, true
	default:
		return answer{}, false
	}
}
