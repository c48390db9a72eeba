package operator

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/daemon/background"
	"github.com/solovip/solovip/daemon/peers/eventlog"
	"github.com/solovip/solovip/daemon/peers/peercall"
	"github.com/solovip/solovip/internal/host/boottime"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/status"
)

// Commands passes operators' commands to the node, and keeps track of those that wait for an answer. It is safe for concurrent use.
type Commands struct {
	// These fields have to be set before the first command.
	Peers    *peercall.Client // nil without a cluster
	Snapshot func() status.Snapshot
	History  *eventlog.Log // records the accepted commands; may be nil

	bg        *background.Group
	stoppable Stoppable
	mu        sync.Mutex               // guards the fields below
	last      uint64                   // the ID of the latest command
	waiting   map[uint64]chan response // by the ID of the command
}

// Stoppable returns an error if a claim's guarded services could not be stopped now, for example because systemd hangs. If claim is empty,
// it checks all claims. A handover and standby mode are refused after such an error.
type Stoppable func(ctx context.Context, claim string) error

// New returns a Commands with no command waiting.
func New(bg *background.Group, stoppable Stoppable) *Commands {
	return &Commands{bg: bg, stoppable: stoppable, waiting: map[uint64]chan response{}}
}

// Server returns a control server whose handlers pass the commands to the node.
func (c *Commands) Server() control.Server {
	return control.Server{
		Handover: c.handover, Standby: c.standby, TrustWitness: c.trustWitness, Take: c.take, Members: c.changeMembers,
		Fence: c.fence, ClearFence: c.clearFence, PauseGuards: c.pauseGuards, ClearGuard: c.clearGuard, ExcludeOthers: c.excludeOthers, Logger: c.bg.Log,
	}
}

// fence makes the node release a claim by force. The node does not take the claim again until the fencing is cleared.
func (c *Commands) fence(ctx context.Context, claim string) (string, error) {
	return c.command(ctx, func(id uint64) node.Event { return node.FenceNow{ID: id, Claim: claim} })
}

// clearFence lets the node take a claim again after a fencing. If claim is empty, it applies to all claims.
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

// take carries out a forced takeover, in which the operator confirms that the other nodes are powered off.
func (c *Commands) take(ctx context.Context, r control.TakeRequest) (string, error) {
	return c.command(ctx, func(id uint64) node.Event {
		return node.TakeClaim{ID: id, Claim: r.Claim, Off: r.Off, Forged: r.Forged}
	})
}

// pauseGuards pauses the supervision of guarded services, or resumes it if the duration is 0.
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

// trustWitness accepts the etcd cluster that answers now as the witness.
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
