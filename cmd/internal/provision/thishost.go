package provision

import (
	"fmt"
	"net"
	"net/netip"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

// This file looks for properties of the host that would break a cluster later: a clock that is not set, and an address that may change.

// checkClock returns an error if the clock has obviously never been set, as on a board without a battery before NTP has answered.
// A certificate authority that is created in 1970 has expired by the time the clock is right, and cannot be renewed.
func checkClock(now time.Time) error {
	const firstPlausibleYear = 2020
	if now.Year() >= firstPlausibleYear {
		return nil
	}
	return fmt.Errorf("nothing was changed: the clock of this host says %s, so certificates that are created now would not be valid. "+
		"Set the clock, for example with `timedatectl set-ntp true`, and run this again", now.Format(time.DateOnly))
}

// warnOfLease warns if a member's address is a DHCP lease. Members identify each other by address, so it has to stay the same.
func (h Host) warnOfLease(addr netip.Addr) {
	all, _ := netlink.AddrList(nil, netlink.FAMILY_ALL) // after an error the list is empty, and there is no warning
	for _, a := range all {
		length, bits := a.Mask.Size()
		fromRouter := addr.Is6() && length < bits // an address from SLAAC has a lifetime too, but is the same each time
		if a.IP.Equal(addr.AsSlice()) && a.Flags&unix.IFA_F_PERMANENT == 0 && !fromRouter {
			h.progress("Warning: %v is a DHCP lease. The members of a cluster identify each other by address, so this address must "+
				"not change.\n"+
				"Reserve it for this host on the DHCP server, or configure it statically.", addr)
			return
		}
	}
}

// withOnLinkNetwork returns an IPv6 address with the prefix length of its network. DHCPv6 assigns addresses as /128, so the network can
// then only be found from a route on the link.
func withOnLinkNetwork(link net.Interface, own netip.Prefix) netip.Prefix {
	if !own.Addr().Is6() || !own.IsSingleIP() {
		return own
	}
	routes, _ := netlink.RouteListFiltered(netlink.FAMILY_V6, &netlink.Route{LinkIndex: link.Index}, netlink.RT_FILTER_OIF)
	for _, route := range routes {
		if route.Gw != nil || route.Dst == nil || !route.Dst.Contains(own.Addr().AsSlice()) {
			continue
		}
		if length, bits := route.Dst.Mask.Size(); length > 0 && length < bits {
			return netip.PrefixFrom(own.Addr(), length)
		}
	}
	return own
}
