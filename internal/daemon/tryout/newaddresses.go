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

	"github.com/solovip/solovip/internal/daemon/hostcheck"
	"github.com/solovip/solovip/vrrp/vip"
)

// askLinksFor limits how long the preview asks who has the new addresses. That is enough for several hundred of them.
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

// tryNewAddresses finds the new VIPs that another host uses already, such as a mistyped address that is the router's.
func (t *trial) tryNewAddresses(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, askLinksFor)
	defer cancel()
	added := t.newAddresses()
	local, _ := vip.LocalAddresses() // without them this host may answer itself, and the operator is asked
	for _, link := range slices.Sorted(maps.Keys(added)) {
		var unused []netip.Addr
		for _, prefix := range added[link] {
			t.warnOfOddAddress(link, prefix)
			if !slices.Contains(local, prefix.Addr()) && !slices.Contains(t.HeldByPeers, prefix.Addr()) {
				unused = append(unused, prefix.Addr())
			}
		}
		// Plain VRRP knows no members, so it could not tell a stranger from the other node, which may have been reloaded first.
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

// warnOfOddAddress notes a new VIP that is probably mistyped. It does not stop the reload, because a router may know the way to it.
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

// networkOn returns the network of an interface that contains the address. The network is invalid if the interface has none such.
func networkOn(name string, addr netip.Addr) (network netip.Prefix, exists bool) {
	link, err := net.InterfaceByName(name)
	if err != nil {
		return netip.Prefix{}, false
	}
	own, _ := link.Addrs() // without them the interface is not shown to be on that network
	for _, a := range own {
		prefix, err := netip.ParsePrefix(a.String())
		if err == nil && prefix.Contains(addr) {
			return prefix.Masked(), true
		}
	}
	return netip.Prefix{}, true
}
