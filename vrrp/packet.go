package vrrp

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"
)

// Protocol is the IP protocol number of VRRP (RFC 9568 section 5.1.1.4).
const Protocol = 112

// TTL is the time to live of every advert when it is sent. An advert that arrives with another TTL has passed a
// router; the reader of the socket drops it (RFC 9568 section 5.1.1.3).
const TTL = 255

// Group returns the IPv4 multicast group of VRRP, 224.0.0.18 (RFC 9568 section 5.1.1.2).
func Group() netip.Addr { return netip.AddrFrom4([4]byte{224, 0, 0, 18}) }

// Group6 returns the IPv6 multicast group of VRRP, ff02::12 (RFC 9568 section 5.1.2.2).
func Group6() netip.Addr { return netip.AddrFrom16([16]byte{0xff, 2, 15: 0x12}) }

// VRID is the number of a virtual router, 1 to 255, unique on a link.
type VRID uint8

// Version is the protocol version of an advert.
type Version uint8

// The supported versions: 2 is RFC 3768 with the authentication of RFC 2338, which keepalived has kept; 3 is
// RFC 5798 and RFC 9568.
const (
	V2 Version = 2
	V3 Version = 3
)

// Priorities with a special meaning (RFC 9568 section 5.2.4).
const (
	PriorityLeaving uint8 = 0   // the master leaves
	PriorityOwner   uint8 = 255 // the address owner
)

// Authentication types of version 2 (RFC 2338 section 5.3.6).
const (
	AuthNone uint8 = 0
	AuthPass uint8 = 1 // a password in clear text
	AuthAH   uint8 = 2 // the IP packet has an AH header (RFC 2402); the data is zero
)

// The reasons why Parse rejects a packet. They are wrapped with details.
var (
	ErrShort    = errors.New("vrrp: the packet is shorter than a VRRP header")
	ErrVersion  = errors.New("vrrp: the advert has an unknown VRRP version")
	ErrType     = errors.New("vrrp: the packet is not an advertisement")
	ErrCount    = errors.New("vrrp: the advert has an invalid number of addresses")
	ErrLength   = errors.New("vrrp: the packet's length does not match its number of addresses")
	ErrChecksum = errors.New("vrrp: the advert has a wrong checksum")
	ErrAuth     = errors.New("vrrp: the advert has an unknown authentication type")
	ErrInterval = errors.New("vrrp: the advert has an invalid advertisement interval")
	ErrAddress  = errors.New("vrrp: an address is invalid, or its IP version differs from the advert's")
)

const (
	typeAdvertisement = 1
	headerLen         = 8
	authLen           = 8 // length of the authentication data at the end of version 2, used or not

	maxSecondsV2 = 255
	maxCentisV3  = 4095
	centisecond  = 10 * time.Millisecond
)

// Packet is an advertisement, the only message of VRRP. It is sent over IPv4 or IPv6, and its addresses are of
// the same family.
//
// No RFC has version 2 over IPv6. keepalived sends it if it is configured: the fields of version 2 without the
// authentication data at the end, and with the checksum of version 3 (measured on 2.2.7). So does Append.
type Packet struct {
	Version        Version
	VRID           VRID
	Priority       uint8         // 0: the master leaves; 255: the address owner
	AdvertInterval time.Duration // V2: whole seconds, 1 to 255; V3: 10 ms steps up to 40.95 s
	Addresses      []netip.Addr  // the virtual addresses, in the sender's order; see Config.Addresses
	AuthType       uint8         // V2: AuthNone, AuthPass or AuthAH; V3: zero
	AuthData       [8]byte       // V2 over IPv4: the password, padded with zeros

	// PlainChecksum says that a V3 checksum covers only the message, as RFC 9568 section 5.2.8 says for IPv4.
	// The default also covers a pseudo-header (RFC 5798 section 5.2.8), because keepalived sends that form and
	// accepts no other (measured on 2.2.7: "Invalid VRRPv3 checksum"). Parse accepts both and sets this field
	// accordingly. Over IPv6 the pseudo-header is always included, and this field has no effect.
	PlainChecksum bool

	// GroupChecksum says that the pseudo-header of V3 over IPv4 has 224.0.0.18 as the destination, whatever the
	// real one is: keepalived's old_unicast_checksum. It has no effect together with PlainChecksum. Parse accepts
	// this form as well, as keepalived does by default.
	GroupChecksum bool
}

