package vip

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

// Port returns the index of an interface on which this host can send and receive. The error wraps ErrInterface if the interface
// is missing, or is a port of another one, such as a bridge or a bond: then everything that arrives there goes to that one.
func Port(iface string) (index int, err error) {
	link, err := netlink.LinkByName(iface)
	if err != nil {
		return 0, linkError(iface, err)
	}
	on := link.Attrs()
	if on.MasterIndex == 0 {
		return on.Index, nil
	}
	master, err := netlink.LinkByIndex(on.MasterIndex)
	switch {
	case err != nil:
		return 0, fmt.Errorf("cannot look up the master of interface %s: %w: %w", iface, err, ErrInterface)
	case master.Type() == "vrf": // only chooses the routing table
		return on.Index, nil
	}
	by := master.Attrs().Name
	return 0, fmt.Errorf("interface %s is a port of %s, which receives all of the port's traffic: use %s as the interface, "+
		"or detach %s from it: %w",
		iface, by, by, iface, ErrInterface)
}

// Own returns the addresses on an interface from which this host may send adverts, the best one first. For
// IPv4, addresses of global scope come before others, and the first address of a subnet before its secondary
// ones. For IPv6, link-local addresses come first (RFC 9568 section 5.1.2.1), or last if far says that the
// adverts have to be routed. While the best address is still in duplicate address detection, Own returns an error.
//
// virtual reports which addresses are not the host's own, such as a VIP that a previous run has left; nil:
// none. The error wraps ErrInterface if the interface is missing or has no suitable address yet.
func Own(iface string, six, far bool, virtual func(netip.Addr) bool) ([]netip.Addr, error) {
	link, err := netlink.LinkByName(iface)
	if err != nil {
		return nil, linkError(iface, err)
	}
	family, name, rank := netlink.FAMILY_V4, "IPv4", rank4
	if six {
		family, name, rank = netlink.FAMILY_V6, "IPv6", rank6(far)
	}
	socket, err := requestSocket()
	var list []listed
	if err == nil {
		defer socket.Close()
		list, err = addressesOn(socket, link.Attrs().Index, family)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot list addresses of %s: %w", iface, err)
	}
	slices.SortStableFunc(list, func(a, b listed) int { return cmp.Compare(rank(a), rank(b)) })
	var own []netip.Addr
	for _, entry := range list {
		switch addr := entry.prefix.Addr(); {
		case virtual != nil && virtual(addr):
		case !six || !untried(entry.flags):
			own = append(own, addr)
		case entry.flags&unix.IFA_F_DADFAILED == 0 && len(own) == 0:
			return nil, fmt.Errorf("interface %s is still checking its address %v (duplicate address detection): %w", iface, addr, ErrInterface)
		}
	}
	if len(own) == 0 {
		return nil, fmt.Errorf("interface %s has no %s address of its own: add one with `ip address add ADDRESS/LENGTH dev %s`: %w",
			iface, name, iface, ErrInterface)
	}
	return own, nil
}

// Lent returns those of the host's addresses from which it can send by an interface that lies on top of another one, such as a
// macvlan. A link-local IPv6 address has to be on that interface, too. The error wraps ErrInterface if there are none, or if the
// interface is missing or down.
func Lent(iface string, own []netip.Addr) ([]netip.Addr, error) {
	link, err := netlink.LinkByName(iface)
	if err != nil {
		return nil, linkError(iface, err)
	}
	if link.Attrs().Flags&net.FlagUp == 0 {
		return nil, fmt.Errorf("interface %s is down (the log says why it cannot be brought up): %w", iface, ErrInterface)
	}
	first := own[0]
	if !first.Is6() || !first.IsLinkLocalUnicast() {
		return own, nil
	}
	there, err := Own(iface, true, false, nil)
	if err != nil && !errors.Is(err, ErrInterface) {
		return nil, err
	}
	if own = slices.DeleteFunc(own, func(a netip.Addr) bool { return !slices.Contains(there, a) }); len(own) == 0 {
		return nil, fmt.Errorf("interface %s does not have the address %v yet (the log says why): %w", iface, first, ErrInterface)
	}
	return own, nil
}

func rank4(a listed) int {
	r := 0
	if a.scope != unix.RT_SCOPE_UNIVERSE {
		r += 2
	}
	if a.flags&unix.IFA_F_SECONDARY != 0 {
		r++
	}
	return r
}

// rank6 also puts deprecated and temporary addresses last.
func rank6(far bool) func(listed) int {
	return func(a listed) int {
		r := 0
		if (a.scope == unix.RT_SCOPE_LINK) == far {
			r += 2
		}
		if a.flags&(unix.IFA_F_DEPRECATED|unix.IFA_F_TEMPORARY) != 0 {
			r++
		}
		return r
	}
}

// untried reports whether the kernel does not use an IPv6 address: duplicate address detection is still
// running, or another station has the address (RFC 4862 section 5.4).
func untried(flags int) bool {
	return flags&(unix.IFA_F_TENTATIVE|unix.IFA_F_DADFAILED) != 0 && flags&unix.IFA_F_OPTIMISTIC == 0
}

// LocalAddresses returns all IPv4 and IPv6 addresses of this host, including loopback. They tell a node which
// member of a cluster it is.
func LocalAddresses() ([]netip.Addr, error) {
	list, err := net.InterfaceAddrs()
	if err != nil {
		return nil, fmt.Errorf("cannot list addresses of this host: %w", err)
	}
	var addrs []netip.Addr
	for _, entry := range list {
		ipNet, ok := entry.(*net.IPNet)
		if !ok {
			continue
		}
		if addr, ok := netip.AddrFromSlice(ipNet.IP); ok {
			addrs = append(addrs, addr.Unmap())
		}
	}
	return addrs, nil
}
