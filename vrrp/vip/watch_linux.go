package vip

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"maps"
	"net/netip"
	"slices"

	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/internal/host/netwatch"
)

// Watch reports links and addresses to emit: first all that exist, then each change, in the kernel's order. It
// returns nil when ctx ends, or an error if netlink fails. emit is called from this goroutine only, and may
// block. If the kernel has to drop notifications meanwhile, Watch reads everything again and reports the
// difference; so a change that is undone quickly may not be reported.
func (k *Kernel) Watch(ctx context.Context, emit func(Event)) error {
	w := watcher{state: newState(), emit: func(ev Event) {
		if _, is := ev.(LinkEvent); is {
			k.stations.changed.Store(true)
		}
		emit(ev)
	}}
	filter, err := k.othersOnly()
	if err == nil {
		groups := []uint{unix.RTNLGRP_LINK, unix.RTNLGRP_IPV4_IFADDR, unix.RTNLGRP_IPV6_IFADDR}
		err = netwatch.Subscription{Groups: groups, Filter: filter}.Follow(ctx, func(s *netwatch.Stream) error { return w.follow(s, k) })
	}
	if err != nil && ctx.Err() == nil {
		return fmt.Errorf("cannot watch links and addresses: %w", err)
	}
	return nil
}

// follow reports the difference to a full dump, then each change, until the stream fails. Applying a change twice does no harm.
func (w *watcher) follow(stream *netwatch.Stream, k *Kernel) error {
	now, err := k.dump()
	if err != nil {
		return err
	}
	w.moveTo(now)
	for {
		messages, err := stream.Receive()
		if err != nil {
			return err
		}
		for _, message := range messages {
			w.apply(message.Header.Type, message.Data)
		}
	}
}

// dump reads all links and addresses.
func (k *Kernel) dump() (*state, error) {
	var s *state
	err := whole(func() error {
		s = newState()
		return k.dumpInto(s)
	})
	return s, err
}

func (k *Kernel) dumpInto(s *state) error {
	links := k.request(unix.RTM_GETLINK, unix.NLM_F_DUMP)
	links.AddData(nl.NewIfInfomsg(unix.AF_UNSPEC))
	messages, err := links.Execute(unix.NETLINK_ROUTE, unix.RTM_NEWLINK)
	if err != nil {
		return fmt.Errorf("cannot list links: %w", err)
	}
	for _, data := range messages {
		if index, l, ok := parseLink(data); ok {
			s.links[index] = l
		}
	}
	addresses := k.request(unix.RTM_GETADDR, unix.NLM_F_DUMP)
	addresses.AddData(nl.NewIfAddrmsg(unix.AF_UNSPEC))
	messages, err = addresses.Execute(unix.NETLINK_ROUTE, unix.RTM_NEWADDR)
	if err != nil {
		return fmt.Errorf("cannot list addresses: %w", err)
	}
	for _, data := range messages {
		// If a link appeared after the links were listed, leave its addresses to the notifications, which
		// report the link first.
		if a, l, ok := parseAddress(data); ok && s.links[a.index].name != "" {
			s.addresses[a] = l
		}
	}
	return nil
}

// state is what Watch has reported: links by index, and their addresses.
type state struct {
	links     map[int]linkState
	addresses map[addressOn]life
}

// life is the lifetime and usability of an address.
type life struct {
	valid   uint32 // seconds that it had left when the kernel last reported it
	untried bool   // the kernel does not use it: see untried
}

// linkState is what is known about a link.
type linkState struct {
	name   string
	up     bool
	master uint32 // index of the interface of which it is a port, or of its VRF; 0: none
	mac    string
}

// addressOn is an address on the link with that index.
type addressOn struct {
	index  int
	prefix netip.Prefix
}

func newState() *state {
	return &state{links: map[int]linkState{}, addresses: map[addressOn]life{}}
}

// watcher converts the kernel's messages to events. It reports only what differs from state.
type watcher struct {
	*state
	emit func(Event)
}

// apply handles one notification.
func (w *watcher) apply(kind uint16, data []byte) {
	switch kind {
	case unix.RTM_NEWLINK:
		if index, l, ok := parseLink(data); ok {
			w.setLink(index, l)
		}
	case unix.RTM_DELLINK:
		if index, _, ok := parseLink(data); ok {
			w.removeLink(index)
		}
	case unix.RTM_NEWADDR:
		if a, l, ok := parseAddress(data); ok {
			w.setAddress(a, l)
		}
	case unix.RTM_DELADDR:
		if a, _, ok := parseAddress(data); ok {
			w.removeAddress(a)
		}
	}
}

