package vip

import (
	"encoding/binary"
	"fmt"
	"net/netip"
	"slices"
)

// neighbour is a message of neighbour discovery (RFC 4861 sections 4.3 and 4.4) with its IPv6 header. It does
// for IPv6 what ARP does for IPv4.
type neighbour struct {
	kind   ndKind
	source netip.Addr
	dest   netip.Addr
	flags  uint8      // only in an advertisement
	target netip.Addr // the address that is asked for or answered for
	mac    MAC        // of the sender; zero: not given
}

// ndKind is the ICMPv6 type of a message.
type ndKind uint8

const (
	ndSolicit   ndKind = 135
	ndAdvertise ndKind = 136
)

// The flags of an advertisement.
const (
	ndRouter   = 0x80 // the sender forwards packets
	ndOverride = 0x20 // replaces an entry in a neighbour's cache
)

const (
	ip6Header  = 40
	ndBody     = 24 // length without options
	ndOption   = 8  // length of an option with an Ethernet address
	ndHopLimit = 255
	icmpv6     = 58
)

// unsolicited returns the advertisement that tells all stations to send packets for addr to mac (RFC 4861
// section 7.2.6), as keepalived 2.2.7 sends it. router has to be correct: clients drop a router that says it is none.
func unsolicited(mac MAC, addr netip.Addr, router bool) neighbour {
	n := neighbour{kind: ndAdvertise, source: addr, dest: allNodes(), flags: ndOverride, target: addr, mac: mac}
	if router {
		n.flags |= ndRouter
	}
	return n
}

// whoHas returns the question who has addr. It has no source address, as in duplicate address detection (RFC
// 4862 section 5.4.2), so it changes nobody's cache, and the answer goes to all stations.
func whoHas(addr netip.Addr) neighbour {
	return neighbour{kind: ndSolicit, source: netip.IPv6Unspecified(), dest: solicited(addr), target: addr}
}

// allNodes returns ff02::1.
func allNodes() netip.Addr { return netip.AddrFrom16([16]byte{0xff, 2, 15: 1}) }

// solicited returns the group to which a station with addr listens (RFC 4291 section 2.7.1).
func solicited(addr netip.Addr) netip.Addr {
	a := addr.As16()
	return netip.AddrFrom16([16]byte{0xff, 2, 11: 1, 12: 0xff, 13: a[13], 14: a[14], 15: a[15]})
}

// groupMAC returns the Ethernet address of an IPv6 group (RFC 2464 section 7).
func groupMAC(group netip.Addr) MAC {
	g := group.As16()
	return MAC{0x33, 0x33, g[12], g[13], g[14], g[15]}
}

// marshal returns the packet without the Ethernet header.
func (n neighbour) marshal() []byte {
	body := []byte{byte(n.kind), 0, 0, 0, n.flags, 0, 0, 0}
	body = append(body, n.target.AsSlice()...)
	if n.mac != (MAC{}) {
		body = append(append(body, n.option(), 1), n.mac[:]...) // its length is 1, in units of 8 bytes
	}
	packet := []byte{0x60, 0, 0, 0, 0, byte(len(body)), icmpv6, ndHopLimit}
	packet = slices.Concat(packet, n.source.AsSlice(), n.dest.AsSlice(), body)
	binary.BigEndian.PutUint16(packet[ip6Header+2:], ^sumICMPv6(packet))
	return packet
}

// option returns the type of the option with the sender's hardware address.
func (n neighbour) option() byte {
	if n.kind == ndSolicit {
		return 1
	}
	return 2
}

// parseND parses a frame with neighbour discovery, without its Ethernet header. It rejects what receivers have
// to reject (RFC 4861 section 7.1), and ignores padding at the end.
func parseND(b []byte) (neighbour, error) {
	if len(b) < ip6Header+ndBody || b[0]>>4 != 6 || b[6] != icmpv6 {
		return neighbour{}, fmt.Errorf("the packet (%d bytes) is too short, or is not an ICMPv6 packet", len(b))
	}
	size := ip6Header + int(binary.BigEndian.Uint16(b[4:]))
	if size < ip6Header+ndBody || size > len(b) {
		return neighbour{}, fmt.Errorf("the packet is %d bytes long, but its header gives an invalid length of %d", len(b), size)
	}
	b = b[:size]
	n := neighbour{
		kind: ndKind(b[ip6Header]), flags: b[ip6Header+4],
		source: netip.AddrFrom16([16]byte(b[8:24])), dest: netip.AddrFrom16([16]byte(b[24:40])),
		target: netip.AddrFrom16([16]byte(b[ip6Header+8 : ip6Header+ndBody])),
	}
	switch {
	case n.kind != ndSolicit && n.kind != ndAdvertise, b[ip6Header+1] != 0:
		return neighbour{}, fmt.Errorf("ICMPv6 type %d, code %d is not a neighbour discovery message", b[ip6Header], b[ip6Header+1])
	case b[7] != ndHopLimit:
		return neighbour{}, fmt.Errorf("the neighbour discovery packet has hop limit %d, so it came through a router", b[7])
	case sumICMPv6(b) != 0xffff:
		return neighbour{}, fmt.Errorf("the neighbour discovery packet has a wrong checksum (%#04x)",
			binary.BigEndian.Uint16(b[ip6Header+2:]))
	}
	for options := b[ip6Header+ndBody:]; len(options) > 0; {
		size := 0
		if len(options) >= ndOption {
			size = int(options[1]) * ndOption
		}
		if size == 0 || size > len(options) {
			return neighbour{}, fmt.Errorf("a neighbour discovery option has an invalid length of %d bytes, "+
				"with %d bytes left in the packet", size, len(options))
		}
		if options[0] == n.option() && size == ndOption {
			n.mac = MAC(options[2:ndOption])
		}
		options = options[size:]
	}
	return n, nil
}

// speaksFor returns the address in whose name a message was sent: the target of an advertisement, or the source
// of a question.
func (n neighbour) speaksFor() netip.Addr {
	if n.kind == ndAdvertise {
		return n.target
	}
	return n.source
}

// sumICMPv6 returns the checksum over an IPv6 packet's payload and pseudo-header (RFC 8200 section 8.1). It is
// 0xffff if the packet's own checksum is correct.
func sumICMPv6(packet []byte) uint16 {
	sum := uint32(len(packet)-ip6Header) + icmpv6
	add := func(b []byte) {
		for ; len(b) >= 2; b = b[2:] {
			sum += uint32(binary.BigEndian.Uint16(b))
		}
		if len(b) == 1 {
			sum += uint32(b[0]) << 8
		}
	}
	add(packet[8:])
	for sum > 0xffff {
		sum = sum>>16 + sum&0xffff
	}
	return uint16(sum)
}
