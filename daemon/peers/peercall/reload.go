package peercall

import (
	"context"
	"errors"
	"time"

	"github.com/solovip/solovip/daemon/reload/rollout"
	"github.com/solovip/solovip/internal/host/boottime"
)

// This file has both sides of the calls with which `solovip reload --all` previews, starts and follows the reload of another node.

// planWithin is the timeout for a preview of a reload. It is a little longer than a node may take to read its configuration files.
const planWithin = 32 * time.Second

// Reloads is what a node does for `solovip reload --all` when the command runs on another node: see package rollout.
type Reloads interface {
	PlanFor(ctx context.Context, caller string) (rollout.Plan, error)
	// LoadFor must not begin the reload after until, which is a time on the boot clock.
	LoadFor(caller, plan string, until time.Time) error
	Progress(ctx context.Context, plan string) (rollout.Progress, error)
}

// ErrNoMeshKey is the reason for refusing `solovip reload --all` in a cluster without a mesh key, where anybody could send its orders.
var ErrNoMeshKey = errors.New("`solovip reload --all` needs a cluster with a mesh key; " +
	"run `solovip reload` on each node instead, ending with the holder")

// Peer represents another node in `solovip reload --all`, and turns each step into a call to that node.
type Peer struct {
	Client *Client
	Name   string
}

// Plan implements [rollout.Node].
func (p Peer) Plan(ctx context.Context) (rollout.Plan, error) {
	// A preview may take half a minute. A quick call comes first, so that a dead node is noticed without waiting that long.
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

// handleReload answers the three calls that a [Peer] makes.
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
