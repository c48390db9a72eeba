package split

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

const macLength = 6

// MACOf returns the MAC address that answers for a host on one of this host's links; nil: the host is behind a router, or silent.
// With proxy ARP it is a router's, so compare it with RouterMACs. It may send the host one datagram.
func MACOf(host netip.Addr) (net.HardwareAddr, error) {
	links, err := LinksTo([]netip.Addr{host})
	if err != nil || len(links) == 0 {
		return nil, nil //nolint:nilerr // a host without a route is on no link
	}
	link, err := netlink.LinkByName(links[0])
	if err != nil {
		return nil, fmt.Errorf("cannot find the interface that leads to %s: %w", host, err)
	}
	return neighbour{host.WithZone(""), link.Attrs().Index}.resolve()
}

// RouterMACs returns the MAC addresses of the next hops in all routing tables. It may send each of them one datagram.
func RouterMACs() ([]net.HardwareAddr, error) {
	var routers []neighbour
	add := func(gateway net.IP, via netlink.Destination, link int) {
		if otherFamily, ok := via.(*netlink.Via); ok {
			gateway = otherFamily.Addr
		}
		addr, ok := netip.AddrFromSlice(gateway)
		router := neighbour{addr.Unmap(), link}
		if ok && !slices.Contains(routers, router) {
			routers = append(routers, router)
		}
	}
	anyTable := &netlink.Route{Table: unix.RT_TABLE_UNSPEC}
	err := netlink.RouteListFilteredIter(netlink.FAMILY_ALL, anyTable, netlink.RT_FILTER_TABLE, func(r netlink.Route) bool {
		add(r.Gw, r.Via, r.LinkIndex)
		for _, hop := range r.MultiPath {
			add(hop.Gw, hop.Via, hop.LinkIndex)
		}
		return true
	})
	if err != nil {
		return nil, fmt.Errorf("cannot list the routes: %w", err)
	}
	var macs []net.HardwareAddr
	for _, router := range routers {
		mac, err := router.resolve()
		if err != nil {
			return nil, err
		}
		if mac != nil {
			macs = append(macs, mac)
		}
	}
	return macs, nil
}

// neighbour is an address on the interface with this index.
type neighbour struct {
	addr netip.Addr
	link int
}

// resolve returns the neighbour's MAC address; nil: it does not answer.
func (n neighbour) resolve() (net.HardwareAddr, error) {
	const patience = time.Second // Linux delays an answer by proxy for up to 0.8 s
	mac, err := n.known()
	if mac != nil || err != nil {
		return mac, err
	}
	n.solicit()
	deadline := time.Now().Add(patience)
	for mac == nil && err == nil && time.Now().Before(deadline) {
		time.Sleep(patience / 100)
		mac, err = n.known()
	}
	return mac, err
}

// known returns the MAC address in the kernel's table; nil: there is none.
func (n neighbour) known() (net.HardwareAddr, error) {
	table, err := netlink.NeighList(n.link, netlink.FAMILY_ALL)
	if err != nil {
		return nil, fmt.Errorf("cannot look up the MAC address of %s: %w", n.addr, err)
	}
	for _, entry := range table {
		if entry.IP.Equal(n.addr.AsSlice()) && len(entry.HardwareAddr) == macLength {
			return entry.HardwareAddr, nil
		}
	}
	return nil, nil
}

// solicit makes the kernel ask for the neighbour. An error only means that its table stays as it is.
func (n neighbour) solicit() {
	const discard = 9
	to := n.addr.WithZone(strconv.Itoa(n.link)) // package net caches the names of interfaces, whatever the namespace
	if conn, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(netip.AddrPortFrom(to, discard))); err == nil {
		_, _ = conn.Write(nil)
		_ = conn.Close()
	}
}
