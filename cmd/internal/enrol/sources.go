package enrol

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"sync"
)

// The service recognises a host by the source address of its connection. The kernel does not always choose the address that the host has
// in the cluster: with IPv6 it prefers the newest address, which on the holder is the VIP. A host that joins does not know yet which of
// its addresses the service expects, so it tries them.

// sourcesAtOnce is how many addresses are tried side by side. A firewall may drop the packets of all but one, and each such attempt lasts
// until its timeout.
const sourcesAtOnce = 32

// refusalHeader tells the client whether another source address might be accepted.
const (
	refusalHeader  = "Solovip-Refused"
	refusedSource  = "source"
	refusedRequest = "request"
)

// unknownSourceError is a refusal by the service that a request from another address might not get.
type unknownSourceError struct{ error }

// finalError is the failure of a request that would fail from every address.
type finalError struct{ error }

// Unwrap returns the cause.
func (e finalError) Unwrap() error { return e.error }

// firstAccepted makes a request from the addresses of one round after the other, until one is accepted. If all attempts fail, the error is
// that of the most likely address, because the service's advice names that address.
func firstAccepted(rounds [][]netip.Addr, attempt func(from netip.Addr) (Host, error)) (Host, error) {
	var first error
	for _, round := range rounds {
		hosts := make([]Host, len(round))
		failures := make([]error, len(round))
		var running sync.WaitGroup
		for i, from := range round {
			running.Go(func() { hosts[i], failures[i] = attempt(from) })
		}
		running.Wait()
		if i := slices.Index(failures, nil); i >= 0 {
			return hosts[i], nil
		}
		for _, err := range failures {
			if final, is := errors.AsType[finalError](err); is {
				return Host{}, final.error
			}
		}
		first = cmp.Or(first, failures[0])
	}
	return Host{}, first
}

// rounds returns the addresses to try, the most likely first. Those of one round are tried side by side. An invalid address stands for
// the kernel's choice, which is preferred.
func (c Client) rounds(preferred, server netip.Addr, own []netip.Prefix) [][]netip.Addr {
	var near, far []netip.Addr
	for _, p := range own {
		addr := p.Addr()
		canReach := addr.Is4() == server.Is4() && !addr.IsLinkLocalUnicast() && addr.IsLoopback() == server.IsLoopback()
		switch {
		case !canReach, addr == preferred, slices.Contains(c.VIPs, addr):
		case p.Contains(preferred), p.Contains(server):
			near = append(near, addr)
		default:
			far = append(far, addr)
		}
	}
	byKernel := [][]netip.Addr{{{}}}
	others := slices.Collect(slices.Chunk(slices.Concat(near, far), sourcesAtOnce))
	if slices.Contains(c.VIPs, preferred) {
		return slices.Concat(others, byKernel)
	}
	return slices.Concat(byKernel, others)
}

// preferredSource returns the address from which the kernel would reach a host; invalid: there is no route. It sends nothing.
func preferredSource(to netip.Addr) netip.Addr {
	conn, err := new(net.Dialer).DialContext(context.Background(), "udp", netip.AddrPortFrom(to, Port).String())
	if err != nil {
		return netip.Addr{}
	}
	defer conn.Close()
	from, _ := netip.ParseAddrPort(conn.LocalAddr().String()) // it is that of a UDP socket
	return from.Addr().Unmap()
}

// localNetworks returns the addresses of this host, each with the length of its network.
func localNetworks() (all []netip.Prefix) {
	addrs, _ := net.InterfaceAddrs() // without a list, the kernel's choice is still tried
	for _, a := range addrs {
		if p, err := netip.ParsePrefix(a.String()); err == nil {
			all = append(all, p)
		}
	}
	return all
}
