package preflight

import (
	"fmt"
	"net"
	"net/netip"
	"slices"

	"github.com/vishvananda/netlink"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/daemon/probes/hostcheck"
)

// This file warns if the host's own address has been configured as a VIP.
//
// A node gives up its VIPs when it starts, and whenever another node holds them. If the operator has written the host's own address as a
// VIP, that takes the host off the network. Finding a VIP on the host proves nothing, because this node may simply be holding it. So there
// is a warning only if the host has no other address that would keep it connected.

// linkAddress is an address that an interface has.
type linkAddress struct {
	link   string
	prefix netip.Prefix
}

// connectivity is how this host is connected.
type connectivity struct {
	addresses []linkAddress // without loopback and link-local ones
	gateways  []netip.Addr
}

func readConnectivity() (c connectivity) {
	links, _ := net.Interfaces() // without a list there is nothing to warn of
	for _, link := range links {
		addrs, _ := link.Addrs()
		for _, a := range addrs {
			p, err := netip.ParsePrefix(a.String())
			if err == nil && p.Addr().IsGlobalUnicast() && link.Flags&net.FlagLoopback == 0 {
				c.addresses = append(c.addresses, linkAddress{link.Name, p})
			}
		}
	}
	routes, _ := netlink.RouteList(nil, netlink.FAMILY_ALL)
	for _, route := range routes {
		gateway, _ := netip.AddrFromSlice(route.Gw)
		if gateway.IsValid() && !slices.Contains(c.gateways, gateway.Unmap()) {
			c.gateways = append(c.gateways, gateway.Unmap())
		}
	}
	return c
}

// checkOwnAddress warns of each VIP that is the address on which this host's own connectivity depends.
func checkOwnAddress(cfg *config.Config, host connectivity) (found []config.Finding) {
	vips := map[netip.Addr]bool{}
	for _, vip := range hostcheck.VIPsOf(cfg) {
		vips[vip] = true
	}
	present := map[netip.Addr]linkAddress{}
	var own []linkAddress
	for _, a := range host.addresses {
		if vips[a.prefix.Addr()] {
			present[a.prefix.Addr()] = a
		} else {
			own = append(own, a)
		}
	}
	for _, a := range cfg.Static.Addresses {
		own = append(own, linkAddress{a.Interface, a.Prefix})
	}
	for _, in := range cfg.Instances {
		const ownerPriority = 255
		if in.Priority == ownerPriority && !cfg.Permits() {
			continue // an address owner keeps its address
		}
		for _, a := range slices.Concat(in.Addresses, in.Excluded) {
			vip, isPresent := present[a.Prefix.Addr()]
			if !isPresent || a.Unheld {
				continue
			}
			if why := dependence(in, vip, own, host.gateways); why != "" {
				found = append(found, ownAddressFinding(a, why))
			}
		}
	}
	return found
}

// dependence returns why the host needs a VIP that it currently has, or "" if it does not. own lists the host's addresses that are not
// VIPs.
func dependence(in config.Instance, vip linkAddress, own []linkAddress, gateways []netip.Addr) string {
	besideVIP := func(a linkAddress) bool { return a.link == vip.link && a.prefix.Addr().Is4() }
	switch {
	case len(own) == 0:
		return "this host has no address of its own besides it"
	case vip.link == in.Interface && vip.prefix.Addr().Is4() && !slices.ContainsFunc(own, besideVIP):
		return vip.link + " has no IPv4 address of its own besides it"
	case len(in.Extras.Routes) > 0:
		return "" // the routes that need the VIP may move with it
	}
	for _, gateway := range gateways {
		reaches := func(a linkAddress) bool { return a.prefix.Contains(gateway) }
		if reaches(vip) && !slices.ContainsFunc(own, reaches) {
			return "this host has no other address in the network of its gateway " + gateway.String()
		}
	}
	return ""
}

func ownAddressFinding(vip config.Address, why string) config.Finding {
	addr := vip.Prefix.Addr().String()
	return config.Finding{
		Pos: vip.Pos, Width: len(addr), Severity: config.Warning,
		Text: fmt.Sprintf("%s is a VIP, but %s: the host can lose its connection when solovip starts, "+
			"and whenever another node holds this VIP", addr, why),
		Remedy: "use a free address as the VIP, or first give this host another address of its own",
	}
}
