package routing

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"syscall"
	"time"

	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/internal/host/netwatch"
	"github.com/solovip/solovip/vrrp/holding"
)

// Watch restores what disappears, until ctx ends (nil) or netlink fails (an error). When an interface appears, its
// routes and addresses are added again.
func (k *Keeper) Watch(ctx context.Context) error {
	groups := []uint{
		unix.RTNLGRP_LINK, unix.RTNLGRP_IPV4_IFADDR, unix.RTNLGRP_IPV6_IFADDR,
		unix.RTNLGRP_IPV4_ROUTE, unix.RTNLGRP_IPV6_ROUTE, unix.RTNLGRP_IPV4_RULE, unix.RTNLGRP_IPV6_RULE,
	}
	if err := (netwatch.Subscription{Groups: groups, Wait: k.idle}).Follow(ctx, k.follow); err != nil {
		return fmt.Errorf("cannot watch routes: %w", err)
	}
	return nil
}

// idle waits until this program has added something, or ctx ends. Without routes of its own it does not have to
// receive the events of all others.
func (k *Keeper) idle(ctx context.Context) {
	for {
		k.mu.Lock()
		next, nothing := k.changed, len(k.on) == 0
		k.mu.Unlock()
		if !nothing {
			return
		}
		select {
		case <-next:
		case <-ctx.Done():
			return
		}
	}
}

// follow restores what is missing, now and whenever something may have been removed, until the stream fails.
func (k *Keeper) follow(stream *netwatch.Stream) error {
	look, failed := make(chan struct{}, 1), make(chan error, 1)
	go func() { failed <- k.listen(stream, look) }()
	for {
		begin := time.Now()
		k.restore()
		select {
		case <-time.After(restFor * time.Since(begin)):
		case err := <-failed:
			return err
		}
		select {
		case <-look:
		case err := <-failed:
			return err
		}
	}
}

// restFor is how many times as long as a restore has taken the next one waits. Hundreds of claims that are released make as many
// messages.
const restFor = 4

// listen puts a value into look after each message that matters, unless there is one. It returns when the stream fails.
func (k *Keeper) listen(stream *netwatch.Stream, look chan<- struct{}) error {
	for {
		messages, err := stream.Receive()
		if err != nil {
			return err
		}
		for _, m := range messages {
			k.noteSourceless(m)
			k.noteShaken(m)
		}
		if len(look) == 0 && slices.ContainsFunc(messages, k.matters) {
			look <- struct{}{} // nobody else fills it
		}
	}
}

// noteSourceless notes the routes whose source is an IPv6 address that the message reports as removed. The kernel keeps such a route
// without its source, does not report that, and refuses the complete route as a duplicate.
func (k *Keeper) noteSourceless(m syscall.NetlinkMessage) {
	if m.Header.Type != unix.RTM_DELADDR || len(m.Data) < unix.SizeofIfAddrmsg || nl.DeserializeIfAddrmsg(m.Data).Family != unix.AF_INET6 {
		return
	}
	attributes, _ := nl.ParseRouteAttr(m.Data[unix.SizeofIfAddrmsg:]) // without any it is about no address
	i := slices.IndexFunc(attributes, func(a syscall.NetlinkRouteAttr) bool { return a.Attr.Type == unix.IFA_ADDRESS })
	if i < 0 {
		return
	}
	removed, _ := netip.AddrFromSlice(attributes[i].Value)
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, h := range k.on {
		for _, r := range h.Routes {
			if r.Source == removed {
				h.sourceless[r.String()] = true
			}
		}
	}
}

// matters reports whether a message may concern an item of this program. The kernel does not report IPv4 routes
// that are removed with an interface or an address, and a host may have very many routes of others.
func (k *Keeper) matters(m syscall.NetlinkMessage) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	if len(k.on) == 0 {
		return false
	}
	switch m.Header.Type {
	case unix.RTM_NEWLINK, unix.RTM_DELLINK, unix.RTM_DELADDR, unix.RTM_DELRULE:
		return true
	case unix.RTM_NEWADDR:
		if k.followsStatic(m.Data) {
			return true
		}
	case unix.RTM_DELROUTE:
		return k.leadsWhereOursDo(m.Data)
	case unix.RTM_NEWROUTE:
		if m.Header.Flags&unix.NLM_F_REPLACE != 0 && k.leadsWhereOursDo(m.Data) {
			return true
		}
	}
	return len(k.lacking) > 0 // something new may be what a missing item needs
}

// followsStatic reports whether the message is about an address of the host's own that is not the first in the subnet of a static one.
func (k *Keeper) followsStatic(data []byte) bool {
	h := k.on[Host]
	if h == nil || len(data) < unix.SizeofIfAddrmsg || nl.DeserializeIfAddrmsg(data).Flags&unix.IFA_F_SECONDARY == 0 {
		return false
	}
	attributes, _ := nl.ParseRouteAttr(data[unix.SizeofIfAddrmsg:]) // without any it is about no address
	return slices.ContainsFunc(attributes, func(local syscall.NetlinkRouteAttr) bool {
		addr, _ := netip.AddrFromSlice(local.Value)
		return local.Attr.Type == unix.IFA_LOCAL && slices.ContainsFunc(h.Addresses, func(a holding.Address) bool {
			return a.Prefix.Contains(addr) && !k.added(h, holding.Place{Interface: a.Interface, Addr: addr})
		})
	})
}

// leadsWhereOursDo reports whether the route has the same destination as one of ours.
func (k *Keeper) leadsWhereOursDo(data []byte) bool {
	if len(data) < unix.SizeofRtMsg {
		return false
	}
	route := nl.DeserializeRtMsg(data)
	to := netip.IPv4Unspecified()
	if route.Family == unix.AF_INET6 {
		to = netip.IPv6Unspecified()
	}
	attributes, err := nl.ParseRouteAttr(data[unix.SizeofRtMsg:])
	for _, a := range attributes {
		if addr, ok := netip.AddrFromSlice(a.Value); ok && a.Attr.Type == unix.RTA_DST {
			to = addr
		}
	}
	for _, h := range k.on {
		if slices.ContainsFunc(h.Routes, func(r holding.Route) bool { return r.To == netip.PrefixFrom(to, int(route.Dst_len)) }) {
			return true
		}
	}
	return err != nil
}

// restore adds what is missing.
func (k *Keeper) restore() {
	for _, claim := range k.Claims() {
		k.mu.Lock()
		if h := k.on[claim]; h != nil {
			k.put(claim, h, nil, nil)
			k.makeWay(h)
		}
		k.mu.Unlock()
	}
}
