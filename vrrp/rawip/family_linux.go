package rawip

import (
	"errors"
	"net/netip"

	"golang.org/x/net/ipv4"
	"golang.org/x/net/ipv6"
	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/internal/host/urgent"
)

// family is the part of a socket that differs between IPv4 and IPv6.
type family interface {
	// listen binds a socket to an address or a group of the interface with this index, and asks for details of packets.
	listen(fd int, local netip.Addr, index int) error
	// member joins or leaves a group on the interface with this index.
	member(fd int, group netip.Addr, index int, join bool) error
	// from returns the control message that makes the kernel send from an address, by an interface.
	from(source netip.Addr, index int) []byte
}

func familyOf(six bool) family {
	if six {
		return over6{}
	}
	return over4{}
}

// option is an option of a socket.
type option struct{ level, name, value int }

// marks returns the options that set the TTL and priority of sent packets. This host does not hear its own adverts.
func marks(six bool, ttl int) []option {
	if six {
		return []option{
			{unix.SOL_IPV6, unix.IPV6_TCLASS, urgent.NetworkControl},
			{unix.SOL_SOCKET, unix.SO_PRIORITY, urgent.Priority},
			{unix.SOL_IPV6, unix.IPV6_UNICAST_HOPS, ttl},
			{unix.SOL_IPV6, unix.IPV6_MULTICAST_HOPS, ttl},
			{unix.SOL_IPV6, unix.IPV6_MULTICAST_LOOP, 0},
		}
	}
	return []option{
		{unix.SOL_IP, unix.IP_TOS, urgent.NetworkControl},
		{unix.SOL_SOCKET, unix.SO_PRIORITY, urgent.Priority}, // after IP_TOS, which resets it
		{unix.SOL_IP, unix.IP_TTL, ttl},
		{unix.SOL_IP, unix.IP_MULTICAST_TTL, ttl},
		{unix.SOL_IP, unix.IP_MULTICAST_LOOP, 0},
	}
}

type over4 struct{}

func (f over4) listen(fd int, local netip.Addr, index int) error {
	err := unix.Bind(fd, &unix.SockaddrInet4{Addr: local.As4()})
	if err == nil && local.IsMulticast() {
		err = f.member(fd, local, index, true)
	}
	return err
}

func (over4) member(fd int, group netip.Addr, index int, join bool) error {
	name := unix.IP_DROP_MEMBERSHIP
	if join {
		name = unix.IP_ADD_MEMBERSHIP
	}
	return unix.SetsockoptIPMreqn(fd, unix.SOL_IP, name, &unix.IPMreqn{Multiaddr: group.As4(), Ifindex: int32(index)})
}

func (over4) from(source netip.Addr, _ int) []byte {
	return (&ipv4.ControlMessage{Src: source.AsSlice()}).Marshal()
}

type over6 struct{}

func (f over6) listen(fd int, local netip.Addr, index int) error {
	err := unix.Bind(fd, &unix.SockaddrInet6{Addr: local.As16(), ZoneId: uint32(index)})
	if err == nil && local.IsMulticast() {
		err = f.member(fd, local, index, true)
	}
	return errors.Join(err, unix.SetsockoptInt(fd, unix.SOL_IPV6, unix.IPV6_RECVPKTINFO, 1),
		unix.SetsockoptInt(fd, unix.SOL_IPV6, unix.IPV6_RECVHOPLIMIT, 1))
}

func (over6) member(fd int, group netip.Addr, index int, join bool) error {
	name := unix.IPV6_LEAVE_GROUP
	if join {
		name = unix.IPV6_JOIN_GROUP
	}
	return unix.SetsockoptIPv6Mreq(fd, unix.SOL_IPV6, name, &unix.IPv6Mreq{Multiaddr: group.As16(), Interface: uint32(index)})
}

// A link-local address is ambiguous without its interface.
func (over6) from(source netip.Addr, index int) []byte {
	return (&ipv6.ControlMessage{Src: source.AsSlice(), IfIndex: index}).Marshal()
}