// Equal reports whether both packets have the same fields.
func (p Packet) Equal(q Packet) bool {
	return p.Version == q.Version && p.VRID == q.VRID && p.Priority == q.Priority && p.AdvertInterval == q.AdvertInterval &&
		p.AuthType == q.AuthType && p.AuthData == q.AuthData && p.PlainChecksum == q.PlainChecksum && p.GroupChecksum == q.GroupChecksum &&
		slices.Equal(p.Addresses, q.Addresses)
}

// MaxAddresses is how many addresses an advert can carry (RFC 9568 section 5.2.5).
const MaxAddresses = 255

// Append appends p in wire form to b. src and dst are the addresses of the IP packet that will carry it,
// unicast or multicast. They determine the family, and the checksum of V3 covers them. After an error
// (ErrVersion, ErrCount, ErrAddress, ErrInterval, ErrAuth) b is unchanged.
func (p Packet) Append(b []byte, src, dst netip.Addr) ([]byte, error) {
	interval, err := p.wireInterval()
	if err != nil {
		return b, err
	}
	if err := p.encodable(src, dst); err != nil {
		return b, err
	}
	start := len(b)
	b = append(b, byte(p.Version)<<4|typeAdvertisement, byte(p.VRID), p.Priority, byte(len(p.Addresses)))
	if p.Version == V2 {
		b = append(b, p.AuthType, byte(interval))
	} else {
		b = binary.BigEndian.AppendUint16(b, interval)
	}
	b = append(b, 0, 0)
	for _, a := range p.Addresses {
		b = append(b, a.AsSlice()...)
	}
	if p.Version == V2 && src.Is4() {
		var data [authLen]byte
		if p.AuthType != AuthNone {
			data = p.AuthData
		}
		b = append(b, data[:]...)
	}
	msg := b[start:]
	sum := sumBytes(0, msg)
	if p.GroupChecksum && src.Is4() {
		dst = Group()
	}
	if src.Is6() || p.Version == V3 && !p.PlainChecksum {
		sum = sumPseudoHeader(sum, src, dst, len(msg))
	}
	binary.BigEndian.PutUint16(msg[6:], ^fold(sum))
	return b, nil
}

// encodable checks whether p can be encoded, except for the interval, which wireInterval checks.
func (p Packet) encodable(src, dst netip.Addr) error {
	if n := len(p.Addresses); n > MaxAddresses {
		return fmt.Errorf("%w: %d (the limit is %d)", ErrCount, n, MaxAddresses)
	}
	strange := func(a netip.Addr) bool { return !a.IsValid() || a.Is4In6() || a.Is4() != src.Is4() }
	at := slices.IndexFunc(p.Addresses, strange)
	switch {
	case at >= 0:
		return fmt.Errorf("%w: %v in an advert from %v", ErrAddress, p.Addresses[at], src)
	case strange(src), strange(dst):
		return fmt.Errorf("%w: from %v to %v", ErrAddress, src, dst)
	}
	if p.Version == V2 && p.AuthType > AuthAH {
		return fmt.Errorf("%w: %d", ErrAuth, p.AuthType)
	}
	return nil
}

// wireInterval returns the interval in the unit of p's version.
func (p Packet) wireInterval() (uint16, error) {
	unit, most := time.Second, maxSecondsV2*time.Second
	switch p.Version {
	case V2:
	case V3:
		unit, most = centisecond, maxCentisV3*centisecond
	default:
		return 0, fmt.Errorf("%w: %d", ErrVersion, p.Version)
	}
	if p.AdvertInterval < unit || p.AdvertInterval > most || p.AdvertInterval%unit != 0 {
		return 0, fmt.Errorf("%w: %v (must be between %v and %v, in steps of %v)", ErrInterval, p.AdvertInterval, unit, most, unit)
	}
	return uint16(p.AdvertInterval / unit), nil
}

// Parse parses an advertisement. b is the payload of an IP packet from src to dst. Parse rejects what every
// receiver has to reject by RFC 9568 and RFC 3768 sections 7.1, with ErrShort, ErrVersion, ErrType, ErrLength,
// ErrChecksum, ErrAuth, ErrInterval or ErrAddress. Machine checks what depends on the configuration. Like
// keepalived, Parse rejects extra bytes at the end; the RFCs only require that nothing is missing.
func Parse(b []byte, src, dst netip.Addr) (Packet, error) { return parse(b, b, src, dst) }

// messageLen returns how long the message is that begins with this header.
func messageLen(b []byte, src netip.Addr) int {
	n := headerLen + int(b[3])*src.BitLen()/8
	if Version(b[0]>>4) == V2 && src.Is4() {
		n += authLen
	}
	return n
}

