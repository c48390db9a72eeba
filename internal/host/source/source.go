package source

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync/atomic"
	"syscall"

	"github.com/solovip/solovip/internal/host/urgent"
)

// Chooser leaves the source of a connection to the kernel, unless that would choose a virtual address. It is safe for concurrent use.
type Chooser struct {
	own     netip.Addr
	virtual atomic.Pointer[[]netip.Addr]
}

// New returns a Chooser for the node with this address in the cluster block.
func New(own netip.Addr) *Chooser { return &Chooser{own: own} }

// Avoid sets the virtual addresses.
func (c *Chooser) Avoid(virtual []netip.Addr) { c.virtual.Store(&virtual) }

// Dialer returns a dialer for TCP that follows the Chooser. With a nil Chooser the kernel always chooses.
// Its connections carry renewals, so they are marked as urgent, and their packets are kept small.
func (c *Chooser) Dialer() *net.Dialer {
	return &net.Dialer{ControlContext: c.prepare}
}

func (c *Chooser) prepare(ctx context.Context, network, address string, raw syscall.RawConn) error {
	urgent.LimitSegments(raw)
	if to, err := netip.ParseAddrPort(address); err == nil {
		urgent.Mark(raw, urgent.Between(netip.Addr{}, to.Addr()))
	}
	if c == nil {
		return nil
	}
	return c.bind(ctx, network, address, raw)
}

func (c *Chooser) isVirtual(a netip.Addr) bool {
	all := c.virtual.Load()
	return all != nil && slices.Contains(*all, a)
}

// bind binds a socket that is about to connect, if the kernel's choice is a virtual address.
func (c *Chooser) bind(ctx context.Context, _, address string, raw syscall.RawConn) error {
	probe, err := new(net.Dialer).DialContext(ctx, "udp", address) // this only looks up the route
	if err != nil {
		return nil //nolint:nilerr // the connection itself reports that there is no route
	}
	chosen, err := netip.ParseAddrPort(probe.LocalAddr().String())
	if _ = probe.Close(); err != nil || !c.isVirtual(chosen.Addr()) { // nothing was sent by it
		return err
	}
	to, err := netip.ParseAddrPort(address)
	if err != nil {
		return err
	}
	from, err := c.insteadOf(chosen.Addr(), to.Addr())
	if err != nil || !from.IsValid() {
		return err
	}
	var at syscall.Sockaddr = &syscall.SockaddrInet6{Addr: from.As16()}
	if from.Is4() {
		at = &syscall.SockaddrInet4{Addr: from.As4()}
	}
	if failed := raw.Control(func(fd uintptr) { err = syscall.Bind(int(fd), at) }); failed != nil { //nolint:gosec // a file descriptor
		return failed
	}
	return err
}

// insteadOf returns the address that replaces a virtual one on the way to a host: one of this host's own in that host's network, or else
// the address in the cluster block. It is invalid if there is none of that family: a connection from a virtual address is better than none.
func (c *Chooser) insteadOf(virtual, to netip.Addr) (netip.Addr, error) {
	all, err := net.InterfaceAddrs()
	if err != nil {
		return netip.Addr{}, fmt.Errorf("cannot find a source address other than the VIP %v: %w", virtual, err)
	}
	var near netip.Addr
	for _, a := range all {
		p, err := netip.ParsePrefix(a.String())
		if err == nil && p.Contains(to) && !c.isVirtual(p.Addr()) && (!near.IsValid() || p.Addr() == c.own) {
			near = p.Addr()
		}
	}
	if !near.IsValid() && c.own.Is4() == virtual.Is4() {
		return c.own, nil
	}
	return near, nil
}
