package guard

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/solovip/solovip/internal/async/wait"
)

// This file stops and kills the containers of a service, even if their engine (Docker, Podman or nerdctl) hangs.
//
// If a container has a restart policy, the engine starts it again after a kill. So a goroutine, the [sweeper], keeps killing whatever
// appears in the containers' cgroups until the engine has been told to stop the containers, however long that takes. Verifying the stop
// does not have to wait for that, because the cgroups show that nothing is running.

// notice is a background attempt to tell the engines that the containers must stay stopped.
type notice struct {
	cancel context.CancelFunc
	done   chan struct{}
}

// strike kills the containers, and starts the sweeper that keeps their cgroups empty. It does not depend on the engine.
func (c *cages) strike() {
	if !c.none() {
		c.kill()
		c.sweeper.begin(c.kill)
	}
}

func (c *cages) kill() {
	for _, group := range c.groups() {
		if left, _ := group.processes(); len(left) > 0 { // if this fails, verifying the stop will report the error
			group.kill()
			killAll(left)
		}
	}
}

// terminate sends SIGTERM to the containers' main processes. It is used when the engine hangs, and cannot do that itself.
func (c *cages) terminate() {
	for _, group := range c.groups() {
		left, _ := group.processes() // the error is ignored as in kill
		for _, p := range eldest(left) {
			terminate(p)
		}
	}
}

func (c *cages) groups() []cgroup {
	if all := c.known.Load(); all != nil {
		return *all
	}
	return nil
}

// rest stops the sweeper, and cancels the notice to the engines. It is called before a start, because both would end the newly started
// containers.
func (c *cages) rest() {
	c.mu.Lock()
	t := c.telling
	c.telling = nil
	c.mu.Unlock()
	if t != nil {
		t.cancel()
		<-t.done
	}
	c.sweeper.rest()
}

// end stops the remaining containers, or kills them if force is set. It returns nil if none is running any more, and errNotYet if one is.
func (c *cages) end(ctx context.Context, force bool) error {
	if c.none() {
		return nil
	}
	if force || c.sweeper.sweeps() {
		c.strike()
		c.await(ctx, c.tell().done)
	} else if c.await(ctx, c.inquire().done) && c.ask(ctx) == nil {
		_ = c.stop(ctx) // the effect is checked next
	}
	running, unsure, err := c.scan()
	if unsure && c.muteFor() >= engineSlow {
		return fmt.Errorf("some containers may still be running, and the container engine %w", errMute)
	} else if unsure {
		running, err = c.look(ctx)
	}
	if err == nil && len(running) > 0 {
		return fmt.Errorf("%w for the container %s", errNotYet, strings.Join(running, ", "))
	}
	return err
}

// await waits for an operation that depends on the engines, and reports whether it has finished. It gives up when an engine has not
// answered for engineSlow.
func (c *cages) await(ctx context.Context, done <-chan struct{}) bool {
	const look = engineSlow / 20
	for ctx.Err() == nil && c.muteFor() < engineSlow {
		select {
		case <-done:
			return true
		case <-ctx.Done():
		case <-time.After(look):
		}
	}
	return false
}

// stop tells the engines to stop the service's active containers. The caller has to verify the result.
func (c *cages) stop(ctx context.Context, options ...string) (err error) {
	c.mu.Lock()
	active := map[*containers][]string{}
	for id, one := range c.own {
		if one.active() {
			active[one.by] = append(active[one.by], id)
		}
	}
	c.mu.Unlock()
	for by, ids := range active {
		_, failed := by.ask(ctx, by.program(), append(append([]string{"stop"}, options...), ids...)...)
		err = errors.Join(err, failed)
	}
	return err
}

// tell starts to tell the engines to stop the killed containers, and keeps trying in the background until they answer. After that nothing
// will restart the containers, so the sweeper is stopped too.
func (c *cages) tell() *notice {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.telling != nil {
		return c.telling
	}
	ctx, cancel := context.WithCancel(context.Background())
	t := &notice{cancel, make(chan struct{})}
	c.telling = t
	go func() {
		defer close(t.done)
		defer cancel()
		for again := true; again; {
			again = !c.told(ctx) && wait.Pause(ctx, engineSlow)
		}
		c.sweeper.rest()
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.telling == t {
			c.telling = nil
		}
	}()
	return t
}

// told makes one attempt for tell. It returns false if an engine hangs. An engine that is not running counts as told, because it restarts
// nothing.
func (c *cages) told(ctx context.Context) bool {
	if err := c.ask(ctx); err != nil {
		return !errors.Is(err, errMute)
	}
	c.kill() // the answer may have named containers that were not known before
	ctx, cancel := context.WithTimeout(ctx, engineLimit)
	defer cancel()
	_ = c.stop(ctx, "-t", "0") // this may fail for a container that has already been removed
	return ctx.Err() == nil
}
