package hostcheck

import (
	"context"
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/solovip/solovip/vrrp/vip"
)

// WhoHas asks by ARP and neighbour discovery which devices on a link have the addresses. It takes a second for each group of
// vip.ProbeAtOnce addresses. After an error it still returns the answers that it has heard.
func WhoHas(ctx context.Context, iface string, addrs ...netip.Addr) (map[netip.Addr][]vip.MAC, error) {
	kernel, err := vip.Open()
	if err != nil {
		return nil, err
	}
	defer kernel.Close()
	addrs = slices.Compact(slices.SortedFunc(slices.Values(addrs), netip.Addr.Compare))
	all := map[netip.Addr][]vip.MAC{}
	for _, isOther := range []func(netip.Addr) bool{netip.Addr.Is6, netip.Addr.Is4} {
		family := slices.DeleteFunc(slices.Clone(addrs), isOther)
		for some := range slices.Chunk(family, vip.ProbeAtOnce) {
			asking, cancel := context.WithTimeout(ctx, time.Second)
			found, err := kernel.Probe(asking, iface, some...)
			cancel()
			maps.Copy(all, found)
			if err != nil {
				return all, err
			}
		}
	}
	return all, ctx.Err()
}
