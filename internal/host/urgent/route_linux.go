package urgent

import (
	"net"
	"net/netip"

	"github.com/vishvananda/netlink"
)

// Between returns the class of urgent packets from an address of this host to another host. If from is invalid, the kernel
// chooses it. In doubt the class is Routed.
func Between(from, to netip.Addr) Class {
	class, _ := lookUp(from, to)
	return class
}

// Of is Between for the ends of a connection.
func Of(conn net.Conn) Class {
	return Between(hostOf(conn.LocalAddr()), hostOf(conn.RemoteAddr()))
}

func hostOf(end net.Addr) netip.Addr {
	at, _ := netip.ParseAddrPort(end.String()) // an invalid address has no route
	return at.Addr()
}

// lookUp asks the kernel for the route. That does not wait for the lock under which links and addresses change.
func lookUp(from, to netip.Addr) (class Class, found bool) {
	if !to.IsValid() {
		return Routed, false
	}
	routes, err := netlink.RouteGetWithOptions(to.AsSlice(), &netlink.RouteGetOptions{SrcAddr: from.AsSlice(), FIBMatch: true})
	if err != nil || len(routes) == 0 {
		return Routed, false
	}
	if leadsToRouter(routes[0]) {
		return Routed, true
	}
	return OnLink, true
}

// leadsToRouter is also true for a default route that names no gateway, as on a PPP link.
func leadsToRouter(route netlink.Route) bool {
	hasGateway := route.Gw != nil || route.Via != nil || len(route.MultiPath) > 0
	isDefault := route.Dst == nil || route.Dst.IP.IsUnspecified()
	return hasGateway || isDefault
}
