package vip

import (
	"net/netip"
	"slices"
)

// AddressesOn returns the IPv4 addresses of an interface in the kernel's order. The error wraps ErrInterface if the
// interface is missing.
//
// Deprecated: Use [Kernel.Entries], which has those of IPv6, too.
func (k *Kernel) AddressesOn(iface string) ([]netip.Prefix, error) {
	entries, err := k.Entries(iface)
	if err != nil {
		return nil, err
	}
	prefixes := make([]netip.Prefix, 0, len(entries))
	for _, e := range entries {
		if e.Prefix.Addr().Is4() {
			prefixes = append(prefixes, e.Prefix)
		}
	}
	return prefixes, nil
}

// PrimaryIPv4 returns the IPv4 address that this host sends from on an interface, apart from those in except. The error
// wraps ErrInterface if the interface is missing or has no such address.
//
// Deprecated: Use the first address of [Own].
func PrimaryIPv4(iface string, except ...netip.Addr) (netip.Addr, error) {
	own, err := Own(iface, false, false, func(a netip.Addr) bool { return slices.Contains(except, a) })
	if err != nil {
		return netip.Addr{}, err
	}
	return own[0], nil
}
