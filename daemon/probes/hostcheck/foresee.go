package hostcheck

import (
	"bytes"
	"errors"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"slices"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/daemon/settings"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/node/diagnose"
	"github.com/solovip/solovip/vrrp/holding"
)

// foresee predicts, for each claim, the addresses and routes that the host could not set up in its current state. It reports only what is
// certain. Anything else shows up once the claim is held. A claim with only IPv4 addresses on tracked interfaces costs no system call.
func foresee(s *settings.Settings) map[string][]diagnose.Lack {
	all := map[string][]diagnose.Lack{}
	h := host{settings: s, links: map[string]diagnose.Cause{}, six: map[string]diagnose.Cause{}, bases: map[string]string{}}
	for _, in := range s.Instances {
		for _, l := range in.Links {
			h.bases[l.Name] = l.Base
		}
	}
	for _, c := range s.Node.Claims {
		for _, a := range s.Claims[c.Name].Addresses {
			if cause, iface := h.carries(c, a.Interface, a.Prefix.Addr()); cause != diagnose.NoCause {
				all[c.Name] = append(all[c.Name], addressLack(c.Name, a, cause, iface))
			}
		}
		for _, r := range s.Claims[c.Name].Extras.Routes {
			if cause, where := h.routes(c, r); cause != diagnose.NoCause {
				all[c.Name] = append(all[c.Name], diagnose.Lack{Claim: c.Name, What: r.String(), Cause: cause, Where: where})
			}
		}
	}
	return all
}

// host caches the kernel's answers during one call of foresee, so that each interface is looked up only once.
type host struct {
	settings   *settings.Settings
	bases      map[string]string         // for each interface with a virtual MAC, the underlying interface
	links, six map[string]diagnose.Cause // the answers of linkState and ipv6State
}

// carries returns why an interface cannot carry addresses of this family, and which interface is at fault. It returns NoCause if it can.
func (h host) carries(c node.ClaimConfig, iface string, family netip.Addr) (diagnose.Cause, string) {
	if base, virtual := h.bases[iface]; virtual {
		iface = base
	}
	if !tracks(c, iface) {
		if cause := once(h.links, iface, linkState); cause != diagnose.NoCause {
			return cause, iface
		}
	}
	if family.Is6() {
		return once(h.six, iface, ipv6State), iface
	}
	return diagnose.NoCause, ""
}

// routes returns why the kernel would refuse a route, and which interface or gateway is at fault. It returns NoCause if it would not.
func (h host) routes(c node.ClaimConfig, r holding.Route) (diagnose.Cause, string) {
	for _, hop := range r.Hops {
		if hop.Interface != "" {
			if cause, iface := h.carries(c, hop.Interface, r.To.Addr()); cause != diagnose.NoCause && cause != diagnose.NoCarrier {
				return cause, iface
			}
		}
		if hop.Via.IsGlobalUnicast() && !hop.Onlink && r.Table == 0 && far(hop.Via) && !h.mayReach(hop.Via) {
			return diagnose.NoGateway, hop.Via.String()
		}
	}
	return diagnose.NoCause, ""
}

// mayReach reports whether an address of the host, or an address or route of any claim, might make the gateway directly reachable.
func (h host) mayReach(gateway netip.Addr) bool {
	for _, c := range h.settings.Claims {
		direct := func(r holding.Route) bool {
			return r.To.Contains(gateway) && slices.ContainsFunc(r.Hops, func(hop holding.Hop) bool { return !hop.Via.IsValid() })
		}
		if slices.ContainsFunc(c.Addresses, func(a holding.Address) bool { return a.Prefix.Contains(gateway) }) || slices.ContainsFunc(c.Extras.Routes, direct) {
			return true
		}
	}
	own, err := net.InterfaceAddrs() // the route lookup misses those in a VRF, or on an interface that is down
	return err != nil || slices.ContainsFunc(own, func(a net.Addr) bool {
		subnet, is := a.(*net.IPNet)
		return is && subnet.Contains(gateway.AsSlice())
	})
}

// far reports whether the kernel says that an address is not directly reachable on any of the host's links.
func far(a netip.Addr) bool {
	ways, err := netlink.RouteGet(a.AsSlice())
	return errors.Is(err, unix.ENETUNREACH) || len(ways) > 0 && ways[0].Gw != nil
}

// tracks reports whether the claim tracks the interface, and so is in FAULT while the interface is down.
func tracks(c node.ClaimConfig, iface string) bool {
	return slices.ContainsFunc(c.Instances, func(in node.InstanceConfig) bool {
		return slices.Contains(in.Tracks, node.Track{Tracker: node.Tracker{Kind: node.Interface, Name: iface}})
	})
}

func once(known map[string]diagnose.Cause, iface string, ask func(string) diagnose.Cause) diagnose.Cause {
	cause, asked := known[iface]
	if !asked {
		cause = ask(iface)
		known[iface] = cause
	}
	return cause
}

func linkState(iface string) diagnose.Cause {
	link, err := netlink.LinkByName(iface)
	switch {
	case err != nil: // any error counts, because nothing then shows that the interface exists
		return diagnose.NoInterface
	case link.Attrs().RawFlags&unix.IFF_UP == 0:
		return diagnose.InterfaceDown
	case link.Attrs().RawFlags&unix.IFF_RUNNING == 0:
		return diagnose.NoCarrier
	}
	return diagnose.NoCause
}

// ipv6State returns a cause if IPv6 is unavailable or disabled on an interface. If the setting cannot be read, it returns NoCause, and a
// problem shows up only once the claim is held.
func ipv6State(iface string) diagnose.Cause {
	text, err := os.ReadFile("/proc/sys/net/ipv6/conf/" + iface + "/disable_ipv6")
	if errors.Is(err, fs.ErrNotExist) {
		if _, err := os.Stat("/proc/sys/net/ipv4/conf/" + iface); err == nil {
			return diagnose.NoIPv6
		}
	}
	if err == nil && string(bytes.TrimSpace(text)) != "0" {
		return diagnose.IPv6Disabled
	}
	return diagnose.NoCause
}