// moveTo reports the differences between the state and now: first what is gone, then what is new.
func (w *watcher) moveTo(now *state) {
	for _, a := range sortedAddresses(w.addresses) {
		if _, there := now.addresses[a]; !there {
			w.removeAddress(a)
		}
	}
	for _, index := range slices.Sorted(maps.Keys(w.links)) {
		if _, there := now.links[index]; !there {
			w.removeLink(index)
		}
	}
	for _, index := range slices.Sorted(maps.Keys(now.links)) {
		w.setLink(index, now.links[index])
	}
	for _, a := range sortedAddresses(now.addresses) {
		w.setAddress(a, now.addresses[a])
	}
}

func (w *watcher) setLink(index int, l linkState) {
	before, known := w.links[index]
	if known && before == l {
		return
	}
	kept := map[addressOn]life{}
	if known && before.name != l.name {
		// For those who know interfaces by name, one was deleted and another created.
		for _, a := range w.addressesOf(index) {
			kept[a] = w.addresses[a]
		}
		w.removeLink(index)
	}
	w.links[index] = l
	w.emit(LinkEvent{Interface: l.name, Index: index, Up: l.up, Readdressed: known && before.mac != l.mac})
	for _, a := range sortedAddresses(kept) {
		w.setAddress(a, kept[a])
	}
}

func (w *watcher) removeLink(index int) {
	before, known := w.links[index]
	if !known {
		return
	}
	for _, a := range w.addressesOf(index) {
		w.removeAddress(a)
	}
	delete(w.links, index)
	w.emit(LinkEvent{Interface: before.name})
}

func (w *watcher) setAddress(a addressOn, now life) {
	l, known := w.links[a.index]
	if !known {
		return
	}
	before, known := w.addresses[a]
	w.addresses[a] = now
	if known && now.valid > before.valid && now.valid-before.valid > lengthened {
		// The next extension by this program is not reported, so later changes are still compared with the old lifetime.
		w.addresses[a] = life{valid: before.valid, untried: now.untried}
	}
	switch {
	case !known, before.untried && !now.untried: // the host can use it now
		w.emit(AddressEvent{Interface: l.name, Prefix: a.prefix, Added: true})
	case now.valid > before.valid && now.valid-before.valid > lengthened: // smaller extensions are not reported
		w.emit(LifetimeEvent{Interface: l.name, Prefix: a.prefix})
	}
}

func (w *watcher) removeAddress(a addressOn) {
	if _, known := w.addresses[a]; !known {
		return
	}
	delete(w.addresses, a)
	w.emit(AddressEvent{Interface: w.links[a.index].name, Prefix: a.prefix})
}

func (s *state) addressesOf(index int) []addressOn {
	return slices.DeleteFunc(sortedAddresses(s.addresses), func(a addressOn) bool { return a.index != index })
}

func sortedAddresses(set map[addressOn]life) []addressOn {
	return slices.SortedFunc(maps.Keys(set), func(a, b addressOn) int {
		return cmp.Or(cmp.Compare(a.index, b.index), a.prefix.Addr().Compare(b.prefix.Addr()),
			cmp.Compare(a.prefix.Bits(), b.prefix.Bits()))
	})
}

// parseLink parses an RTM_NEWLINK or RTM_DELLINK. ok is false for messages of other families: a bridge sends
// RTM_DELLINK when a port leaves it, although no link was deleted.
func parseLink(data []byte) (index int, l linkState, ok bool) {
	if len(data) < unix.SizeofIfInfomsg {
		return 0, linkState{}, false
	}
	message := nl.DeserializeIfInfomsg(data)
	attributes, err := nl.ParseRouteAttr(data[unix.SizeofIfInfomsg:])
	if err != nil || message.Family != unix.AF_UNSPEC {
		return 0, linkState{}, false
	}
	// The kernel derives IFF_RUNNING from the operational state (RFC 2863), and IFF_LOWER_UP from the carrier.
	const up = unix.IFF_UP | unix.IFF_RUNNING | unix.IFF_LOWER_UP
	l.up = message.Flags&up == up
	for _, attribute := range attributes {
		switch attribute.Attr.Type {
		case unix.IFLA_IFNAME:
			l.name = unix.ByteSliceToString(attribute.Value)
		case unix.IFLA_ADDRESS:
			l.mac = string(attribute.Value)
		case unix.IFLA_MASTER:
			if len(attribute.Value) == 4 {
				l.master = binary.NativeEndian.Uint32(attribute.Value)
			}
		}
	}
	return int(message.Index), l, l.name != ""
}

// parseAddress parses an RTM_NEWADDR or RTM_DELADDR. ok is false unless it is for IPv4 or IPv6.
func parseAddress(data []byte) (a addressOn, l life, ok bool) {
	is, ok := parseListed(data)
	return is.addressOn, life{valid: is.valid, untried: is.prefix.Addr().Is6() && untried(is.flags)}, ok
}
