package vip

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"net/netip"
	"slices"
	"time"

	"github.com/vishvananda/netlink/nl"
	"golang.org/x/net/bpf"
	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/internal/host/netwatch"
)

// flushTakes is how long KeepSubnets leaves a route away. `ip route flush` repeats until it finds none.
const flushTakes = 50 * time.Millisecond

// KeepSubnets restores the route that the kernel has made for the subnet of an IPv4 address, when somebody removes it. A new
// lifetime does that only for IPv6. claimOf returns the claim for which an address is held; empty: its route is left alone. done
// gets the result of each attempt. KeepSubnets returns nil when ctx ends, or an error if netlink fails.
func (k *Kernel) KeepSubnets(ctx context.Context, claimOf func(Address) string, done func(claim string, a Address, err error)) error {
	removals := netwatch.Subscription{Groups: []uint{unix.RTNLGRP_IPV4_ROUTE}, Filter: lostSubnetsOnly()}
	if err := removals.Follow(ctx, func(s *netwatch.Stream) error { return k.keepSubnets(s, claimOf, done) }); err != nil {
		return fmt.Errorf("cannot watch the routes to the VIPs' subnets: %w", err)
	}
	return nil
}

// keepSubnets is KeepSubnets until the stream fails.
func (k *Kernel) keepSubnets(stream *netwatch.Stream, claimOf func(Address) string, done func(claim string, a Address, err error)) error {
	var paused time.Time
	for {
		messages, err := stream.Receive()
		// Only its message describes a removed route. So those that were lost stay away, and the queued ones are still needed.
		if err != nil && !errors.Is(err, netwatch.ErrLost) {
			return err
		}
		for _, m := range messages {
			on, ok := parseLostSubnet(m.Header.Type, m.Data)
			if !ok {
				continue
			}
			link, err := k.routes.LinkByIndex(on.index)
			if err != nil {
				continue // the route went with its interface
			}
			a := Address{Prefix: on.prefix, Interface: link.Attrs().Name}
			claim := claimOf(a)
			if claim == "" {
				continue
			}
			if time.Since(paused) > flushTakes { // once for all routes of a flush
				time.Sleep(flushTakes)
				paused = time.Now()
			}
			if added, err := k.restoreSubnet(on, m.Data); added || err != nil {
				done(claim, a, err)
			}
		}
	}
}

// lostSubnetsOnly is a socket filter that passes only removals of the kernel's own unicast routes. A router has very many others.
func lostSubnetsOnly() []bpf.Instruction {
	return []bpf.Instruction{
		bpf.LoadAbsolute{Off: 4, Size: 2}, // nlmsg_type, which the filter reads as big-endian
		bpf.JumpIf{Cond: bpf.JumpNotEqual, Val: uint32(binary.BigEndian.Uint16(nl.Uint16Attr(unix.RTM_DELROUTE))), SkipTrue: 5},
		bpf.LoadAbsolute{Off: unix.SizeofNlMsghdr + 5, Size: 1}, // rtm_protocol
		bpf.JumpIf{Cond: bpf.JumpNotEqual, Val: unix.RTPROT_KERNEL, SkipTrue: 3},
		bpf.LoadAbsolute{Off: unix.SizeofNlMsghdr + 7, Size: 1}, // rtm_type
		bpf.JumpIf{Cond: bpf.JumpNotEqual, Val: unix.RTN_UNICAST, SkipTrue: 1},
		bpf.RetConstant{Val: math.MaxUint32}, // all of it
		bpf.RetConstant{Val: 0},
	}
}

// parseLostSubnet returns the address whose subnet has lost its route. ok is false for any other message.
func parseLostSubnet(kind uint16, data []byte) (on addressOn, ok bool) {
	if kind != unix.RTM_DELROUTE || len(data) < unix.SizeofRtMsg || len(data)%unix.RTA_ALIGNTO != 0 { // the library panics without the padding
		return on, false
	}
	route := nl.DeserializeRtMsg(data)
	attributes, _ := nl.ParseRouteAttr(data[unix.SizeofRtMsg:]) // without any it is about no address
	for _, a := range attributes {
		switch {
		case len(a.Value) != 4:
		case a.Attr.Type == unix.RTA_OIF:
			on.index = int(binary.NativeEndian.Uint32(a.Value))
		case a.Attr.Type == unix.RTA_PREFSRC:
			on.prefix = netip.PrefixFrom(netip.AddrFrom4([4]byte(a.Value)), int(route.Dst_len))
		}
	}
	return on, on.prefix.IsValid() && route.Protocol == unix.RTPROT_KERNEL && route.Type == unix.RTN_UNICAST
}

// restoreSubnet adds a removed route as it was, if its address is still the first of the subnet and no other route has replaced it.
// Nothing can stay behind: the kernel refuses the route without the address, and removes it with the address.
func (k *Kernel) restoreSubnet(on addressOn, removed []byte) (added bool, err error) {
	there, err := addressesOn(k.requests[unix.NETLINK_ROUTE], on.index, unix.AF_INET)
	if !slices.ContainsFunc(there, func(a listed) bool { return a.addressOn == on && a.flags&unix.IFA_F_SECONDARY == 0 }) {
		return false, err
	}
	route := nl.DeserializeRtMsg(removed)
	route.Flags = 0 // they report a state, such as linkdown
	request := k.request(unix.RTM_NEWROUTE, unix.NLM_F_CREATE|unix.NLM_F_EXCL|unix.NLM_F_ACK)
	request.AddData(route)
	request.AddRawData(removed[unix.SizeofRtMsg:])
	_, err = request.Execute(unix.NETLINK_ROUTE, 0)
	if errors.Is(err, unix.EEXIST) || errors.Is(err, unix.ENETDOWN) { // the kernel adds it when the interface comes up
		return false, nil
	}
	return err == nil, err
}
