package neighbour

import (
	"context"
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/executor"
	"github.com/solovip/solovip/internal/wait"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/vrrp/vip"
)

// retryAfter is the pause before listening on an interface again after a failure.
const retryAfter = 500 * time.Millisecond

// observers listen for other stations that use virtual addresses. There is one observer per link, because each
// packet on the link is shown to all of them.
type observers struct {
	stale bool // the claims or their addresses have changed
	on    map[observed]observer
}

// closeWithin is how long closing the sockets of all observers may take.
const closeWithin = 500 * time.Millisecond

// Close closes the sockets of all observers at the same time. The kernel needs some 10 ms for each, and when a process ends, it closes
// one after the other: with 250 interfaces that would last longer than a permission.
func (n *Prober) Close() {
	all := &n.observers
	for _, o := range all.on {
		o.end()
	}
	late := time.After(closeWithin)
	for _, o := range all.on {
		select {
		case <-o.ended:
		case <-late:
			return
		}
	}
}

// observed is what one observer listens to.
type observed struct {
	iface string
	six   bool // neighbour discovery; else ARP
	part  int  // number of the portion, of observedAtOnce addresses each
}

type observer struct {
	claims map[netip.Addr]string
	end    context.CancelFunc
	ended  chan struct{} // closed after its socket
}

// observedAtOnce is how many addresses one observer listens for. The kernel's socket filter has room for a few more.
const observedAtOnce = 1000

// Observe makes the observers listen for the addresses of all claims that have begun.
func (n *Prober) Observe() {
	if !n.observers.stale {
		return
	}
	n.observers.stale = false
	wanted, count := map[observed]map[netip.Addr]string{}, map[observed]int{}
	for c := range n.claims.Running() {
		for _, addr := range c.Settings.Addresses {
			on, a := observed{iface: addr.Interface, six: addr.Prefix.Addr().Is6()}, addr.Prefix.Addr()
			count[on]++
			on.part = (count[on] - 1) / observedAtOnce
			if wanted[on] == nil {
				wanted[on] = map[netip.Addr]string{}
			}
			wanted[on][a] = c.Name
		}
	}
	for on, o := range n.observers.on {
		if maps.Equal(o.claims, wanted[on]) {
			delete(wanted, on)
			continue
		}
		o.end()
		delete(n.observers.on, on)
	}
	for on, claims := range wanted {
		ctx, cancel := context.WithCancel(n.bg.Ctx)
		o := observer{claims, cancel, make(chan struct{})}
		n.observers.on[on] = o
		n.bg.Go(func() {
			defer close(o.ended)
			n.observeOn(ctx, on.iface, claims)
		})
	}
}

// observeOn listens on one interface, and starts again after a failure. While the loop is behind it drops what it
// hears, as the network may.
func (n *Prober) observeOn(ctx context.Context, iface string, claims map[netip.Addr]string) {
	emit := func(addr netip.Addr, station vip.MAC) {
		select {
		case n.bg.Events <- node.AddressSeen{Claim: claims[addr], Station: arbiter.Station{MAC: station.String(), Address: addr}}:
		default:
			n.bg.Log.Debug("a report of an address conflict was dropped, because the daemon is overloaded", "claim", claims[addr])
		}
	}
	addrs := slices.SortedFunc(maps.Keys(claims), netip.Addr.Compare)
	said := ""
	for ctx.Err() == nil {
		err := n.host.Kernel.Observe(ctx, iface, addrs, emit)
		if err != nil && err.Error() != said {
			said = err.Error()
			n.bg.Log.Warn("cannot listen for other hosts that use the VIPs; retrying", "interface", iface, "err", err)
		}
		wait.Pause(ctx, retryAfter)
	}
}

// Begin makes the next Observe look at the claims.
func (n *Prober) Begin(executor.Scope) { n.Reload() }

// End does the same.
func (n *Prober) End(executor.Scope) { n.Reload() }

// Reload does the same.
func (n *Prober) Reload() { n.observers.stale = true }
