package probe

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"sync/atomic"
	"time"

	"github.com/solovip/solovip/config/virtual"
	"github.com/solovip/solovip/internal/host/script"
	"github.com/solovip/solovip/lvs"
)

// miscGrace is how long to wait for a program to exit after its timeout. It is killed after a second. A
// program that hangs in the kernel, for example because of a dead file server, may never exit.
const miscGrace = 3 * time.Second

// miscProber implements MISC_CHECK: a program has to exit with status 0. With misc_dynamic, a status of 2 or
// more also means success and sets the weight to the status less 2, and 0 restores the configured weight.
type miscProber struct {
	check  virtual.MiscCheck
	script script.Script
	hung   atomic.Pointer[chan error] // for a program that could not be killed: receives its end
}

func newMisc(check virtual.MiscCheck) *miscProber {
	return &miscProber{check: check, script: script.Script{Args: check.Command.Args, User: check.User}}
}

func (p *miscProber) Probe(ctx context.Context) Outcome {
	return p.attempt(ctx, func(ctx context.Context) error { return p.script.Run(ctx, p.check.Timeout) })
}

// attempt runs the program, but does not wait for one that cannot be killed. Until that one has exited, no
// other is started. Otherwise their number would grow with each interval.
func (p *miscProber) attempt(ctx context.Context, run func(context.Context) error) Outcome {
	hangs := failed(fmt.Errorf("%s: hangs in the kernel and cannot be killed", p.check.Command.Args[0]))
	if hung := p.hung.Load(); hung != nil {
		select {
		case <-*hung: //nolint:errcheck // its result is no longer needed
			p.hung.Store(nil)
		default:
			return hangs
		}
	}
	ctx, cancel := context.WithTimeout(ctx, p.check.Timeout)
	defer cancel()
	ended := make(chan error, 1)
	go func() { ended <- run(ctx) }()
	select {
	case err := <-ended:
		return p.outcome(err)
	case <-ctx.Done():
	}
	grace := time.NewTimer(miscGrace)
	defer grace.Stop()
	select {
	case err := <-ended:
		return p.outcome(err)
	case <-grace.C:
		p.hung.Store(&ended)
		return hangs
	}
}

// outcome evaluates how the program has ended.
func (p *miscProber) outcome(err error) Outcome {
	if err == nil && p.check.Dynamic {
		return Outcome{OK: true, Adjust: lvs.Adjust{Kind: lvs.Add}} // resets an earlier weight
	}
	if err == nil {
		return Outcome{OK: true}
	}
	// The exit code is -1 if the program was killed.
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && p.check.Dynamic && exit.ExitCode() > 1 {
		return Outcome{OK: true, Adjust: lvs.Adjust{Kind: lvs.Set, Value: exit.ExitCode() - 2}}
	}
	if script.Unstarted(err) {
		err = unmadeError{err}
	}
	return failed(err)
}
