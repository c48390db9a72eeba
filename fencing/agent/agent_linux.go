package agent

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/solovip/solovip/internal/async/wait"
	"github.com/solovip/solovip/internal/host/own"
	programs "github.com/solovip/solovip/internal/host/script"
	"github.com/solovip/solovip/internal/text/quote"
)

// Parameter is one key=value line of an agent's input.
type Parameter struct{ Key, Value string }

// Config describes one agent and the node that it switches off.
type Config struct {
	Program    string // a name in PATH, or a path
	Parameters []Parameter
	Target     string        // the node's name; passed as nodename unless Parameters has that key
	Reboot     bool          // switch the node on again after it was verified to be off
	Retries    int           // how many more times to try after a failure
	Timeout    time.Duration // of each run of the agent
	Verify     time.Duration // how long to wait for the status to become off
}

// maxOutput limits how much of an agent's output is kept, in bytes.
const maxOutput = 64 << 10

// verifyEvery is the interval between status queries while waiting for the status to become off.
const verifyEvery = time.Second

// ErrNotOff means that the node could not be verified to be switched off.
var ErrNotOff = errors.New("the fence agent has not confirmed that the node is switched off")

// Agent is a fence agent. It is stateless. Its methods block until the agent's process has exited.
type Agent struct{ cfg Config }

// New returns the agent. It does not run it.
func New(cfg Config) *Agent { return &Agent{cfg: cfg} }

// Program returns the agent's program, as configured.
func (a *Agent) Program() string { return a.cfg.Program }

// Off switches the node off. It returns nil only after the agent's status has reported off. The error wraps
// ErrNotOff and describes the last attempt.
func (a *Agent) Off(ctx context.Context) error {
	var last error
	var switched *output
	for range a.cfg.Retries + 1 {
		out, err := a.call(ctx, "off")
		if err == nil {
			switched = &out
		}
		// The success of action=off proves nothing by itself: the status has to confirm it.
		if last = a.verify(ctx, switched); last == nil {
			return a.rebooted(ctx)
		}
		if err != nil {
			last = errors.Join(err, last)
		}
		if ctx.Err() != nil {
			break
		}
	}
	return fmt.Errorf("%s: %w: %w", a.cfg.Program, ErrNotOff, last)
}

// verify queries the status until it is off or the time for verification is over. switched is as for status.
func (a *Agent) verify(ctx context.Context, switched *output) error {
	ctx, cancel := wait.Limit{Name: "the time limit for verifying the power status", Time: a.cfg.Verify + a.cfg.Timeout}.Within(ctx)
	defer cancel()
	end := time.Now().Add(a.cfg.Verify)
	for {
		state, err := a.status(ctx, switched)
		switch {
		case state == Off:
			return nil
		case !time.Now().Before(end) && err != nil:
			return err
		case !time.Now().Before(end):
			return fmt.Errorf("after %v, the node's power status is still %v", quote.Duration(a.cfg.Verify), state)
		}
		if !wait.Pause(ctx, verifyEvery) {
			return errors.Join(context.Cause(ctx), err)
		}
	}
}

// rebooted switches the node on again if that is configured. A failure is ignored, because
// it does not affect safety: the node is off.
func (a *Agent) rebooted(ctx context.Context) error {
	if a.cfg.Reboot {
		_, _ = a.call(ctx, "on")
	}
	return nil
}

// Status asks the agent whether the node is switched on. If the state is Unknown, the error
// says why. The state is only Off if the agent also prints "Status: OFF": a broken program exits with 2 as well.
func (a *Agent) Status(ctx context.Context) (State, error) { return a.status(ctx, nil) }

// status is Status. switched is the output of an action=off that has succeeded; nil: none has. Such a success shows
// that the program works, so its exit status is enough then.
func (a *Agent) status(ctx context.Context, switched *output) (State, error) {
	out, err := a.call(ctx, "status")
	exit := exitOn
	if err != nil {
		failed, ok := errors.AsType[*exec.ExitError](err)
		if !ok || !failed.Exited() {
			return Unknown, err
		}
		exit = failed.ExitCode()
	}
	state := ParseStatus(exit, out.both())
	switch {
	case state == Unknown && (exit == exitOn || exit == exitOff):
		return Unknown, fmt.Errorf("%s: exit status %d contradicts the output %.80q", a.cfg.Program, exit, bytes.TrimSpace(out.both()))
	case state == Unknown:
		return Unknown, err
	case state == On || len(statusLines(out.stdout)) > 0:
		return state, nil
	case switched == nil:
		return Unknown, fmt.Errorf("%w: this exit status proves that the node is off only if the agent also prints "+
			"\"Status: OFF\", or if action=off has succeeded: run the agent by hand to see what it reports", err)
	}
	if line := complaint(out.both(), switched.both()); line != nil {
		return Unknown, fmt.Errorf("%s action=status exited with status 2 (off), but also printed the error %.200q: fix that "+
			"error, or make the agent print \"Status: OFF\"", a.cfg.Program, line)
	}
	return Off, nil
}

