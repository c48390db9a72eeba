package tryout

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/solovip/solovip/daemon/probes/hostcheck"
	"github.com/solovip/solovip/vrrp/vip"
)

// This file looks for typos in the VIPs that a reload would add: an address that another host already uses, or one that does not fit the
// interface's network.

// askLinksFor limits how long the preview probes for other hosts that use the new VIPs. It is enough for several hundred VIPs.
const askLinksFor = 5 * time.Second

// newAddresses returns the VIPs that only the next configuration has, by their interface.
func (t *trial) newAddresses() map[string][]netip.Prefix {
	before := placements(t.Running)
	added := map[string][]netip.Prefix{}
	for _, name := range slices.Sorted(maps.Keys(t.Next.Claims)) {
		for _, a := range t.Next.Claims[name].Addresses {
			if _, had := before[a.Prefix.Addr()]; !had {
				added[a.Interface] = append(added[a.Interface], a.Prefix)
			}
		}
	}
	return added
}

// tryNewAddresses reports a loss for each new VIP that another host already uses. For example, a mistyped VIP may be the router's address.
func (t *trial) tryNewAddresses(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, askLinksFor)
	defer cancel()
	added := t.newAddresses()
	// If this fails, the host's own addresses are probed too. At worst, the operator is then asked about a conflict that does not exist.
	local, _ := vip.LocalAddresses()
	for _, link := range slices.Sorted(maps.Keys(added)) {
		var unused []netip.Addr
		for _, prefix := range added[link] {
			t.warnOfOddAddress(link, prefix)
			if !slices.Contains(local, prefix.Addr()) && !slices.Contains(t.HeldByPeers, prefix.Addr()) {
				unused = append(unused, prefix.Addr())
			}
		}
		// In plain VRRP mode the other nodes are unknown. An answer could come from a node that was reloaded first, so it would prove
		// nothing.
		if len(unused) == 0 || !t.Running.Node.Mode.Consults() {
			continue
		}
		owners, err := hostcheck.WhoHas(ctx, link, unused...)
		for _, addr := range unused {
			if devices := owners[addr]; len(devices) > 0 {
				t.loss(fmt.Sprintf("the new VIP %v is IN USE by the device %v on %s, which is not a member of the cluster",
					addr, devices[0], link))
			}
		}
		if err != nil && !errors.Is(err, vip.ErrInterface) { // tryLinks reports a missing interface
			t.effect(fmt.Sprintf("the new VIPs on %s were NOT CHECKED for address conflicts (%v)", link, err))
		}
	}
}

// warnOfOddAddress warns of a new VIP that is probably mistyped. The warning does not stop the reload, because a router may have a route to
// that VIP.
func (t *trial) warnOfOddAddress(link string, prefix netip.Prefix) {
	addr := prefix.Addr()
	network, exists := networkOn(link, addr)
	isBroadcast := addr.Is4() && network.Bits() < 31 && !network.Contains(addr.Next())
	switch {
	case !exists, addr.IsLinkLocalUnicast():
	case !network.IsValid():
		t.effect(fmt.Sprintf("warning: the new VIP %v is not in any network of %s, so clients need a route to it", addr, link))
	case isBroadcast:
		t.effect(fmt.Sprintf("warning: the new VIP %v is the broadcast address of the network %v on %s", addr, network, link))
	case prefix.Bits() < network.Bits():
		t.effect(fmt.Sprintf("warning: the prefix of the new VIP %v is shorter than that of the network %v on %s", prefix, network, link))
	}
}

// networkOn returns the interface's network that contains the address, or an invalid prefix if there is none. exists says whether the
// interface exists.
func networkOn(name string, addr netip.Addr) (network netip.Prefix, exists bool) {
	link, err := net.InterfaceByName(name)
	if err != nil {
		return netip.Prefix{}, false
	}
	own, _ := link.Addrs() // an error is treated like an interface without addresses
	for _, a := range own {
		prefix, err := netip.ParsePrefix(a.String())
		if err == nil && prefix.Contains(addr) {
			return prefix.Masked(), true
		}
	}
	return netip.Prefix{}, true
}