// parse parses the message b, whose checksum covers summed.
func parse(b, summed []byte, src, dst netip.Addr) (Packet, error) {
	if len(b) < headerLen {
		return Packet{}, fmt.Errorf("%w: %d bytes", ErrShort, len(b))
	}
	p := Packet{
		Version:  Version(b[0] >> 4),
		VRID:     VRID(b[1]),
		Priority: b[2],
	}
	if src.Is4() != dst.Is4() || !src.IsValid() || !dst.IsValid() {
		return Packet{}, fmt.Errorf("%w: from %v to %v", ErrAddress, src, dst)
	}
	if p.Version != V3 && p.Version != V2 {
		return Packet{}, fmt.Errorf("%w: %d", ErrVersion, p.Version)
	}
	if t := b[0] & 0x0f; t != typeAdvertisement {
		return Packet{}, fmt.Errorf("%w: type %d", ErrType, t)
	}
	count, addrLen := int(b[3]), src.BitLen()/8
	if want := messageLen(b, src); len(b) != want {
		return Packet{}, fmt.Errorf("%w: got %d bytes, expected %d for an address count of %d", ErrLength, len(b), want, count)
	}
	if err := verify(&p, summed, src, dst); err != nil {
		return Packet{}, err
	}
	if err := parseHeader(&p, b, src.Is6()); err != nil {
		return Packet{}, err
	}
	p.Addresses = make([]netip.Addr, count)
	for i := range p.Addresses {
		a, _ := netip.AddrFromSlice(b[headerLen+i*addrLen:][:addrLen])
		if a.Is4In6() {
			return Packet{}, fmt.Errorf("%w: %v", ErrAddress, a)
		}
		p.Addresses[i] = a
	}
	return p, nil
}

// parseHeader parses the four bytes whose meaning depends on the version.
func parseHeader(p *Packet, b []byte, is6 bool) error {
	if p.Version == V3 {
		// The four bits above the interval are reserved and ignored (RFC 9568 section 5.2.6).
		p.AdvertInterval = time.Duration(binary.BigEndian.Uint16(b[4:])&0x0fff) * centisecond
	} else {
		p.AdvertInterval = time.Duration(b[5]) * time.Second
		p.AuthType = b[4]
		switch p.AuthType {
		case AuthNone, AuthAH: // the data is ignored (RFC 3768 section 5.3.10)
		case AuthPass:
			if !is6 {
				p.AuthData = [authLen]byte(b[len(b)-authLen:])
			}
		default:
			return fmt.Errorf("%w: %d", ErrAuth, p.AuthType)
		}
	}
	if p.AdvertInterval == 0 {
		// RFC 9568 section 7.1, erratum 8301. keepalived 2.2.7 accepts it, gets a master-down interval of 0,
		// and becomes MASTER at every such advert.
		return fmt.Errorf("%w: 0", ErrInterval)
	}
	return nil
}

// verify checks the checksum of b, and notes its form.
func verify(p *Packet, b []byte, src, dst netip.Addr) error {
	sum := sumBytes(0, b)
	right := func(dst netip.Addr) bool { return fold(sumPseudoHeader(sum, src, dst, len(b))) == 0xffff }
	switch {
	case (src.Is6() || p.Version == V3) && right(dst):
	case src.Is4() && fold(sum) == 0xffff:
		p.PlainChecksum = p.Version == V3
	case src.Is4() && p.Version == V3 && right(Group()):
		p.GroupChecksum = true
	default:
		return fmt.Errorf("%w: %#04x", ErrChecksum, binary.BigEndian.Uint16(b[6:]))
	}
	return nil
}

// sumBytes adds b to sum in 16-bit words, the last one padded with zero (RFC 1071). A packet is too short to
// overflow 32 bits.
func sumBytes(sum uint32, b []byte) uint32 {
	for ; len(b) >= 2; b = b[2:] {
		sum += uint32(binary.BigEndian.Uint16(b))
	}
	if len(b) == 1 {
		sum += uint32(b[0]) << 8
	}
	return sum
}

// sumPseudoHeader adds the pseudo-header of a message of n bytes. The fields are wider in IPv6 (RFC 8200
// section 8.1) than in IPv4, but the sum is the same.
func sumPseudoHeader(sum uint32, src, dst netip.Addr, n int) uint32 {
	return sumBytes(sumBytes(sum, src.AsSlice()), dst.AsSlice()) + Protocol + uint32(n)
}

// fold reduces a sum to 16 bits by adding the carries.
func fold(sum uint32) uint16 {
	for sum > 0xffff {
		sum = sum>>16 + sum&0xffff
	}
	return uint16(sum)
}
