package config

import (
	"net/netip"
	"slices"

	"github.com/solovip/solovip/config/syntax"
)

// MeshNetwork is a line mesh_network: a network that the mesh uses besides those of the VRRP interfaces, or does not use.
type MeshNetwork struct {
	Prefix netip.Prefix
	Off    bool
}

// NetworkOf returns the line with the longest prefix that contains the address; false: there is none.
func (c *Cluster) NetworkOf(a netip.Addr) (found MeshNetwork, ok bool) {
	for _, n := range c.Networks {
		if n.Prefix.Contains(a) && (!ok || n.Prefix.Bits() > found.Prefix.Bits()) {
			found, ok = n, true
		}
	}
	return found, ok
}

// readMeshNetwork reads mesh_network NETWORK, mesh_network NETWORK off, or mesh_network off.
func (l *loader) readMeshNetwork(c *Cluster, n *syntax.Node) {
	const form = `give a network such as 10.8.0.0/24; to keep mesh traffic away from that network, add "off" after it; ` +
		`"mesh_network off" turns off all additional networks`
	args := n.Args()
	off := args[len(args)-1].Text == "off"
	prefixes := []netip.Prefix{netip.PrefixFrom(netip.IPv4Unspecified(), 0), netip.PrefixFrom(netip.IPv6Unspecified(), 0)}
	switch p, err := netip.ParsePrefix(args[0].Text); {
	case len(args) > 2 || len(args) == 2 && !off:
		l.Fail(args[1], form, "mesh_network accepts only one network per line")
		return
	case len(args) == 1 && off:
	case err != nil || p.Addr().Is4In6():
		l.Fail(args[0], form, "mesh_network %s is not a network", quote(args[0].Text))
		return
	case !off && (p.Addr().IsLinkLocalUnicast() || p.Addr().IsLoopback() || p.Addr().IsMulticast()):
		l.Fail(args[0], "use a network in which each node has an ordinary unicast address",
			"the mesh cannot use the network %s, because it is link-local, loopback or multicast", p)
		return
	default:
		prefixes = []netip.Prefix{p.Masked()}
	}
	for _, p := range prefixes {
		if slices.ContainsFunc(c.Networks, func(o MeshNetwork) bool { return o.Prefix == p }) {
			l.Fail(args[0], "remove one of the two", "mesh_network %s is given twice", quote(args[0].Text))
			return
		}
		c.Networks = append(c.Networks, MeshNetwork{p, off})
	}
}
