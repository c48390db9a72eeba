package placer

import (
	"net/netip"
	"slices"

	"github.com/solovip/solovip/vrrp/holding"
)

// warnNarrow logs each IPv4 subnet of virtual addresses that is only a part of the host's subnet. The kernel prefers the route with
// the longer prefix, so the host speaks from a virtual address there, and no order of the addresses helps. A subnet is logged again
// only after it was right. there has the addresses of the interface.
func (pl *Placer) warnNarrow(iface string, there []holding.Entry) {
	own := slices.DeleteFunc(slices.Clone(there), func(e holding.Entry) bool { return !pl.places.isHost(e) })
	var narrow []netip.Prefix
	for _, subnet := range pl.subnets[iface] {
		i := slices.IndexFunc(own, func(e holding.Entry) bool { return e.Prefix.Bits() < subnet.Bits() && e.Prefix.Overlaps(subnet) })
		if i < 0 || slices.ContainsFunc(own, func(e holding.Entry) bool { return e.Prefix.Masked() == subnet }) {
			continue
		}
		if narrow = append(narrow, subnet); !slices.Contains(pl.narrow[iface], subnet) {
			pl.Log.Warn("a VIP has a longer prefix than the host's own address, so the holder will use the VIP as its source "+
				"address: give the VIP the host's prefix length, or /32",
				"subnet", subnet.String(), "own", own[i].String())
		}
	}
	pl.narrow[iface] = narrow
}

// checkNarrow calls warnNarrow if it may matter that the host has got or lost this address.
func (pl *Placer) checkNarrow(own holding.Address, added bool) {
	matters := func(subnet netip.Prefix) bool {
		return subnet.Overlaps(own.Prefix) && (!added || own.Prefix.Bits() < subnet.Bits() || len(pl.narrow[own.Interface]) > 0)
	}
	if !slices.ContainsFunc(pl.subnets[own.Interface], matters) {
		return
	}
	if there, err := pl.entries(own.Interface); err == nil { // else only a warning is lost
		pl.warnNarrow(own.Interface, there)
	}
}

// subnetsOf returns the IPv4 subnets of the claims' addresses, by interface.
func subnetsOf(claims []Claim) map[string][]netip.Prefix {
	all := map[string][]netip.Prefix{}
	for _, c := range claims {
		for _, in := range c.Instances {
			for _, a := range in.Addresses {
				if subnet := a.Prefix.Masked(); subnet.Addr().Is4() && !subnet.IsSingleIP() && !slices.Contains(all[a.Interface], subnet) {
					all[a.Interface] = append(all[a.Interface], subnet)
				}
			}
		}
	}
	return all
}
