package preset

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
)

// An operator gives `solovip init` only the VIPs (the preset), because interfaces may have different names on each node. This file finds
// the interface and the prefix length for each VIP on the node that is joining.

// Network is an address of a host, with the length of its prefix.
type Network struct {
	Interface string
	Prefix    netip.Prefix
}

// Instance is a vrrp_instance to be written: the VIPs of one address family on one interface.
type Instance struct {
	Interface string
	VIPs      []netip.Prefix
	Peers     []netip.Addr // the other nodes, if the interface has no multicast and adverts have to be sent to each of them
}

// Is6 reports whether the VIPs are IPv6 addresses.
func (in Instance) Is6() bool { return in.VIPs[0].Addr().Is6() }

// Place groups the VIPs into instances, by the interface whose network contains each one. networks lists the host's addresses, and self is
// its address in the cluster. Place returns an error with a remedy if a VIP fits no interface, or if the choice is ambiguous.
func (p Preset) Place(networks []Network, self netip.Addr) (all []Instance, err error) {
	for _, v := range p.VIPs {
		network, err := networkOf(v.Addr, networks, self)
		if err != nil {
			return nil, err
		}
		prefix, err := v.within(network)
		if err != nil {
			return nil, err
		}
		i := slices.IndexFunc(all, func(in Instance) bool { return in.Interface == network.Interface && in.Is6() == v.Addr.Is6() })
		if i < 0 {
			i = len(all)
			all = append(all, Instance{Interface: network.Interface})
		}
		all[i].VIPs = append(all[i].VIPs, prefix)
	}
	return all, nil
}

// networkOf returns the smallest network that contains the VIP. If several interfaces are in that network, it picks the one that has the
// address self.
func networkOf(vip netip.Addr, networks []Network, self netip.Addr) (Network, error) {
	var fitting []Network
	var shown []string
	for _, n := range networks {
		if n.Prefix.Addr() == vip {
			return n, fmt.Errorf("this host already has the VIP %v on %s: remove it from the interface, "+
				"and from the host's network configuration",
				vip, n.Interface)
		}
		if n.Prefix.Contains(vip) {
			fitting = append(fitting, n)
		}
		shown = append(shown, fmt.Sprintf("%v on %s", n.Prefix, n.Interface))
	}
	if len(fitting) == 0 {
		return Network{}, fmt.Errorf("no interface of this host is in the network of the VIP %v (the host has %s): "+
			"correct the VIP, or give an interface an address in that network",
			vip, strings.Join(shown, ", "))
	}
	best := slices.MaxFunc(fitting, func(a, b Network) int { return a.Prefix.Bits() - b.Prefix.Bits() })
	fitting = slices.DeleteFunc(fitting, func(n Network) bool { return n.Prefix.Bits() < best.Prefix.Bits() })
	if i := slices.IndexFunc(fitting, func(n Network) bool { return n.Prefix.Addr() == self }); i >= 0 {
		return fitting[i], nil
	}
	if i := slices.IndexFunc(fitting, func(n Network) bool { return n.Interface != best.Interface }); i >= 0 {
		return best, fmt.Errorf("both %s and %s are in the network of the VIP %v: "+
			"add a vrrp_instance with the right interface to the configuration of each node",
			best.Interface, fitting[i].Interface, vip)
	}
	return best, nil
}

// within returns the VIP with its prefix length in the network n. Only the network's own length or that of a single host is accepted,
// because any other would add a wrong route on the node that holds the VIP.
func (v VIP) within(n Network) (netip.Prefix, error) {
	network := n.Prefix.Masked()
	isBroadcast := v.Addr.Is4() && !network.Contains(v.Addr.Next())
	if v.Addr == network.Addr() || isBroadcast {
		return network, fmt.Errorf("the VIP %v is the network or broadcast address of %v: "+
			"choose a different address", v.Addr, network)
	}
	switch v.Bits {
	case 0, network.Bits(): // 0 means that the operator has written no length
		return netip.PrefixFrom(v.Addr, network.Bits()), nil
	case v.Addr.BitLen():
		return netip.PrefixFrom(v.Addr, v.Bits), nil
	}
	return network, fmt.Errorf("the VIP %v/%d has a different prefix length than the network %v on %s: "+
		"omit the /%[2]d", v.Addr, v.Bits, network, n.Interface)
}
