package vmac

import (
	"context"
	"fmt"
	"slices"
	"syscall"
	"time"

	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/internal/host/netwatch"
	"github.com/solovip/solovip/vrrp/holding"
)

const (
	// gatherFor is how long changes are collected before they are looked at. They come in bursts.
	gatherFor = 10 * time.Millisecond
	// auditEvery is the interval at which the ARP settings, rp_filter and the nftables table are checked. The kernel does not report a
	// change of these settings.
	auditEvery = 2 * time.Second
)

// Watch restores what others change about the interfaces, until ctx ends (nil) or netlink fails (an error).
func (k *Keeper) Watch(ctx context.Context) error {
	select {
	case <-k.needed:
	case <-ctx.Done():
		return nil
	}
	if err := (netwatch.Subscription{Groups: []uint{unix.RTNLGRP_LINK, unix.RTNLGRP_IPV6_IFADDR}}).Follow(ctx, k.follow); err != nil {
		return fmt.Errorf("cannot watch interfaces: %w", err)
	}
	return nil
}

// follow checks all interfaces, and then those that a change concerns, until the stream fails.
func (k *Keeper) follow(stream *netwatch.Stream) error {
	k.locked(func() { k.restore(k.state.Links) })
	var news []change
	for due := time.Now().Add(auditEvery); ; {
		messages, err := stream.ReceiveUntil(due)
		if err != nil {
			return err
		}
		if news = changes(news[:0], messages); len(news) > 0 {
			for end := time.Now().Add(gatherFor); time.Now().Before(end); news = changes(news, messages) {
				if messages, err = stream.ReceiveUntil(end); err != nil {
					return err
				}
			}
			k.locked(func() { k.restore(k.concerned(news)) })
		}
		if !time.Now().Before(due) {
			k.locked(k.audit)
			due = time.Now().Add(auditEvery)
		}
	}
}

func (k *Keeper) locked(do func()) {
	k.mu.Lock()
	defer k.mu.Unlock()
	do()
}

// change names an interface that has changed, or whose link-local address has.
type change struct {
	index int
	name  string // empty: the message has none
}

// changes appends the changes that the messages report. Virtual addresses are left out: each extension of a lifetime is reported.
func changes(all []change, messages []syscall.NetlinkMessage) []change {
	for _, m := range messages {
		switch kind := m.Header.Type; {
		case (kind == unix.RTM_NEWLINK || kind == unix.RTM_DELLINK) && len(m.Data) >= unix.SizeofIfInfomsg:
			c := change{index: int(nl.DeserializeIfInfomsg(m.Data).Index)}
			attributes, _ := nl.ParseRouteAttr(m.Data[unix.SizeofIfInfomsg:]) // then the index has to do
			for _, a := range attributes {
				if a.Attr.Type == unix.IFLA_IFNAME {
					c.name = unix.ByteSliceToString(a.Value)
				}
			}
			all = append(all, c)
		case (kind == unix.RTM_NEWADDR || kind == unix.RTM_DELADDR) && len(m.Data) >= unix.SizeofIfAddrmsg:
			if a := nl.DeserializeIfAddrmsg(m.Data); a.Scope == unix.RT_SCOPE_LINK && a.Flags&unix.IFA_F_PERMANENT != 0 {
				all = append(all, change{index: int(a.Index)})
			}
		}
	}
	return all
}

// concerned returns the interfaces that the changes may concern, and those that are not as wanted yet.
func (k *Keeper) concerned(news []change) []holding.Link {
	indexes, names := map[int]bool{}, map[string]bool{}
	for _, c := range news {
		indexes[c.index], names[c.name] = true, true
	}
	return slices.DeleteFunc(slices.Clone(k.state.Links), func(l holding.Link) bool {
		at := k.made[l.Name]
		return !names[l.Name] && !names[l.Base] && !indexes[at.index] && !indexes[at.base] && k.told[l.Name] == ""
	})
}

// audit restores what changes without a message, and tries again what has failed.
func (k *Keeper) audit() {
	k.auditRules()
	needsARP := slices.ContainsFunc(k.state.Links, func(l holding.Link) bool { return l.MAC != "" && l.IPv4 })
	k.filtered.Store(needsARP && setting("all", "arp_filter") != 0)
	var failed []holding.Link
	bases, everywhere := map[string]bool{}, setting("all", "rp_filter")
	for _, l := range k.state.Links {
		at, made := k.made[l.Name]
		switch {
		case at.unsettled != nil:
			delete(k.made, l.Name) // so it is configured like a new one. An event must not do that: each attempt causes one
			failed = append(failed, l)
		case !made || k.told[l.Name] != "":
			failed = append(failed, l)
		case l.MAC != "":
			k.auditSettings(l.Name, at.index, map[string]int{"arp_ignore": 1})
			if max(everywhere, setting(l.Name, "rp_filter")) == strictPath && k.set(l.Name, at.index, map[int]int{rpFilter: loosePath}) == nil {
				k.Mended(l.Name, "rp_filter was set to strict on the interface")
			}
			if l.IPv4 && max(everywhere, setting(l.Name, "rp_filter")) > 0 {
				_ = k.letHear(l.Name, at.index) // the next audit tries again
			}
			if setting(l.Name, "arp_filter") != 0 && k.set(l.Name, at.index, map[int]int{arpFilter: 0}) == nil {
				k.Mended(l.Name, "arp_filter was turned on for the interface")
			}
			if !bases[l.Base] {
				bases[l.Base] = true
				k.auditSettings(l.Base, at.base, map[string]int{"arp_ignore": 1, "arp_announce": 2})
			}
		}
	}
	k.restore(failed)
}

// Filtered reports whether the host's net.ipv4.conf.all.arp_filter keeps the interfaces from answering ARP. It concerns all
// interfaces, so the Keeper does not change it. Any goroutine may call Filtered.
func (k *Keeper) Filtered() bool { return k.filtered.Load() }

// auditSettings raises the ARP settings of an interface that are below the given values.
func (k *Keeper) auditSettings(iface string, index int, least map[string]int) {
	for name, value := range least {
		if is, err := readSetting(iface, name); err == nil && is < value && k.set(iface, index, map[int]int{lent[name]: value}) == nil {
			k.Mended(iface, fmt.Sprintf("its %s was %d", name, is))
		}
	}
}
