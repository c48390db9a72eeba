package lvs

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"
)

// Protocol is the transport protocol of a service, with its number in IP headers.
type Protocol uint8

// The protocols that IPVS supports.
const (
	TCP  Protocol = 6
	UDP  Protocol = 17
	SCTP Protocol = 132
)

// String returns "TCP", "UDP" or "SCTP", or "any" for the zero value, which is used with firewall marks.
func (p Protocol) String() string {
	switch p {
	case 0:
		return "any"
	case TCP:
		return "TCP"
	case UDP:
		return "UDP"
	case SCTP:
		return "SCTP"
	}
	return fmt.Sprintf("protocol %d", uint8(p))
}

// ServiceKey identifies a service in the kernel: by protocol, address and port, or by a
// firewall mark and an address family.
type ServiceKey struct {
	Protocol Protocol       // 0 with a firewall mark
	Addr     netip.AddrPort // zero with a firewall mark; port 0: any port
	FWMark   uint32         // 0: none
	IPv6     bool           // the address family
}

// AddressKey returns the key of a service with an address.
func AddressKey(p Protocol, addr netip.AddrPort) ServiceKey {
	return ServiceKey{Protocol: p, Addr: addr, IPv6: addr.Addr().Is6()}
}

// String formats the key for people: "TCP 10.0.0.1:80", "fwmark 3" or "fwmark 3 IPv6".
func (k ServiceKey) String() string {
	switch {
	case k.FWMark == 0:
		return k.Protocol.String() + " " + k.Addr.String()
	case k.IPv6:
		return fmt.Sprintf("fwmark %d IPv6", k.FWMark)
	}
	return fmt.Sprintf("fwmark %d", k.FWMark)
}

// Compare defines the order of keys: addresses before marks, then by address, port, protocol and mark.
func (k ServiceKey) Compare(o ServiceKey) int {
	mark := func(k ServiceKey) int { return min(int(k.FWMark), 1) }
	family := func(k ServiceKey) int {
		if k.IPv6 {
			return 6
		}
		return 4
	}
	return cmp.Or(cmp.Compare(mark(k), mark(o)), k.Addr.Compare(o.Addr), cmp.Compare(k.Protocol, o.Protocol),
		cmp.Compare(k.FWMark, o.FWMark), cmp.Compare(family(k), family(o)))
}

// Flags are the flags of a service, except the one for persistence.
type Flags uint8

// The flags of a service.
const (
	OnePacket  Flags = 1 << iota // each packet is scheduled individually
	SchedFlag1                   // depends on the scheduler: sh-fallback, mh-fallback
	SchedFlag2                   // sh-port, mh-port
	SchedFlag3
)

// Service contains the options of a service.
type Service struct {
	Scheduler   string
	Flags       Flags
	Persistence time.Duration // in whole seconds; 0: none
	// Granularity makes persistence treat clients with similar addresses as one. For IPv4 it is a mask of the
	// address bits to ignore. For IPv6 it is the number of bits to ignore at the end. 0 ignores none.
	Granularity uint32
	Engine      string // the persistence engine; empty: none
}

// Method is the way in which packets are forwarded to a destination.
type Method uint8

// The forwarding methods.
const (
	NAT Method = iota
	DR
	TUN
	// Local is reported by the kernel instead of any other method if the address is local.
	// It counts as equal to every wanted method.
	Local
)

// String returns "NAT", "DR", "TUN" or "local".
func (m Method) String() string { return name("method", int(m), "NAT", "DR", "TUN", "local") }

// Tunnel is the type of a tunnel.
type Tunnel uint8

// The types of tunnels.
const (
	IPIP Tunnel = iota
	GUE
	GRE
)

// Checksum is the handling of checksums in a tunnel.
type Checksum uint8

// The choices of checksums.
const (
	NoChecksum Checksum = iota
	WithChecksum
	RemoteChecksum
)

// Forwarding is a forwarding method with its options.
type Forwarding struct {
	Method   Method
	Tunnel   Tunnel   // only with TUN
	Port     uint16   // only with GUE
	Checksum Checksum // only with GUE and GRE
}

// Destination is one server of a service. Its address is unique in the service.
type Destination struct {
	Addr       netip.AddrPort
	Forwarding Forwarding
	Weight     int    // 0: no new connections
	Upper      uint32 // maximum number of connections; 0: unlimited
	Lower      uint32 // after the maximum was reached, new connections are accepted again below this number
}

// same reports whether a destination in the kernel already is as wanted.
func (d Destination) same(want Destination) bool {
	if d.Forwarding.Method == Local {
		d.Forwarding = want.Forwarding
	}
	return d == want
}

// Entry is a service with its destinations.
type Entry struct {
	Service      Service
	Destinations []Destination // in the order in which they are added; addresses are unique
}

// find returns the index of the destination with that address, or -1.
func (e Entry) find(addr netip.AddrPort) int {
	return slices.IndexFunc(e.Destinations, func(d Destination) bool { return d.Addr == addr })
}

// Table is a table of services, either the kernel's or the wanted one.
type Table map[ServiceKey]Entry

// Keys returns the keys in order.
func (t Table) Keys() []ServiceKey {
	keys := make([]ServiceKey, 0, len(t))
	for k := range t {
		keys = append(keys, k)
	}
	slices.SortFunc(keys, ServiceKey.Compare)
	return keys
}

// String formats the table for people and tests, with one line for each service and destination.
func (t Table) String() string {
	var b strings.Builder
	for _, k := range t.Keys() {
		e := t[k]
		fmt.Fprintf(&b, "%s %s\n", k, e.Service)
		for _, d := range e.Destinations {
			fmt.Fprintf(&b, "  %s\n", d)
		}
	}
	return b.String()
}

// String formats the service for people: "wlc", "sh flags 110 persistent 30s granularity 0xff sip".
func (s Service) String() string {
	out := s.Scheduler
	if s.Flags != 0 {
		out += fmt.Sprintf(" flags %b", s.Flags)
	}
	if s.Persistence != 0 {
		out += " persistent " + s.Persistence.String()
	}
	if s.Granularity != 0 {
		out += fmt.Sprintf(" granularity %#x", s.Granularity)
	}
	if s.Engine != "" {
		out += " " + s.Engine
	}
	return out
}

// String formats the destination for people: "10.9.0.1:80 DR weight 1".
func (d Destination) String() string {
	out := fmt.Sprintf("%s %s weight %d", d.Addr, d.Forwarding, d.Weight)
	if d.Upper != 0 || d.Lower != 0 {
		out += fmt.Sprintf(" connections %d/%d", d.Lower, d.Upper)
	}
	return out
}

// String formats the forwarding for people: "NAT", "TUN gue 5555 csum".
func (f Forwarding) String() string {
	out := f.Method.String()
	if f.Method != TUN {
		return out
	}
	out += " " + name("type", int(f.Tunnel), "ipip", "gue", "gre")
	if f.Port != 0 {
		out += fmt.Sprintf(" %d", f.Port)
	}
	if f.Checksum != NoChecksum {
		out += " " + name("checksum", int(f.Checksum), "nocsum", "csum", "remcsum")
	}
	return out
}

// name returns the name of a value. A newer kernel may have values without a name here.
func name(what string, value int, names ...string) string {
	if value < len(names) {
		return names[value]
	}
	return fmt.Sprintf("%s %d", what, value)
}
