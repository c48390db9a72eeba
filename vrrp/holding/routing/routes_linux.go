package routing

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/vrrp/holding"
)

// The netlink package can lock only two metrics of a route, and only one of them at a time. So this file makes the messages itself.

// addRoute adds a route before others to the same destination, or behind them. It returns errThere if the route exists.
// undo removes it, whatever names its interfaces have by then.
func (k kernel) addRoute(r holding.Route) (undo func() error, err error) {
	links, err := k.linksOf(r)
	if err != nil {
		return nil, err
	}
	flags := unix.NLM_F_CREATE // the kernel puts it before the others
	if r.Append {
		flags |= unix.NLM_F_APPEND
	}
	return func() error { return deleteRoute(r, links) }, explain(sendRoute(unix.RTM_NEWROUTE, flags, r, links))
}

// removeRoute removes exactly this route. A missing one is no error.
func (k kernel) removeRoute(r holding.Route) error {
	links, err := k.linksOf(r)
	if errors.As(err, new(netlink.LinkNotFoundError)) {
		return nil // the route was removed with its interface
	}
	if err != nil {
		return err
	}
	return deleteRoute(r, links)
}

// deleteRoute removes a route whose hops have the interfaces with these indexes. A missing one is no error.
func deleteRoute(r holding.Route, links []int) error {
	return gone(sendRoute(unix.RTM_DELROUTE, 0, r, links))
}

// linksOf returns the index of each hop's interface; 0: the hop names none. The error is a netlink.LinkNotFoundError if one is missing.
func (k kernel) linksOf(r holding.Route) ([]int, error) {
	links := make([]int, len(r.Hops))
	for i, h := range r.Hops {
		if h.Interface == "" {
			continue
		}
		link, err := k.LinkByName(h.Interface)
		if err != nil {
			return nil, fmt.Errorf("cannot find the interface %s: %w", h.Interface, err)
		}
		links[i] = link.Attrs().Index
	}
	return links, nil
}

// types are the kernel's numbers for the types of routes.
var types = map[string]int{ //nolint:gochecknoglobals // a table
	"": unix.RTN_UNICAST, "blackhole": unix.RTN_BLACKHOLE, "unreachable": unix.RTN_UNREACHABLE, "prohibit": unix.RTN_PROHIBIT, "throw": unix.RTN_THROW,
	"local": unix.RTN_LOCAL, "broadcast": unix.RTN_BROADCAST, "anycast": unix.RTN_ANYCAST, "multicast": unix.RTN_MULTICAST,
}

// sendRoute sends a request about a route to the kernel. See rtnetlink(7).
//
//nolint:gosec // the configuration limits these numbers
func sendRoute(kind, flags int, r holding.Route, links []int) error {
	head := &nl.RtMsg{RtMsg: unix.RtMsg{
		Family: unix.AF_INET, Dst_len: uint8(r.To.Bits()), Tos: uint8(r.TOS), Protocol: uint8(r.Protocol), Scope: uint8(r.Scope), Type: uint8(types[r.Type]),
	}}
	if r.To.Addr().Is6() {
		head.Family = unix.AF_INET6
	}
	if kind == unix.RTM_NEWROUTE {
		head.Protocol = cmp.Or(head.Protocol, unix.RTPROT_BOOT)
	} else if r.Scope == 0 {
		head.Scope = unix.RT_SCOPE_NOWHERE // any
	}
	request := nl.NewNetlinkRequest(kind, flags|unix.NLM_F_ACK)
	request.AddData(head)
	add := func(attribute int, given bool, value []byte) {
		if given {
			request.AddData(nl.NewRtAttr(attribute, value))
		}
	}
	add(unix.RTA_DST, true, r.To.Masked().Addr().AsSlice())
	add(unix.RTA_TABLE, true, number(cmp.Or(r.Table, unix.RT_TABLE_MAIN)))
	add(unix.RTA_PREFSRC, r.Source.IsValid(), r.Source.AsSlice())
	add(unix.RTA_PRIORITY, r.Priority != 0, number(r.Priority))
	add(unix.RTA_FLOW, r.Realm != 0, number(r.Realm))
	add(unix.RTA_METRICS, len(r.Metrics) > 0 || r.Congctl != "", metricsOf(r, kind == unix.RTM_NEWROUTE))
	add(unix.RTA_MULTIPATH, len(r.Hops) > 1, hopsOf(r, links))
	if len(r.Hops) == 1 {
		head.Flags = uint32(flagsOf(r.Hops[0]))
		add(unix.RTA_GATEWAY, r.Hops[0].Via.IsValid(), r.Hops[0].Via.AsSlice())
		add(unix.RTA_OIF, true, number(links[0]))
	}
	_, err := request.Execute(unix.NETLINK_ROUTE, 0)
	return err
}

func number(n int) []byte { return nl.Uint32Attr(uint32(n)) } //nolint:gosec // -1 stands for all bits

func flagsOf(h holding.Hop) uint8 {
	if h.Onlink {
		return unix.RTNH_F_ONLINK
	}
	return 0
}

// hopsOf returns the value of RTA_MULTIPATH.
func hopsOf(r holding.Route, links []int) (all []byte) {
	for i, h := range r.Hops {
		hop := nl.RtNexthop{RtNexthop: unix.RtNexthop{Flags: flagsOf(h), Hops: uint8(max(h.Weight-1, 0)), Ifindex: int32(links[i])}} //nolint:gosec // as above
		if h.Via.IsValid() {
			hop.Children = append(hop.Children, nl.NewRtAttr(unix.RTA_GATEWAY, h.Via.AsSlice()))
		}
		all = append(all, hop.Serialize()...)
	}
	return all
}

// metrics are the kernel's numbers for the metrics of ip-route(8).
var metrics = map[string]int{ //nolint:gochecknoglobals // a table
	"mtu": unix.RTAX_MTU, "window": unix.RTAX_WINDOW, "rtt": unix.RTAX_RTT, "rttvar": unix.RTAX_RTTVAR, "ssthresh": unix.RTAX_SSTHRESH,
	"cwnd": unix.RTAX_CWND, "advmss": unix.RTAX_ADVMSS, "reordering": unix.RTAX_REORDERING, "hoplimit": unix.RTAX_HOPLIMIT,
	"initcwnd": unix.RTAX_INITCWND, "initrwnd": unix.RTAX_INITRWND, "features": unix.RTAX_FEATURES, "quickack": unix.RTAX_QUICKACK,
	"rto_min": unix.RTAX_RTO_MIN, "fastopen_no_cookie": unix.RTAX_FASTOPEN_NO_COOKIE,
}

// metricsOf returns the value of RTA_METRICS. Without locks it also matches the route as a release has added it that knew fewer.
func metricsOf(r holding.Route, locks bool) (all []byte) {
	locked := 0
	for name, value := range r.Metrics {
		name, lock := strings.CutSuffix(name, " lock")
		if kind := metrics[name]; kind != 0 && value > 0 {
			if all = append(all, nl.NewRtAttr(kind, number(value)).Serialize()...); lock && locks {
				locked |= 1 << kind
			}
		}
	}
	if locked != 0 {
		all = append(all, nl.NewRtAttr(unix.RTAX_LOCK, number(locked)).Serialize()...)
	}
	if r.Congctl != "" {
		all = append(all, nl.NewRtAttr(unix.RTAX_CC_ALGO, nl.ZeroTerminated(r.Congctl)).Serialize()...)
	}
	return all
}
