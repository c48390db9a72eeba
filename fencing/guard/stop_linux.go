package guard

import (
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/internal/async/wait"
)

// leftoverLimit is how long processes may outlast a stop command that has succeeded, if that command is all that the guard says about the
// end of the service: there is no stop_timeout, no status command, no pid file, and no start command that stays in the foreground.
const leftoverLimit = 10 * time.Second

func (c *commands) stop(ctx context.Context, l limit) error {
	c.ending.Store(true)
	// The stop may be in the middle of a scan when its permission or its time ends. The first signal does not wait for that.
	defer onEnd(ctx, c.signalKnown)()
	_, _, at, _ := c.look() // an error shows again when the stop is verified
	commandDecides := l.time == NoLimit && !c.cfg.Status.isSet() && c.cfg.PIDFile == "" && at != phaseForeground
	if l.time == NoLimit {
		l.time = Patience
	}
	ctx, cancel := l.within(ctx)
	defer cancel()
	defer onEnd(ctx, c.signalKnown)()
	if (at == "" || !c.cfg.isAgent()) && c.stoppedAlready(ctx) { // an agent cleans up after a resource that has ended
		return c.finish()
	}
	stopErr := c.ask(ctx)
	if commandDecides && stopErr == nil {
		ctx, cancel = limit{"the time limit for processes left over after the stop command", leftoverLimit}.within(ctx)
		defer cancel()
	}
	short, cancel := limit{"stop_timeout", c.cfg.times.Load().stop}.within(ctx)
	defer cancel()
	if c.awaitStopped(short, stopErr) || ctx.Err() == nil && remind(c, stopErr) && c.awaitStopped(ctx, stopErr) {
		return c.finish()
	}
	if c.cfg.Status.isSet() && !c.hasProcesses() {
		c.cfg.Logger.Warn("the status command does not show the guarded service as stopped", "stop_command", stopErr, "why", context.Cause(ctx))
	} else {
		c.cfg.Logger.Warn("guarded service does not stop; killing it", "stop_command", stopErr, "why", context.Cause(ctx))
	}
	killErr := c.killFamily()
	short, cancel = c.cfg.times.Load().toKill().within(context.Background())
	defer cancel()
	_ = c.cages.end(short, true) // the effect is checked next
	return c.verify(stopErr, killErr)
}

// stoppedAlready checks the state before the stop command runs. The check gets only a part of the time, so
// that a hanging status command leaves enough for the stop command.
func (c *commands) stoppedAlready(ctx context.Context) bool {
	ctx, cancel := limit{"a quarter of stop_timeout", c.cfg.times.Load().stop / 4}.within(ctx)
	defer cancel()
	s, _ := c.state(ctx)
	return s == Stopped
}

