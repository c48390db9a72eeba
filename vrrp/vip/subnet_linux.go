package vip

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"
)

// flushTakes is how long KeepSubnets leaves a route away. `ip route flush` repeats until it finds none.
const flushTakes = 50 * time.Millisecond

// KeepSubnets restores the route that the kernel has made for the subnet of an IPv4 address, when somebody removes it. A new
// lifetime does that only for IPv6. claimOf returns the claim for which an address is held; empty: its route is left alone. done
// gets the result of each attempt. KeepSubnets returns nil when ctx ends, or an error if netlink fails.
func (k *Kernel) KeepSubnets(ctx context.Context, claimOf func(Address) string, done func(claim string, a Address, err error)) error {
	socket, err := nl.Subscribe(unix.NETLINK_ROUTE, unix.RTNLGRP_IPV4_ROUTE)
	if err != nil {
		return fmt.Errorf("watch the routes of subnets: %w", err)
	}
	defer socket.Close()
	defer context.AfterFunc(ctx, socket.Close)()
	_ = socket.SetReceiveBufferSize(watchBuffer, true) // the default is enough for some hundred subnets
	_ = hearLostSubnets(socket.GetFd())                // it only saves work
	var paused time.Time
	for {
		messages, _, err := socket.Receive()
		switch {
		case ctx.Err() != nil:
			return nil
		case err != nil && !errors.Is(err, unix.ENOBUFS): // routes whose messages were lost stay away
			return fmt.Errorf("watch the routes of subnets: %w", err)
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

// hearLostSubnets makes a socket receive only removals of the kernel's own unicast routes. A router has very many others.
func hearLostSubnets(fd int) error {
	const (
		load  = unix.BPF_LD | unix.BPF_ABS
		equal = unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K
	)
	filters := []unix.SockFilter{
		{Code: load | unix.BPF_H, K: 4}, // nlmsg_type, which the filter reads as big-endian
		{Code: equal, K: uint32(binary.BigEndian.Uint16(nl.Uint16Attr(unix.RTM_DELROUTE))), Jf: 5},
		{Code: load | unix.BPF_B, K: unix.SizeofNlMsghdr + 5}, // rtm_protocol
		{Code: equal, K: unix.RTPROT_KERNEL, Jf: 3},
		{Code: load | unix.BPF_B, K: unix.SizeofNlMsghdr + 7}, // rtm_type
		{Code: equal, K: unix.RTN_UNICAST, Jf: 1},
		{Code: unix.BPF_RET, K: watchBuffer},
		{Code: unix.BPF_RET},
	}
	return unix.SetsockoptSockFprog(fd, unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &unix.SockFprog{Len: uint16(len(filters)), Filter: &filters[0]})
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
