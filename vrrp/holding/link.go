package holding

import (
	"fmt"
	"net/netip"
)

// IPVLANModes are the ways in which IPVLAN interfaces on the same base reach each other: directly, not at all, or
// through the switch. The first one is the default.
var IPVLANModes = []string{"bridge", "private", "vepa"} //nolint:gochecknoglobals // a table

// Link is an interface that belongs to a virtual router and lies on top of another interface. It gives the router's
// addresses the same hardware address on every host (RFC 9568 section 7.3). With IPVLAN it shares the hardware
// address of the base.
type Link struct {
	Name string `json:"name"`
	Base string `json:"base"` // the interface below it
	MAC  string `json:"mac"`  // as in 00:00:5e:00:01:33; empty with IPVLAN
	IPv4 bool   `json:"ipv4,omitempty"`
	IPv6 bool   `json:"ipv6,omitempty"`

	IPVLAN  string       `json:"ipvlan,omitempty"` // one of IPVLANModes; empty: not IPVLAN
	Address netip.Prefix `json:"address,omitzero"` // its own address, the source of adverts; invalid: none
}

// String returns the link and its base, as in "vrrp.51 on eth0".
func (l Link) String() string { return fmt.Sprintf("%s on %s", l.Name, l.Base) }
