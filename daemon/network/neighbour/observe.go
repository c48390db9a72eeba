package neighbour

import (
	"context"
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/daemon/executor"
	"github.com/solovip/solovip/internal/async/wait"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/vrrp/vip"
)

// This file listens to ARP and neighbour discovery, to notice other stations that use a VIP. An "observer" is a goroutine with one packet
// socket that does so on one link.

// retryAfter is the pause before listening on an interface again after a failure.
const retryAfter = 500 * time.Millisecond

// observers holds the running observers. The kernel passes each packet on a link to every observer of that link, so the claims on a link
// share an observer.
type observers struct {
	stale bool // the claims or their addresses have changed
	on    map[observed]observer
}

// closeWithin is how long closing the sockets of all observers may take.
const closeWithin = 500 * time.Millisecond

// Close closes the sockets of all observers in parallel. The kernel needs about 10 ms for each socket, and when a process exits, it closes
// them one after the other. With 250 interfaces, that would take longer than a permission lasts.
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

// observed identifies an observer by what it listens to.
type observed struct {
	iface string
	six   bool // true for IPv6 neighbour discovery, false for ARP
	part  int  // a link with more than observedAtOnce addresses has several observers, numbered from 0
}

type observer struct {
	claims map[netip.Addr]string // the claim of each address that it listens for
	end    context.CancelFunc
	ended  chan struct{} // closed when the observer has closed its socket
}

// observedAtOnce is how many addresses one observer listens for. The kernel's socket filter has room for a few more.
const observedAtOnce = 1000

// Observe starts and stops observers so that they cover the VIPs of all running claims, whether this node holds them or not. It does
// nothing unless the claims have changed.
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

// observeOn listens on one interface until ctx ends, and starts again after a failure. If the loop's queue is full, it drops what it hears,
// just as the network might have lost the packet.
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

// Begin makes the next call of Observe update the observers.
func (n *Prober) Begin(executor.Scope) { n.Reload() }

// End makes the next call of Observe update the observers.
func (n *Prober) End(executor.Scope) { n.Reload() }

// Reload makes the next call of Observe update the observers.
func (n *Prober) Reload() { n.observers.stale = true }
