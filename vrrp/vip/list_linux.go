package vip

import (
	"encoding/binary"
	"errors"
	"math"
	"net/netip"

	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"
)

// listed is an address as the kernel reports it.
type listed struct {
	addressOn
	peer      netip.Addr // the other end of a point-to-point link, to which the prefix length belongs; invalid: none
	broadcast netip.Addr
	label     string
	scope     int
	flags     int
	valid     uint32 // seconds that it has left; math.MaxUint32: for ever
}

// parseListed parses an RTM_NEWADDR or RTM_DELADDR. ok is false unless it is for IPv4 or IPv6.
func parseListed(data []byte) (a listed, ok bool) {
	if len(data) < unix.SizeofIfAddrmsg {
		return a, false
	}
	message := nl.DeserializeIfAddrmsg(data)
	attributes, err := nl.ParseRouteAttr(data[unix.SizeofIfAddrmsg:])
	if err != nil || message.Family != unix.AF_INET && message.Family != unix.AF_INET6 {
		return a, false
	}
	a = listed{scope: int(message.Scope), flags: int(message.Flags), valid: math.MaxUint32}
	var address, local netip.Addr
	for _, attribute := range attributes {
		switch attribute.Attr.Type {
		case unix.IFA_ADDRESS:
			address, _ = netip.AddrFromSlice(attribute.Value)
		case unix.IFA_LOCAL:
			local, _ = netip.AddrFromSlice(attribute.Value)
		case unix.IFA_BROADCAST:
			a.broadcast, _ = netip.AddrFromSlice(attribute.Value)
		case unix.IFA_LABEL:
			a.label = unix.ByteSliceToString(attribute.Value)
		case unix.IFA_FLAGS: // the header has room for only eight flags
			if len(attribute.Value) == 4 {
				a.flags = int(binary.NativeEndian.Uint32(attribute.Value))
			}
		case unix.IFA_CACHEINFO:
			if len(attribute.Value) >= unix.SizeofIfaCacheinfo {
				a.valid = nl.DeserializeIfaCacheInfo(attribute.Value).Valid
			}
		}
	}
	if !local.IsValid() {
		local = address // IPv6 sends a local address only together with that of a peer
	} else if address != local {
		a.peer = address
	}
	a.addressOn = addressOn{int(message.Index), netip.PrefixFrom(local, int(message.Prefixlen))}
	return a, local.IsValid()
}

// requestSocket opens a socket for requests, on which the kernel lists only the addresses of the interface that is asked for. A host
// may have an interface for each of hundreds of instances. Kernels before 4.20 list all.
func requestSocket() (*nl.SocketHandle, error) {
	socket, err := nl.Subscribe(unix.NETLINK_ROUTE) // without a group
	if err != nil {
		return nil, err
	}
	_ = unix.SetsockoptInt(socket.GetFd(), unix.SOL_NETLINK, unix.NETLINK_GET_STRICT_CHK, 1)
	return &nl.SocketHandle{Socket: socket}, nil
}

// addressesOn returns the addresses of one family on an interface, in the kernel's order. An interface that is gone has none.
func addressesOn(socket *nl.SocketHandle, index, family int) (all []listed, err error) {
	var messages [][]byte
	err = whole(func() error {
		message := nl.NewIfAddrmsg(family)
		message.Index = uint32(index)
		request := nl.NewNetlinkRequest(unix.RTM_GETADDR, unix.NLM_F_DUMP)
		request.Sockets = map[int]*nl.SocketHandle{unix.NETLINK_ROUTE: socket}
		request.AddData(message)
		messages, err = request.Execute(unix.NETLINK_ROUTE, unix.RTM_NEWADDR)
		return err
	})
	if err != nil && !errors.Is(err, unix.ENODEV) {
		return nil, err
	}
	for _, data := range messages { // a kernel without IPv6 answers with all families
		if a, ok := parseListed(data); ok && a.index == index && a.prefix.Addr().Is6() == (family == unix.AF_INET6) {
			all = append(all, a)
		}
	}
	return all, nil
}
