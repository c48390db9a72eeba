package peercall

import (
	"context"
	"errors"
	"time"

	"github.com/solovip/solovip/internal/boottime"
	"github.com/solovip/solovip/internal/daemon/rollout"
)

// planWithin is a little more than a node takes to read its files.
const planWithin = 32 * time.Second

// Reloads is a node's own part in `solovip reload --all`.
type Reloads interface {
	PlanFor(ctx context.Context, caller string) (rollout.Plan, error)
	// LoadFor must not begin after until, which is on the boot clock.
	LoadFor(caller, plan string, until time.Time) error
	Progress(ctx context.Context, plan string) (rollout.Progress, error)
}

// ErrNoMeshKey refuses `solovip reload --all` where anybody could send its orders.
var ErrNoMeshKey = errors.New("`solovip reload --all` needs a cluster with a mesh key; " +
	"run `solovip reload` on each node instead, ending with the holder")

// Peer is another node in `solovip reload --all`.
type Peer struct {
	Client *Client
	Name   string
}

// Plan implements [rollout.Node].
func (p Peer) Plan(ctx context.Context) (rollout.Plan, error) {
	// A quick question comes first, so that a dead node is told from a slow preview.
	if _, err := p.Progress(ctx, ""); err != nil {
		return rollout.Plan{}, err
	}
	r, err := p.Client.call(ctx, p.Name, planWithin, call{Method: methodPlan})
	return r.Plan, err
}

// Load implements [rollout.Node].
func (p Peer) Load(ctx context.Context, plan string) error {
	_, err := p.Client.order(ctx, p.Name, call{Method: methodLoad, Plan: plan})
	return err
}

// Progress implements [rollout.Node].
func (p Peer) Progress(ctx context.Context, plan string) (rollout.Progress, error) {
	r, err := p.Client.call(ctx, p.Name, 2*readWithin, call{Method: methodProgress, Plan: plan})
	return r.Progress, err
}

// handleReload answers the three calls of a Peer.
func (s *Server) handleReload(ctx context.Context, from string, c call) (r reply, err error) {
	switch {
	case s.Reloads == nil:
		err = ErrNoMeshKey
	case c.Method == methodPlan:
		r.Plan, err = s.Reloads.PlanFor(ctx, from)
	case c.Method == methodProgress:
		r.Progress, err = s.Reloads.Progress(ctx, c.Plan)
	default:
		until, valid := s.tickets.redeem(boottime.Now(), ticket{from, c.Ticket})
		if !valid {
			return r, errNoTicket
		}
		err = s.Reloads.LoadFor(from, c.Plan, until)
	}
	return r, err
}
