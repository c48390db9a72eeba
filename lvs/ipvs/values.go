package ipvs

import (
	"encoding/binary"
	"fmt"
	"net"
	"net/netip"
	"time"

	moby "github.com/moby/ipvs"
	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/lvs"
)

// Flags of a service, as in the kernel's linux/ip_vs.h.
const (
	flagPersistent = 1 << iota
	flagHashed     // set by the kernel
	flagOnePacket
	flagSched1
	flagSched2
	flagSched3
)

// flagBits are the flags of a service, except persistence.
var flagBits = []struct { //nolint:gochecknoglobals // a table
	ours lvs.Flags
	bit  uint32
}{
	{lvs.OnePacket, flagOnePacket},
	{lvs.SchedFlag1, flagSched1},
	{lvs.SchedFlag2, flagSched2},
	{lvs.SchedFlag3, flagSched3},
}

// methods maps the forwarding methods to the kernel's numbers.
var methods = [...]uint32{ //nolint:gochecknoglobals // a table
	lvs.NAT: moby.ConnFwdMasq, lvs.DR: moby.ConnFwdDirectRoute, lvs.TUN: moby.ConnFwdTunnel, lvs.Local: moby.ConnFwdLocalNode,
}

// family returns the number of an address family.
func family(six bool) uint16 {
	if six {
		return unix.AF_INET6
	}
	return unix.AF_INET
}

// toService converts a service for moby/ipvs.
func toService(k lvs.ServiceKey, s lvs.Service) *moby.Service {
	out := &moby.Service{
		AddressFamily: family(k.IPv6), FWMark: k.FWMark, Protocol: uint16(k.Protocol), Address: k.Addr.Addr().AsSlice(), Port: k.Addr.Port(),
		SchedName: s.Scheduler, PEName: s.Engine, Timeout: uint32(s.Persistence / time.Second), Netmask: netmask(k.IPv6, s.Granularity),
	}
	if s.Persistence != 0 {
		out.Flags = flagPersistent
	}
	for _, f := range flagBits {
		if s.Flags&f.ours != 0 {
			out.Flags |= f.bit
		}
	}
	return out
}

// fromService converts a service from moby/ipvs, which does not read persistence engines.
func fromService(m *moby.Service) (k lvs.ServiceKey, s lvs.Service, err error) {
	k = lvs.ServiceKey{FWMark: m.FWMark, IPv6: m.AddressFamily == unix.AF_INET6}
	s = lvs.Service{Scheduler: m.SchedName, Engine: m.PEName}
	if m.Flags&flagPersistent != 0 { // only valid with persistence
		s.Persistence = time.Duration(m.Timeout) * time.Second
		s.Granularity = granularity(k.IPv6, m.Netmask)
	}
	for _, f := range flagBits {
		if m.Flags&f.bit != 0 {
			s.Flags |= f.ours
		}
	}
	if k.FWMark == 0 {
		k.Protocol = lvs.Protocol(m.Protocol)
		k.Addr, err = addrPort(m.Address, m.Port)
	}
	return k, s, err
}

// addrPort converts an address and port from moby/ipvs.
func addrPort(ip net.IP, port uint16) (netip.AddrPort, error) {
	a, ok := netip.AddrFromSlice(ip)
	if !ok {
		return netip.AddrPort{}, fmt.Errorf("the kernel returned an IP address with an invalid length of %d bytes", len(ip))
	}
	return netip.AddrPortFrom(a, port), nil
}

// netmask converts a granularity to the kernel's format: a mask in network byte order for
// IPv4, a prefix length for IPv6.
func netmask(six bool, granularity uint32) uint32 {
	if six {
		return 128 - granularity
	}
	return swapped(^granularity)
}

// granularity is the reverse of netmask. For IPv6 the lengths 0 and 128 both mean the whole address.
func granularity(six bool, mask uint32) uint32 {
	if six {
		return (128 - mask) % 128
	}
	return ^swapped(mask)
}

// swapped converts a number between host and network byte order.
func swapped(n uint32) uint32 {
	return binary.NativeEndian.Uint32(binary.BigEndian.AppendUint32(nil, n))
}
