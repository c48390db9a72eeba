package rawip

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"github.com/solovip/solovip/vrrp/vip"
)

// Protocol is the IP protocol number of VRRP (RFC 9568 section 5.1.1.4).
const Protocol = 112

// originTTL is the TTL with which adverts are sent. An advert that arrives with it was not forwarded by a
// router (RFC 9568 section 5.1.1.3).
const originTTL = 255

// The longest advert has 255 addresses. It has 1036 bytes over IPv4, or 1120 with AH and the IP header, and
// 4088 bytes over IPv6.
const (
	longest4 = 1152
	longest6 = 4096
)

// ErrInterface marks errors of Open, Send and Conn.Stands that are caused by an interface which is missing or
// lacks the source address. Try again when the interface has changed. It is the same value as vip.ErrInterface.
var ErrInterface = vip.ErrInterface

// Config says which adverts a Conn sends and receives.
type Config struct {
	// Interface is the name of the interface by which adverts leave and arrive. Adverts that arrive by another
	// one are dropped. It may be empty if Peers and Source are set; then routing decides.
	Interface string
	// Source is the source address of the adverts, one of this host's. If it is not set, it is the primary IPv4
	// address of the interface, or its link-local IPv6 address (RFC 9568 section 5.1.2.1), but never a virtual
	// address. For IPv6 peers that are not link-local it is a global address, if the interface has one.
	Source netip.Addr
	// Virtual reports whether an address of the interface is a virtual one, which is never the source unless
	// Source names it. Nil: there are none.
	Virtual func(netip.Addr) bool
	// Used makes unicast adverts return to an earlier source address when the interface has it again. All instances of a host
	// share it. Nil: they stay with a source for as long as it is there.
	Used *Used
	// Group is the multicast group. The default is 224.0.0.18, or ff02::12 if Source is an IPv6 address. It is
	// not used with Peers. Group or Peers determine whether adverts are sent over IPv4 or IPv6.
	Group netip.Addr
	// Peers are the other nodes in unicast mode. Then no group is joined, and only packets to Source are
	// received. Empty: multicast.
	Peers []netip.Addr
	// VRID is the virtual router identifier, 1 to 255. Packets with another one are not received.
	VRID uint8
	// Base is the interface whose address is the source, if that is not Interface itself but the one below it.
	Base string
	// TTL is the time to live of sent packets; default 255, the maximum.
	TTL int
	// AHKey is the password of auth_type AH: adverts are sent in IPsec AH. Empty: they are not. IPv4 only.
	AHKey []byte
}

// is6 reports whether adverts are sent over IPv6.
func (c Config) is6() bool {
	if len(c.Peers) > 0 {
		return c.Peers[0].Is6()
	}
	return c.Group.Is6()
}

// withDefaults sets the defaults, and rejects what cannot work on any host.
func (c Config) withDefaults() (Config, error) {
	if !c.Group.IsValid() {
		c.Group = netip.AddrFrom4([4]byte{224, 0, 0, 18}) // RFC 9568 section 5.1.1.2
		if c.Source.Is6() {
			c.Group = netip.AddrFrom16([16]byte{0xff, 2, 15: 0x12}) // section 5.1.2.2
		}
	}
	c.TTL = cmp.Or(c.TTL, originTTL)
	switch {
	case c.VRID == 0:
		return c, errors.New("virtual_router_id is missing: set it to a number from 1 to 255")
	case c.TTL < 0 || c.TTL > originTTL:
		return c, fmt.Errorf("ttl %d is out of range: it must be between 1 and %d", c.TTL, originTTL)
	case !c.Group.IsMulticast():
		return c, fmt.Errorf("%s is not a multicast group: VRRP normally uses 224.0.0.18 or ff02::12", c.Group)
	case c.Source.IsValid() && c.Source.Is6() != c.is6():
		return c, fmt.Errorf("source address %s does not have the same IP version as the destination %s", c.Source, c.destinations()[0])
	case c.is6() && len(c.AHKey) > 0:
		return c, errors.New("auth_type AH works only with IPv4")
	case c.is6() && c.Interface == "" && c.Peers[0].IsLinkLocalUnicast():
		return c, errors.New("a link-local unicast_peer requires the instance to have an interface")
	case c.Interface == "" && len(c.Peers) == 0:
		return c, errors.New("multicast adverts require the instance to have an interface")
	case c.Interface == "" && !c.Source.IsValid():
		return c, errors.New("unicast needs unicast_src_ip or an interface")
	}
	odd := func(peer netip.Addr) bool { return !peer.IsValid() || peer.Is6() != c.is6() || peer.IsMulticast() }
	if at := slices.IndexFunc(c.Peers, odd); at >= 0 {
		return c, fmt.Errorf("unicast_peer %s must be a unicast address with the same IP version as the other peers", c.Peers[at])
	}
	return c, nil
}

// protocol returns the number of the IP protocol that the adverts use.
func (c Config) protocol() int {
	if len(c.AHKey) > 0 {
		return ahProtocol
	}
	return Protocol
}

// destinations returns where adverts are sent.
func (c Config) destinations() []netip.Addr {
	if len(c.Peers) > 0 {
		return c.Peers
	}
	return []netip.Addr{c.Group}
}

// Datagram is a received packet.
type Datagram struct {
	// Payload is the VRRP packet without the IP header.
	Payload []byte
	// Source is the source address according to the packet.
	Source netip.Addr
	// Destination is the destination address: the group, or one of this host's addresses.
	Destination netip.Addr
	// TTL is the remaining time to live.
	TTL int
	// Forged says that the packet was not sealed with AHKey.
	Forged bool
}

// VRID returns the virtual router identifier.
func (d Datagram) VRID() uint8 { return d.Payload[1] }

// TTLAllowed reports whether a receiver may accept the TTL. A multicast packet whose TTL is not 255 has passed
// a router and must be dropped (RFC 9568 section 7.1). Unicast peers may be several routers away, so any TTL is
// allowed there; the configuration may set a stricter rule.
func (d Datagram) TTLAllowed() bool {
	return d.TTL == originTTL || !d.Destination.IsMulticast()
}
