package rpfilter

import (
	"fmt"
	"net"
	"net/netip"
	"slices"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/vrrp/holding"
)

const (
	// MostRoutes is how many routes of one family the main table may have. With more, Main returns an error.
	MostRoutes = 256
	// firstTable and the index of an interface add up to the number of its table.
	firstTable = 1_120_000_000
	// preference puts the rules just before the one for the main table, and so behind the host's own.
	preference = 32765
)

// Main returns the routes of the main table for one family.
func Main(six bool) ([]netlink.Route, error) {
	family := netlink.FAMILY_V4
	if six {
		family = netlink.FAMILY_V6
	}
	var all []netlink.Route
	err := netlink.RouteListFilteredIter(family, &netlink.Route{Table: unix.RT_TABLE_MAIN}, netlink.RT_FILTER_TABLE, func(r netlink.Route) bool {
		if to := prefix(r.Dst); to.IsValid() && !to.Addr().IsLinkLocalUnicast() && !to.Addr().IsMulticast() {
			all = append(all, r)
		}
		return len(all) <= MostRoutes
	})
	switch {
	case err != nil:
		return nil, fmt.Errorf("cannot list routes: %w", err)
	case len(all) > MostRoutes:
		return nil, fmt.Errorf("the reverse-path filter workaround supports at most %d routes, but the main table has more",
			MostRoutes)
	}
	return all, nil
}

// Path is the way back from one interface with a virtual MAC, for one family.
type Path struct {
	table  int
	routes []holding.Route
}

// PathOf returns a table like main, in which what leads by the base of the link leads by the link. All other destinations are left to main.
func PathOf(l holding.Link, main []netlink.Route) (Path, error) {
	link, err := netlink.LinkByName(l.Name)
	if err != nil {
		return Path{}, fmt.Errorf("cannot look up interface %s: %w", l.Name, err)
	}
	own, base := link.Attrs().Index, link.Attrs().ParentIndex
	p := Path{table: firstTable + own}
	var direct, rest []holding.Route // the kernel accepts a gateway only after the route to it
	for _, r := range main {
		to := holding.Route{To: prefix(r.Dst), Table: p.table, Priority: r.Priority, Protocol: holding.ProtocolKeepalived, Append: true}
		for _, hop := range append([]*netlink.NexthopInfo{{LinkIndex: r.LinkIndex, Gw: r.Gw, Flags: r.Flags}}, r.MultiPath...) {
			if via, _ := netip.AddrFromSlice(hop.Gw); (hop.LinkIndex == base || hop.LinkIndex == own) && r.Via == nil {
				to.Hops = append(to.Hops, holding.Hop{Via: via.Unmap(), Interface: l.Name, Onlink: hop.Flags&unix.RTNH_F_ONLINK != 0})
			}
		}
		if r.MTU != 0 {
			to.Metrics = map[string]int{"mtu": r.MTU}
		}
		switch {
		case len(to.Hops) == 0:
			to.Type = "throw"
			rest = append(rest, to)
		case to.Hops[0].Via.IsValid():
			rest = append(rest, to)
		default:
			to.Scope = int(r.Scope)
			direct = append(direct, to)
		}
	}
	p.routes = slices.Concat(direct, rest)
	return p, nil
}

// From returns the routes and rules by which the answers from these addresses take the path.
func (p Path) From(addrs []netip.Addr) holding.Extras {
	if len(addrs) == 0 || len(p.routes) == 0 {
		return holding.Extras{}
	}
	e := holding.Extras{Routes: p.routes}
	for _, a := range addrs {
		e.Rules = append(e.Rules, holding.Rule{
			IPv6: a.Is6(), From: netip.PrefixFrom(a, a.BitLen()), Priority: preference, Table: p.table, Protocol: holding.ProtocolKeepalived,
		})
	}
	return e
}

func prefix(n *net.IPNet) netip.Prefix {
	if n == nil {
		return netip.Prefix{}
	}
	addr, _ := netip.AddrFromSlice(n.IP)
	bits, of := n.Mask.Size()
	if of == 8*net.IPv4len {
		addr = addr.Unmap()
	}
	return netip.PrefixFrom(addr, bits)
}
