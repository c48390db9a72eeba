package neighbour

import (
	"context"
	"errors"
	"net/netip"
	"time"

	"github.com/solovip/solovip/checks/probe"
	"github.com/solovip/solovip/config/virtual"
	"github.com/solovip/solovip/node"
)

// The `reference` in the fencing block is an address outside the cluster, such as a router. A node pings it to find out whether the node
// itself has been cut off from the network. This file sends those pings.

// referenceLimit is how long the reference address may take to answer.
const referenceLimit = 400 * time.Millisecond

// AskReference pings the reference address in the background, and posts the result. A ping that cannot be sent counts as unanswered,
// because the fault is then on this node's side.
func (n *Prober) AskReference() {
	addr := n.claims.Settings().Config.Fencing.Reference
	n.bg.Go(func() {
		err := ping(n.bg.Ctx, addr, referenceLimit)
		if err != nil {
			n.bg.Limited.Info("the address set with `reference` in the fencing block does not answer pings",
				"reference", addr, "err", err)
		}
		n.bg.Post(node.ReferenceDone{Answers: err == nil})
	})
}

// ping sends one ICMP echo request, as PING_CHECK does, and waits for its answer.
func ping(ctx context.Context, addr netip.Addr, limit time.Duration) error {
	prober, err := probe.New(virtual.Checker{Check: virtual.PingCheck{}, Target: netip.AddrPortFrom(addr, 0)})
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	if outcome := prober.Probe(ctx); !outcome.OK {
		return errors.New(outcome.Why)
	}
	return nil
}
