package healthcheck

import (
	"net/netip"
	"strings"
)

// VIPs is a list of addresses, separated by spaces. It is a string instead of a slice so that a [Run] can be compared with ==.
type VIPs string

// ListVIPs returns the list of these addresses.
func ListVIPs(addresses []netip.Addr) VIPs {
	words := make([]string, len(addresses))
	for i, address := range addresses {
		words[i] = address.String()
	}
	return VIPs(strings.Join(words, " "))
}

// Addresses returns the addresses of the list.
func (v VIPs) Addresses() (all []netip.Addr) {
	for word := range strings.FieldsSeq(string(v)) {
		if address, err := netip.ParseAddr(word); err == nil {
			all = append(all, address)
		}
	}
	return all
}