// Check reports whether the agent is installed, supports the actions that are needed, and reaches its device.
// It does not switch anything.
func (a *Agent) Check(ctx context.Context) error {
	out, err := a.call(ctx, "metadata")
	if err != nil {
		return err
	}
	m, err := ParseMetadata(out.stdout)
	if err != nil {
		return fmt.Errorf("%s: %w", a.cfg.Program, err)
	}
	if err := a.checkActions(m); err != nil {
		return err
	}
	_, err = a.call(ctx, "monitor")
	return err
}

// CheckActions returns an error if the agent's description of itself lacks an action that is needed. It does not log in to the device.
// An agent that gives no description passes, because a simple script can switch a node off without one.
func (a *Agent) CheckActions(ctx context.Context) error {
	out, _ := a.call(ctx, "metadata") // a failed call leaves no description
	if m, err := ParseMetadata(out.stdout); err == nil && len(m.Actions) > 0 {
		return a.checkActions(m)
	}
	return nil
}

func (a *Agent) checkActions(m Metadata) error {
	if lacks := m.lacks("off", "status"); lacks != "" {
		return fmt.Errorf("%s does not support the actions %s", a.cfg.Program, lacks)
	}
	return nil
}

// output is what one run of an agent has printed.
type output struct{ stdout, stderr []byte }

// both returns the lines of both streams.
func (o output) both() []byte { return slices.Concat(o.stdout, []byte("\n"), o.stderr) }

// call runs the agent once and returns its output. The error wraps an *exec.ExitError if the agent
// exited with a failure, and contains the last line of its stderr.
func (a *Agent) call(ctx context.Context, action string) (output, error) {
	ctx, cancel := context.WithTimeout(ctx, a.cfg.Timeout)
	defer cancel()
	program, err := programs.Find(ctx, a.cfg.Program)
	if err != nil {
		return output{}, fmt.Errorf("action=%s: %w", action, err)
	}
	cmd := exec.CommandContext(ctx, program)
	cmd.Stdin = strings.NewReader(a.input(action))
	out, said := &bounded{}, &bounded{}
	cmd.Stdout, cmd.Stderr, cmd.Dir = out, said, "/"
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	cmd.WaitDelay = time.Second // a child that keeps the pipes open must not block us
	if err = own.Start(cmd); err == nil {
		err = cmd.Wait()
	}
	if cmd.Process != nil {
		_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) // processes that the agent left behind
	}
	switch {
	case errors.Is(ctx.Err(), context.DeadlineExceeded):
		return output{}, fmt.Errorf("%s action=%s: killed after %v", a.cfg.Program, action, quote.Duration(a.cfg.Timeout))
	case ctx.Err() != nil:
		return output{}, fmt.Errorf("%s action=%s: %w", a.cfg.Program, action, ctx.Err())
	case err != nil && !errors.Is(err, exec.ErrWaitDelay): // that is exit status 0, with such a child
		return output{out.text, said.text}, fmt.Errorf("%s action=%s: %w", a.cfg.Program, action, programs.Said(err, lastLine(said.text)))
	}
	return output{out.text, said.text}, nil
}

// input returns the agent's standard input.
func (a *Agent) input(action string) string {
	var b strings.Builder
	fmt.Fprintf(&b, "action=%s\n", action)
	named := false
	for _, p := range a.cfg.Parameters {
		fmt.Fprintf(&b, "%s=%s\n", p.Key, p.Value)
		named = named || p.Key == "nodename"
	}
	if !named && a.cfg.Target != "" {
		fmt.Fprintf(&b, "nodename=%s\n", a.cfg.Target)
	}
	return b.String()
}

// bounded keeps the first maxOutput bytes written to it and discards the rest.
type bounded struct{ text []byte }

// Write never fails.
func (b *bounded) Write(p []byte) (int, error) {
	b.text = append(b.text, p[:min(len(p), maxOutput-len(b.text))]...)
	return len(p), nil
}

// lastLine returns the last line of an agent's output, escaped and shortened for an error message.
func lastLine(text []byte) string {
	lines := bytes.Split(bytes.TrimSpace(text), []byte("\n"))
	quoted := fmt.Sprintf("%.200q", lines[len(lines)-1])
	return quoted[1 : len(quoted)-1]
}
