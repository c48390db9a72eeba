package traffic

import (
	"encoding/binary"
	"fmt"
	"net/netip"
	"syscall"

	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/health/healthcheck"
)

// The layout of requests and answers, from linux/inet_diag.h and linux/tcp.h.
const (
	requestBytes = 56 // struct inet_diag_req_v2
	infoType     = 2  // INET_DIAG_INFO, the attribute that has struct tcp_info

	messageBytes   = 72 // struct inet_diag_msg
	localAddressAt = 8
	cookieAt       = 44

	bytesAckedAt    = 120 // in struct tcp_info
	bytesReceivedAt = 128
	infoBytes       = 136 // as far as it is needed
)

// mostConnections limits the work on a host that is overloaded already. The kernel always lists connections in the same order, so
// consecutive samples still have mostly the same ones.
const mostConnections = 4096

// Read returns the established TCP connections of these local addresses.
func Read(addresses []netip.Addr) (healthcheck.Connections, error) {
	l := listing{wanted: map[netip.Addr]bool{}, found: healthcheck.Connections{}}
	for _, address := range addresses {
		l.wanted[address.WithZone("")] = true
	}
	for _, family := range []byte{unix.AF_INET, unix.AF_INET6} { // a socket for IPv6 may have clients with IPv4
		if err := l.read(family); err != nil {
			return nil, fmt.Errorf("cannot list the TCP connections: %w", err)
		}
	}
	return l.found, nil
}

// listing collects the connections of some addresses.
type listing struct {
	wanted map[netip.Addr]bool
	found  healthcheck.Connections
}

// read adds the connections of one family. It uses a plain socket, because package netlink would keep the whole list in memory.
func (l listing) read(family byte) error {
	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_RAW|unix.SOCK_CLOEXEC, unix.NETLINK_SOCK_DIAG)
	if err != nil {
		return err
	}
	defer func() { _ = unix.Close(fd) }() // nothing can be lost
	if err := askForConnections(fd, family); err != nil {
		return err
	}
	part := make([]byte, 32<<10) // the kernel sends no more at once
	for len(l.found) < mostConnections {
		size, err := unix.Read(fd, part)
		if err != nil {
			return err
		}
		messages, err := syscall.ParseNetlinkMessage(part[:size])
		if err != nil {
			return err
		}
		for _, m := range messages {
			if m.Header.Type == unix.NLMSG_DONE || m.Header.Type == unix.NLMSG_ERROR {
				return errorOf(m.Data)
			}
			l.add(m.Data)
		}
	}
	return nil
}

func askForConnections(fd int, family byte) error {
	data := make([]byte, requestBytes)
	copy(data, []byte{family, unix.IPPROTO_TCP, 1 << (infoType - 1)})
	binary.NativeEndian.PutUint32(data[4:], 1<<unix.BPF_TCP_ESTABLISHED)
	header := netlink.Header{
		Length: unix.NLMSG_HDRLEN + requestBytes,
		Type:   unix.SOCK_DIAG_BY_FAMILY,
		Flags:  netlink.Request | netlink.Dump,
	}
	request, err := netlink.Message{Header: header, Data: data}.MarshalBinary()
	if err != nil {
		return err
	}
	return unix.Sendto(fd, request, 0, &unix.SockaddrNetlink{Family: unix.AF_NETLINK})
}

// errorOf returns the error in the last message of a list.
func errorOf(data []byte) error {
	var code int32
	if _, err := binary.Decode(data, binary.NativeEndian, &code); err != nil || code >= 0 {
		return err
	}
	return syscall.Errno(-code)
}

// add takes one connection, if it has a wanted address.
func (l listing) add(message []byte) {
	if len(message) < messageBytes {
		return
	}
	local := netip.AddrFrom16([16]byte(message[localAddressAt:])).Unmap()
	if message[0] == unix.AF_INET {
		local = netip.AddrFrom4([4]byte(message[localAddressAt:]))
	}
	if !l.wanted[local] {
		return
	}
	attributes, _ := netlink.UnmarshalAttributes(message[messageBytes:]) // without them the connection shows no flow
	for _, a := range attributes {
		if a.Type == infoType && len(a.Data) >= infoBytes {
			l.found[healthcheck.ConnectionID(binary.NativeEndian.Uint64(message[cookieAt:]))] = healthcheck.ByteCounts{
				Delivered: binary.NativeEndian.Uint64(a.Data[bytesAckedAt:]),
				Received:  binary.NativeEndian.Uint64(a.Data[bytesReceivedAt:]),
			}
		}
	}
}
