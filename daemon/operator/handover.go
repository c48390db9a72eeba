package operator

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/solovip/solovip/daemon/peers/peercall"
	"github.com/solovip/solovip/internal/host/boottime"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/status"
)

// handover moves a claim to another node, or returns why that is not possible.
//
// If a peer holds the claim, the command is forwarded to that peer, but only if it names the target node. A command without a target would
// move the claim back if the operator typed it twice.
func (c *Commands) handover(ctx context.Context, claim, to string) (string, error) {
	if err := c.stoppable(ctx, claim); err != nil {
		return "", err
	}
	text, err := c.command(ctx, func(id uint64) node.Event { return node.Handover{ID: id, Claim: claim, To: to} })
	refused := err != nil && ctx.Err() == nil
	if !refused || to == "" || c.Peers == nil {
		return text, err
	}
	holder := holdingPeer(c.Snapshot(), claim)
	if holder == "" {
		return "", err
	}
	return c.forward(ctx, holder, claim, to)
}

// holdingPeer returns the name of the other node that holds the claim, or "" if no other node is known to hold it.
func holdingPeer(s status.Snapshot, claim string) string {
	for _, c := range s.Claims {
		isHolder := func(p status.Peer) bool { return p.Name == c.Holder }
		if c.Name == claim && slices.ContainsFunc(s.Peers, isHolder) {
			return c.Holder
		}
	}
	return ""
}

// forward passes a handover on to the holder.
func (c *Commands) forward(ctx context.Context, holder, claim, to string) (string, error) {
	text, err := c.Peers.Handover(ctx, holder, claim, to)
	switch {
	case errors.Is(err, peercall.ErrSilent):
		return "", fmt.Errorf("the holder %w; nothing was done: see `solovip status`, or run this command on %s", err, holder)
	case errors.Is(err, peercall.ErrUnconfirmed):
		return "", fmt.Errorf("the holder %w. The handover may have begun; if it has not begun yet, it will not begin later. "+
			"Check `solovip status`, or repeat this command", err)
	}
	return text, err
}

// Obey carries out a handover that another node has forwarded. It never forwards the command a second time.
func (c *Commands) Obey(ctx context.Context, o peercall.Order) (string, error) {
	c.bg.Log.Info("an operator on another node has requested a handover", "member", o.From, "claim", o.Claim, "to", o.To)
	inTime, cancel := context.WithTimeout(ctx, o.Until.Sub(boottime.Now()))
	defer cancel()
	if err := c.stoppable(inTime, o.Claim); err != nil {
		return "", err
	}
	return c.command(ctx, func(id uint64) node.Event { return node.Handover{ID: id, Claim: o.Claim, To: o.To, Until: o.Until} })
}
