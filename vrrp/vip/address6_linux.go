package vip

import (
	"errors"
	"fmt"
	"math"
	"net"
	"net/netip"
	"time"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"
)

// ErrIPv6Off says that an interface accepts no IPv6 addresses, because IPv6 is disabled there.
var ErrIPv6Off = errors.New("IPv6 is disabled on the interface: see sysctl net.ipv6.conf")

// routeMetric is the metric of the route to the subnet of an IPv6 address, or of an IPv4 address on a virtual MAC. The kernel adds
// and removes that route with the address. The metric is greater than those that the kernel (256), `ip route` and systemd-networkd
// (1024) use. So the host's own route to the subnet is a separate one, which comes first and does not expire with our lifetime.
const routeMetric = 32768

// put6 adds an IPv6 address. The address is used at once, without duplicate address detection, because the
// permission already excludes other holders; keepalived does the same. Without Preferred it is "deprecated", so that the host
// uses its own source addresses, as with IPv4, unless it has none.
func (k *Kernel) put6(index int, a Address, seconds int, flags int) error {
	p := a.Prefix
	if there, untried, err := k.look6(index, p.Addr()); err == nil && untried {
		// Somebody has added it by hand, and another station had it. The kernel never uses such an address.
		if err := k.deleteAddress(index, there, true); err != nil && !errors.Is(err, unix.EADDRNOTAVAIL) {
			return err
		}
	}
	// When a permanent address is changed or removed, the kernel takes the first route to the subnet for that of the address, and
	// deletes it. So such an address gets no route where the host has one.
	var options uint32
	if seconds == 0 && k.hostRoutes(index, p) {
		options = unix.IFA_F_NOPREFIXROUTE
	}
	return k.send6(index, a, seconds, flags, options)
}

// send6 sends an IPv6 address to the kernel, with flags for the request and for the address.
func (k *Kernel) send6(index int, a Address, seconds, flags int, options uint32) error {
	p := a.Prefix
	valid := uint32(seconds)
	if valid == 0 {
		valid = math.MaxUint32 // for ever
	}
	message := nl.NewIfAddrmsg(unix.AF_INET6)
	message.Index, message.Prefixlen, message.Flags = uint32(index), uint8(p.Bits()), unix.IFA_F_NODAD
	request := k.request(unix.RTM_NEWADDR, flags|unix.NLM_F_CREATE|unix.NLM_F_ACK)
	request.AddData(message)
	request.AddData(nl.NewRtAttr(unix.IFA_LOCAL, p.Addr().AsSlice()))
	request.AddData(nl.NewRtAttr(unix.IFA_RT_PRIORITY, nl.Uint32Attr(routeMetric)))
	request.AddData(nl.NewRtAttr(unix.IFA_FLAGS, nl.Uint32Attr(unix.IFA_F_NODAD|options)))
	preferred := uint32(min(max(0, int64(a.Preferred/time.Second)), int64(valid)))
	life := nl.IfaCacheInfo{IfaCacheinfo: unix.IfaCacheinfo{Valid: valid, Prefered: preferred}} //nolint:misspell // the name is theirs
	request.AddData(nl.NewRtAttr(unix.IFA_CACHEINFO, life.Serialize()))
	_, err := request.Execute(unix.NETLINK_ROUTE, 0)
	if errors.Is(err, unix.EACCES) || noIPv6(err) {
		return fmt.Errorf("%w: %w", err, ErrIPv6Off)
	}
	return explain(err)
}

// look6 returns the prefix length with which an interface has an IPv6 address, and whether the kernel does not
// use the address yet or at all. It returns EADDRNOTAVAIL if the address is not there.
func (k *Kernel) look6(index int, addr netip.Addr) (p netip.Prefix, untried bool, err error) {
	message := nl.NewIfAddrmsg(unix.AF_INET6)
	message.Index = uint32(index)
	request := k.request(unix.RTM_GETADDR, 0)
	request.AddData(message)
	request.AddData(nl.NewRtAttr(unix.IFA_ADDRESS, addr.AsSlice()))
	messages, err := request.Execute(unix.NETLINK_ROUTE, unix.RTM_NEWADDR)
	if err != nil {
		return p, false, err
	}
	for _, data := range messages {
		if a, l, ok := parseAddress(data); ok && a.index == index && a.prefix.Addr() == addr {
			return a.prefix, l.untried, nil
		}
	}
	return p, false, unix.EADDRNOTAVAIL
}

// delete6 removes an IPv6 address with any prefix length. It returns EADDRNOTAVAIL if the address is not there.
func (k *Kernel) delete6(index int, addr netip.Addr) error {
	there, _, err := k.look6(index, addr)
	switch {
	case noIPv6(err):
		return unix.EADDRNOTAVAIL
	case err != nil:
		return err
	}
	// With the last address of a subnet the kernel deletes the first route to it. That is the host's own if the host has a /128, as
	// from DHCPv6. With noprefixroute it deletes none, and the route of this address expires by itself.
	if k.hostRoutes(index, there) {
		_ = k.send6(index, Address{Prefix: there}, 1, unix.NLM_F_REPLACE, unix.IFA_F_NOPREFIXROUTE) // the address has to go in any case
	}
	return k.deleteAddress(index, there, true)
}

// hostRoutes reports whether an interface has a route to the subnet that has not come with one of this program's addresses.
func (k *Kernel) hostRoutes(index int, p netip.Prefix) bool {
	if p.IsSingleIP() {
		return false
	}
	last := p.Addr().AsSlice() // the subnet's last address, which hardly anybody has
	for i, b := range net.CIDRMask(p.Bits(), p.Addr().BitLen()) {
		last[i] |= ^b
	}
	routes, err := k.routes.RouteGetWithOptions(last, &netlink.RouteGetOptions{OifIndex: index, FIBMatch: true})
	return err == nil && len(routes) == 1 && routes[0].Dst.String() == p.Masked().String() && routes[0].Priority != routeMetric
}

// noIPv6 reports whether the error comes from a kernel without IPv6.
func noIPv6(err error) bool {
	return errors.Is(err, unix.EOPNOTSUPP) || errors.Is(err, unix.EAFNOSUPPORT)
}