// ask asks the service to stop, by the stop command, or by a signal if there is none or it has failed.
func (c *commands) ask(ctx context.Context) error {
	stopErr := errNoStop
	if c.cfg.Stop.isSet() {
		if stopErr = c.runStop(ctx); stopErr == nil {
			return nil
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.pidFamily != nil && !c.cfg.Stop.isSet() {
		// The main process stops the others.
		terminate(process{pid: c.pidFamily.leader, ticks: c.pidFamily.ticks})
		return stopErr
	}
	if c.rec != nil {
		if members, _, err := c.fam.look(); err == nil {
			c.fam.signal(members, unix.SIGTERM)
			c.fam.signal(members, unix.SIGCONT)
		}
	}
	return stopErr
}

// remind sends SIGTERM to what a stop command has left, as systemd does. It reports whether there is a reason to go on waiting.
func remind(c *commands, stopErr error) bool {
	members, _, _, _ := c.look() // the caller looks again
	if stopErr == nil {
		for _, p := range eldest(members) {
			terminate(p)
		}
	}
	return stopErr == nil || len(members) > 0
}

// terminate asks a process to end. One that a signal has stopped is continued, so that it can.
func terminate(p process) {
	signalOne(p, unix.SIGTERM)
	signalOne(p, unix.SIGCONT)
}

// runStop runs the stop command. Many stop commands fail if there is nothing to stop. So the exit status is
// ignored if no service was started.
func (c *commands) runStop(ctx context.Context) error {
	err := run(ctx, c.cfg.Stop.Args, c.cfg.timed(ctx, c.env(), 0), c.output("stop"))
	c.mu.Lock()
	defer c.mu.Unlock()
	if code, ok := exitCode(err); ok && !cannotRun(code) && c.rec == nil {
		return nil
	}
	return c.cfg.inWords(err)
}

// cannotRun reports whether a shell uses this exit status for a command that it could not run.
func cannotRun(code int) bool { return code == 126 || code == 127 }

// unknownPause is the least pause after a status command that could not tell. It may ask a provider that is failing.
const unknownPause = 500 * time.Millisecond

// awaitStopped waits until the service is verified to be stopped, or ctx ends.
func (c *commands) awaitStopped(ctx context.Context, stopErr error) bool {
	for pause := 5 * time.Millisecond; ; pause = c.nextLook(pause, 200*time.Millisecond) {
		s, err := c.state(ctx)
		if shown(c, s, err, stopErr) {
			return true
		}
		if stopErr != nil && (errors.Is(err, errNoStatus) || c.cfg.isAgent()) {
			return false // nothing can ever prove it
		}
		if s == Running && err == nil && c.hasProcesses() {
			pause = min(pause, 200*time.Millisecond) // no command is run while they live
		}
		if s == Unknown && c.cfg.Status.isSet() {
			pause = max(pause, unknownPause)
		}
		if !wait.Pause(ctx, pause) {
			return false
		}
	}
}

// shown reports whether the service is verified to be stopped: by its state or, if nothing else can tell, by
// the success of the stop command.
func shown(c *commands, s State, err, stopErr error) bool {
	if c.cfg.isAgent() {
		return agent{c}.shown(s, err, stopErr)
	}
	return s == Stopped || (errors.Is(err, errNoStatus) && stopErr == nil)
}

func (c *commands) kill(ctx context.Context) error {
	killErr := c.killFamily()
	ctx, cancel := c.cfg.times.Load().toKill().within(ctx)
	defer cancel()
	_ = c.cages.end(ctx, true) // the stop command would wait for them; the effect is checked below
	stopErr := errNoStop
	if c.cfg.Stop.isSet() && !gone(ctx, c) {
		if stopErr = c.runStop(ctx); stopErr == nil {
			c.awaitStopped(ctx, stopErr)
		}
	}
	return c.verify(stopErr, killErr)
}

// gone reports whether all processes of the service have exited. It does not run the status command, which
// might hang and use up the time for the stop command.
func gone(ctx context.Context, c *commands) bool {
	if c.cfg.Status.isSet() {
		return false
	}
	s, _ := c.state(ctx)
	return s == Stopped
}

// onEnd calls do as soon as ctx ends. The returned function cancels that, and waits for a call that has begun.
func onEnd(ctx context.Context, do func()) (cancel func()) {
	done := make(chan struct{})
	stop := context.AfterFunc(ctx, func() {
		defer close(done)
		do()
	})
	return func() {
		if !stop() {
			<-done
		}
	}
}

func (c *commands) signalKnown() {
	c.ending.Store(true)
	c.known.kill()
	c.cages.kill()
}

// killFamily kills the known processes, and then searches for the others.
func (c *commands) killFamily() error {
	c.signalKnown()
	c.cages.strike()
	c.mu.Lock()
	defer c.mu.Unlock()
	errs := []error{c.recover()}
	c.follow()
	for _, f := range c.families() {
		errs = append(errs, f.kill())
	}
	signalled := family{strays: c.known.survivors()}
	errs = append(errs, signalled.kill())
	return errors.Join(errs...)
}

// verify checks the state for the last time.
func (c *commands) verify(stopErr, killErr error) error {
	ctx, cancel := c.cfg.times.Load().toKill().within(context.Background())
	defer cancel()
	s, err := c.state(ctx)
	if shown(c, s, err, stopErr) {
		return c.finish()
	}
	if s == Running {
		err = errors.New("the service is still running")
	} else if s == Stopped {
		err = errors.New("a part of the service may still be running")
	}
	if stopErr != nil && !errors.Is(stopErr, errNoStop) {
		err = fmt.Errorf("%w; the stop command failed: %w", err, stopErr)
	}
	return errors.Join(fmt.Errorf("solovip cannot verify that the service has stopped: %w", err), killErr)
}

// finish records that the service is stopped.
func (c *commands) finish() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.rec != nil && c.rec.Cgroup != "" {
		c.wg.Go(c.rec.Cgroup.remove) // this may have to wait
	}
	c.rec, c.fam, c.pidFamily, c.child, c.awaited = nil, nil, nil, nil, false
	c.stopped = true
	c.known.forget()
	return forget(c.file)
}
