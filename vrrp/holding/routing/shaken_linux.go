package routing

import (
	"net/netip"
	"slices"
	"syscall"

	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/vrrp/holding"
)

// noteShaken notes the routes with no_track that may have gone with an interface or an address. They come back with it. Nothing
// else restores them.
func (k *Keeper) noteShaken(m syscall.NetlinkMessage) {
	index, addr := lostBy(m)
	if index == 0 {
		return
	}
	needs := func(hop holding.Hop) bool { return !addr.IsValid() || !hop.Via.IsValid() || addr.Contains(hop.Via) }
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, h := range k.on {
		for _, r := range h.Routes {
			if !r.Untracked {
				continue
			}
			there := k.links[r.String()] == index || len(r.Hops) > 1
			if there && slices.ContainsFunc(r.Hops, needs) || addr.IsValid() && r.Source == addr.Addr() {
				h.shaken[r.String()] = true
			}
		}
	}
}

// lostBy returns the index of an interface that the message reports as down or gone, or else as having lost addr; 0: neither.
func lostBy(m syscall.NetlinkMessage) (index int, addr netip.Prefix) {
	switch kind := m.Header.Type; {
	case kind == unix.RTM_DELADDR && len(m.Data) >= unix.SizeofIfAddrmsg:
		head := nl.DeserializeIfAddrmsg(m.Data)
		attributes, _ := nl.ParseRouteAttr(m.Data[unix.SizeofIfAddrmsg:]) // without any, all routes of the interface are looked at
		for _, a := range attributes {
			if ip, is := netip.AddrFromSlice(a.Value); is && a.Attr.Type == unix.IFA_ADDRESS {
				addr = netip.PrefixFrom(ip, int(head.Prefixlen))
			}
		}
		return int(head.Index), addr
	case (kind == unix.RTM_NEWLINK || kind == unix.RTM_DELLINK) && len(m.Data) >= unix.SizeofIfInfomsg:
		if link := nl.DeserializeIfInfomsg(m.Data); kind == unix.RTM_DELLINK || link.Flags&unix.IFF_UP == 0 {
			return int(link.Index), addr
		}
	}
	return 0, addr
}
