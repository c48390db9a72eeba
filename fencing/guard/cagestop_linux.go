package guard

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/solovip/solovip/internal/wait"
)

// An engine starts a killed container again if it has a restart policy. So the cgroups are kept empty until the engine has been told,
// however long it hangs. The stop is verified meanwhile.

// notice is the attempt to tell the engines that the containers have to stay stopped.
type notice struct {
	cancel context.CancelFunc
	done   chan struct{}
}

// strike kills the containers, and goes on emptying their cgroups. It needs only the kernel.
func (c *cages) strike() {
	if !c.none() {
		c.kill()
		c.sweeper.begin(c.kill)
	}
}

func (c *cages) kill() {
	for _, group := range c.groups() {
		if left, _ := group.processes(); len(left) > 0 { // an error shows again when the stop is verified
			group.kill()
			killAll(left)
		}
	}
}

// terminate asks the containers to end, in place of an engine that hangs.
func (c *cages) terminate() {
	for _, group := range c.groups() {
		left, _ := group.processes() // as above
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

// rest ends the sweeping and the telling. It is called before a start.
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

// end stops the containers that are left, or kills them with force. It returns nil if none runs, and errNotYet if one does.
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

// await waits for something that needs the engines, and reports whether it is done. It gives up on an engine that hangs.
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

// stop has the engines stop the containers that they run. The caller checks the effect.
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

// tell has the engines give up the killed containers, as soon as they answer. Then the sweeping ends.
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

// told makes one attempt. It reports false if an engine hangs. One that is stopped restarts nothing.
func (c *cages) told(ctx context.Context) bool {
	if err := c.ask(ctx); err != nil {
		return !errors.Is(err, errMute)
	}
	c.kill() // those that were not known before
	ctx, cancel := context.WithTimeout(ctx, engineLimit)
	defer cancel()
	_ = c.stop(ctx, "-t", "0") // one that has ended may be gone
	return ctx.Err() == nil
}
