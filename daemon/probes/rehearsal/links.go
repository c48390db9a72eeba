package rehearsal

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"maps"
	"net/netip"
	"slices"

	"github.com/vishvananda/netlink"

	"github.com/solovip/solovip/daemon/settings"
	"github.com/solovip/solovip/vrrp/vip"
)

// This file chooses the targets to probe on each link that has VIPs.

// links describes the links that have VIPs. It also lists the VIPs and the nodes' addresses, which must not be used as targets.
type links struct {
	claims map[link]map[string]bool
	// virtual has all VIPs. On a pair of gateways the default router may be a VIP, which would answer only the backup.
	virtual   map[netip.Addr]bool
	nodes     map[netip.Addr]bool
	reference netip.Addr
	lowest    map[link]claimed
}

// link is an interface together with an address family. For a VIP on a virtual MAC, it is the underlying interface.
type link struct {
	name string
	six  bool
}

func linksOf(s *settings.Settings) links {
	all := links{claims: map[link]map[string]bool{}, virtual: map[netip.Addr]bool{}, nodes: map[netip.Addr]bool{}, reference: s.Config.Fencing.Reference}
	all.lowest = map[link]claimed{}
	bases := map[string]string{}
	for _, in := range s.Instances {
		for _, l := range in.Links {
			bases[l.Name] = l.Base
		}
	}
	for name, c := range s.Claims {
		for _, a := range c.Addresses {
			on := link{cmp.Or(bases[a.Interface], a.Interface), a.Prefix.Addr().Is6()}
			if all.claims[on] == nil {
				all.claims[on] = map[string]bool{}
			}
			all.claims[on][name], all.virtual[a.Prefix.Addr()] = true, true
			all.noteLowest(on, claimed{a.Prefix.Addr(), name})
		}
	}
	for _, m := range s.Node.Members.List {
		all.nodes[m.Address] = !m.Witness
	}
	return all
}

// claimed is a VIP with the name of its claim.
type claimed struct {
	address netip.Addr
	claim   string
}

func (l links) noteLowest(on link, c claimed) {
	lowest, known := l.lowest[on]
	if !known || cmp.Or(c.address.Compare(lowest.address), cmp.Compare(c.claim, lowest.claim)) < 0 {
		l.lowest[on] = c
	}
}

// identity returns the address under which all nodes report a target, so that they can compare their results.
//
// A link-local address such as fe80::1 exists on many links, and needs a zone. The interface's name will not do, because the name may
// differ between the nodes. So the zone is derived from the link's lowest VIP.
func (l links) identity(q question) netip.Addr {
	if !q.target.IsLinkLocalUnicast() {
		return q.target
	}
	lowest := l.lowest[q.link]
	sum := crc32.ChecksumIEEE(append(lowest.address.AsSlice(), lowest.claim...))
	return q.target.WithZone(fmt.Sprintf("%08x", sum))
}

// question describes one probe: the link, the target on it, and the source address that this host uses.
type question struct {
	link
	target, from netip.Addr
}

// maxTargets limits the probe traffic, and the size of the node's reports.
const maxTargets = 16

// questions returns a probe for the default router of each link, and one for the reference address if that is on such a link. It asks the
// kernel for single routes instead of listing them all, because a router's table may have a million entries.
func (l links) questions() (all []question) {
	for _, on := range slices.SortedFunc(maps.Keys(l.claims), func(a, b link) int { return cmp.Compare(a.name, b.name) }) {
		far := netip.AddrFrom4([4]byte{203, 0, 113, 254}) // reserved for documentation, so only a default route leads there
		if on.six {
			far = netip.AddrFrom16([16]byte{0x20, 0x01, 0x0d, 0xb8, 0xff, 0xff, 0xff, 0xff, 15: 1})
		}
		var targets []netip.Addr
		if routes, _ := netlink.RouteGetWithOptions(far.AsSlice(), &netlink.RouteGetOptions{Oif: on.name}); len(routes) > 0 { // no route, no router
			router, _ := netip.AddrFromSlice(routes[0].Gw)
			targets = append(targets, router.Unmap())
		}
		if l.reference.IsValid() && l.reference.Is6() == on.six && !slices.Contains(targets, l.reference) && leadsTo(on.name, l.reference) {
			targets = append(targets, l.reference)
		}
		for _, target := range targets {
			if !target.IsValid() || target.Is6() != on.six || l.virtual[target] || l.nodes[target] || len(all) == maxTargets {
				continue
			}
			// Without an address of its own on the link, this host cannot send a probe.
			if own, err := vip.Own(on.name, on.six, false, func(a netip.Addr) bool { return l.virtual[a] }); err == nil {
				all = append(all, question{on, target, own[0]})
			}
		}
	}
	return all
}

// leadsTo reports whether the host reaches an address on this interface without a router.
func leadsTo(iface string, addr netip.Addr) bool {
	routes, err := netlink.RouteGet(addr.AsSlice())
	if err != nil || len(routes) == 0 || routes[0].Gw != nil {
		return false
	}
	by, err := netlink.LinkByIndex(routes[0].LinkIndex)
	return err == nil && by.Attrs().Name == iface
}
