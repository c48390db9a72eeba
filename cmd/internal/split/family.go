package split

import (
	"bytes"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"time"

	"github.com/vishvananda/netlink"
)

// answerWithin is how long neighbours have to answer.
const answerWithin = 300 * time.Millisecond

// OtherFamily returns the addresses of the other family that a host on one of this host's links has, as far as the kernel knows them by
// its MAC address. Adverts over IPv6 come from a link-local address, which no configuration names. For a host behind a router there are none.
func OtherFamily(peer netip.Addr) ([]netip.Addr, error) {
	links, err := LinksTo([]netip.Addr{peer})
	if err != nil || len(links) == 0 {
		return nil, nil //nolint:nilerr // a host without a route is on no link
	}
	link, err := netlink.LinkByName(links[0])
	if err != nil {
		return nil, fmt.Errorf("cannot find the interface that leads to %s: %w", peer, err)
	}
	meet(peer, link.Attrs().Index)
	known, err := netlink.NeighList(link.Attrs().Index, netlink.FAMILY_ALL)
	if err != nil {
		return nil, fmt.Errorf("cannot list the neighbours on %s: %w", links[0], err)
	}
	i := slices.IndexFunc(known, func(n netlink.Neigh) bool { return n.IP.Equal(peer.AsSlice()) && len(n.HardwareAddr) > 0 })
	if i < 0 {
		return nil, nil
	}
	var all []netip.Addr
	for _, n := range known {
		a, _ := netip.AddrFromSlice(n.IP)
		if a = a.Unmap(); a.IsValid() && a.Is4() != peer.Is4() && bytes.Equal(n.HardwareAddr, known[i].HardwareAddr) {
			all = append(all, a)
		}
	}
	return all, nil
}

// meet fills the kernel's table of neighbours: it sends one datagram to the peer, and one IPv6 echo request to the link. Errors only mean
// that the table stays as it is.
func meet(peer netip.Addr, link int) {
	const echoRequest = 128
	neighbour{peer, link}.solicit()
	conn, err := net.ListenIP("ip6:ipv6-icmp", nil)
	if err != nil {
		return
	}
	defer conn.Close()
	zone := strconv.Itoa(link) // package net caches the names of interfaces, whatever the namespace
	if _, err := conn.WriteToIP([]byte{echoRequest, 0, 0, 0, 0, 0, 0, 0}, &net.IPAddr{IP: net.IPv6linklocalallnodes, Zone: zone}); err != nil {
		return
	}
	err = conn.SetReadDeadline(time.Now().Add(answerWithin))
	for answer := make([]byte, 64); err == nil; { // nobody knows how many will answer
		_, _, err = conn.ReadFromIP(answer)
	}
}
