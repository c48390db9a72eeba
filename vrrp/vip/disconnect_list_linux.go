package vip

import (
	"context"
	"encoding/binary"
	"math"
	"net/netip"
	"slices"
	"syscall"

	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"
)

// The filter's words, from linux/inet_diag.h.
const (
	sockFilter   = 1 // INET_DIAG_REQ_BYTECODE
	sockJump     = 1 // INET_DIAG_BC_JMP: it always goes where its "no" says
	sockIsSource = 7 // INET_DIAG_BC_S_COND
	sockOpBytes  = 4 // struct inet_diag_bc_op
)

// connection is a socket of this host: its family, and its struct inet_diag_sockid.
type connection struct {
	family byte
	state  byte
	id     [sockIDBytes]byte
}

// listConnections sends the connections with these addresses to found, until ctx ends. fd is a socket for sock_diag(7). The kernel looks
// at every socket of the host for this, in calls that cannot be interrupted.
func listConnections(ctx context.Context, fd int, addrs []netip.Addr, found chan<- connection) error {
	part := make([]byte, 32<<10)                                 // the kernel sends no more at once
	for _, family := range []byte{unix.AF_INET, unix.AF_INET6} { // a socket for IPv6 may have clients with IPv4
		if err := askForConnections(fd, family, addrs); err != nil {
			return err
		}
		for last := false; !last; {
			all, err := readPart(fd, part)
			if err != nil || ctx.Err() != nil {
				return err
			}
			for _, m := range all {
				if last = m.Header.Type == unix.NLMSG_DONE || m.Header.Type == unix.NLMSG_ERROR; last {
					if code := int32(binary.NativeEndian.Uint32(m.Data)); code < 0 { //nolint:gosec // it is signed
						return syscall.Errno(-code)
					}
				} else if len(m.Data) >= sockIDAt+sockIDBytes && isOneOf(addrs, family, m.Data[sockIDAt:]) {
					select {
					case found <- connection{family, m.Data[1], [sockIDBytes]byte(m.Data[sockIDAt:])}:
					case <-ctx.Done():
						return nil
					}
				}
			}
		}
	}
	return nil
}

// askForConnections begins the list of one family.
func askForConnections(fd int, family byte, addrs []netip.Addr) error {
	data := append(sockRequest(family, connectedStates, make([]byte, sockIDBytes)), filterOf(addrs)...)
	request, err := netlink.Message{
		Header: netlink.Header{Length: uint32(unix.NLMSG_HDRLEN + len(data)), Type: sockDiagByFamily, Flags: netlink.Request | netlink.Dump}, //nolint:gosec // about 64 KiB at most
		Data:   data,
	}.MarshalBinary()
	if err != nil {
		return err
	}
	return unix.Sendto(fd, request, 0, &unix.SockaddrNetlink{Family: unix.AF_NETLINK})
}

// readPart reads the next part of a list. Package netlink would return nothing before it has all parts.
func readPart(fd int, into []byte) ([]syscall.NetlinkMessage, error) {
	n, err := unix.Read(fd, into)
	if err != nil {
		return nil, err
	}
	return syscall.ParseNetlinkMessage(into[:n])
}

// filterOf returns the attribute by which the kernel lists only the sockets with these addresses; nil: they are too many for one. The
// kernel accepts a socket if the program ends exactly at its end, and refuses it after a jump beyond that.
//
//nolint:gosec // the lengths are limited here
func filterOf(addrs []netip.Addr) []byte {
	op := func(code byte, yes, no int) []byte {
		return binary.NativeEndian.AppendUint16([]byte{code, byte(yes)}, uint16(no))
	}
	program := op(sockJump, sockOpBytes, 2*sockOpBytes) // built from its end
	for _, a := range addrs {
		host := []byte{unix.AF_INET6, byte(a.BitLen()), 0, 0, 0xff, 0xff, 0xff, 0xff} // struct inet_diag_hostcond, with any port
		if a.Is4() {
			host[0] = unix.AF_INET
		}
		host = append(host, a.AsSlice()...)
		size := sockOpBytes + len(host)
		program = slices.Concat(op(sockIsSource, size, size+sockOpBytes), host, op(sockJump, sockOpBytes, sockOpBytes+len(program)), program)
		if len(program) > math.MaxUint16-unix.NLA_HDRLEN {
			return nil
		}
	}
	header := binary.NativeEndian.AppendUint16(nil, uint16(unix.NLA_HDRLEN+len(program)))
	return append(binary.NativeEndian.AppendUint16(header, sockFilter), program...)
}
