package operator

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/internal/boottime"
	"github.com/solovip/solovip/internal/daemon/background"
	"github.com/solovip/solovip/internal/daemon/eventlog"
	"github.com/solovip/solovip/internal/daemon/peercall"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/status"
)

// Commands has the commands that wait for the node's answer. It is safe for concurrent use.
type Commands struct {
	// These are set before the first command.
	Peers    *peercall.Client // nil without a cluster
	Snapshot func() status.Snapshot
	History  *eventlog.Log // gets the accepted commands; nil: nothing does

	bg        *background.Group
	stoppable Stoppable
	mu        sync.Mutex // guards the fields below
	last      uint64
	waiting   map[uint64]chan response
}

// Stoppable returns an error if the guarded services of a claim, or without a name those of any, could not be shown to be stopped.
type Stoppable func(ctx context.Context, claim string) error

// New returns Commands of which none waits.
func New(bg *background.Group, stoppable Stoppable) *Commands {
	return &Commands{bg: bg, stoppable: stoppable, waiting: map[uint64]chan response{}}
}

// Server returns a server for the control socket that has all commands.
func (c *Commands) Server() control.Server {
	return control.Server{
		Handover: c.handover, Standby: c.standby, TrustWitness: c.trustWitness, Take: c.take, Members: c.changeMembers,
		Fence: c.fence, ClearFence: c.clearFence, PauseGuards: c.pauseGuards, ClearGuard: c.clearGuard, ExcludeOthers: c.excludeOthers, Logger: c.bg.Log,
	}
}

// fence makes the node release a claim by force and stay out of it.
func (c *Commands) fence(ctx context.Context, claim string) (string, error) {
	return c.command(ctx, func(id uint64) node.Event { return node.FenceNow{ID: id, Claim: claim} })
}

// clearFence lets the node take part in a claim again, or in all of them.
func (c *Commands) clearFence(ctx context.Context, claim string) (string, error) {
	return c.command(ctx, func(id uint64) node.Event { return node.ClearFence{ID: id, Claim: claim} })
}

// response is the node's answer to an operator command.
type response struct {
	text string
	err  error
}

// standby turns standby on or off.
func (c *Commands) standby(ctx context.Context, on bool) (string, error) {
	if on {
		if err := c.stoppable(ctx, ""); err != nil {
			return "", err
		}
	}
	return c.command(ctx, func(id uint64) node.Event { return node.Standby{ID: id, On: on} })
}

// take makes this node hold a claim on the operator's word that the other nodes are off.
func (c *Commands) take(ctx context.Context, r control.TakeRequest) (string, error) {
	return c.command(ctx, func(id uint64) node.Event {
		return node.TakeClaim{ID: id, Claim: r.Claim, Off: r.Off, Forged: r.Forged}
	})
}

// pauseGuards pauses the guarded services of a claim, or ends that.
func (c *Commands) pauseGuards(ctx context.Context, r control.PauseRequest) (string, error) {
	return c.command(ctx, func(id uint64) node.Event {
		return node.PauseGuards{ID: id, Name: r.Name, For: time.Duration(r.ForMS) * time.Millisecond}
	})
}

func (c *Commands) clearGuard(ctx context.Context, r control.GuardRequest) (string, error) {
	return c.command(ctx, func(id uint64) node.Event { return node.ClearGuard{ID: id, Name: r.Name} })
}

func (c *Commands) excludeOthers(ctx context.Context, r control.GuardRequest) (string, error) {
	return c.command(ctx, func(id uint64) node.Event { return node.ExcludeOthers{ID: id, Name: r.Name} })
}

func (c *Commands) changeMembers(ctx context.Context, r control.MembersRequest) (string, error) {
	return c.command(ctx, func(id uint64) node.Event {
		return node.ChangeMembers{ID: id, Steps: r.Steps, Reset: r.Reset, Off: r.Off}
	})
}

// trustWitness makes the present etcd cluster count as the witness.
func (c *Commands) trustWitness(ctx context.Context) (string, error) {
	return c.command(ctx, func(id uint64) node.Event { return node.TrustWitness{ID: id} })
}

// command passes an operator command to the loop and waits for the node's answer.
func (c *Commands) command(ctx context.Context, event func(id uint64) node.Event) (string, error) {
	reply := make(chan response, 1)
	c.mu.Lock()
	c.last++
	id := c.last
	c.waiting[id] = reply
	c.mu.Unlock()
	defer func() {
		c.mu.Lock()
		delete(c.waiting, id)
		c.mu.Unlock()
	}()
	given := boottime.Now()
	select {
	case c.bg.Events <- event(id):
	case <-ctx.Done():
		return "", fmt.Errorf("the daemon is not accepting commands: %w", context.Cause(ctx))
	}
	select {
	case r := <-reply:
		if r.err == nil {
			c.record(event(id), given)
		}
		return r.text, r.err
	case <-ctx.Done():
		return "", fmt.Errorf("the daemon does not answer: %w", context.Cause(ctx))
	case <-c.bg.Ctx.Done():
		return "", fmt.Errorf("the node has stopped: %w", c.bg.Ctx.Err())
	}
}

// Respond passes the node's answer to the caller that waits for it.
func (c *Commands) Respond(a node.Respond) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if reply := c.waiting[a.ID]; reply != nil {
		reply <- response{a.Text, a.Err} // never blocks: the channel has room for the only answer
	}
}
