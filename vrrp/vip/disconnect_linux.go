package vip

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"
)

const (
	sockDiagByFamily = 20 // SOCK_DIAG_BY_FAMILY in linux/sock_diag.h
	sockDestroy      = 21 // SOCK_DESTROY
	sockIDBytes      = 48 // struct inet_diag_sockid in linux/inet_diag.h
	sockIDAt         = 4  // where it begins in struct inet_diag_msg
	sockRequestBytes = 8  // what comes before it in struct inet_diag_req_v2
	// connectedStates are the states in which a connection has another end: all but SYN_SENT, TIME_WAIT, CLOSE and LISTEN.
	connectedStates = 1<<unix.BPF_TCP_ESTABLISHED | 1<<unix.BPF_TCP_SYN_RECV | 1<<unix.BPF_TCP_FIN_WAIT1 | 1<<unix.BPF_TCP_FIN_WAIT2 |
		1<<unix.BPF_TCP_CLOSE_WAIT | 1<<unix.BPF_TCP_LAST_ACK | 1<<unix.BPF_TCP_CLOSING
)

// Disconnect ends the TCP connections of clients with these addresses of this host, and returns how many there were. Their
// programs get an error at once. Otherwise a service that stops in an orderly way would wait for clients that cannot reach it
// any more. The error wraps errors.ErrUnsupported if the kernel cannot do it (CONFIG_INET_DIAG_DESTROY).
func Disconnect(addrs []netip.Addr) (int, error) {
	return DisconnectWhile(addrs, func() bool { return true })
}

// askEvery is how often DisconnectWhile asks whether to go on while it waits for the kernel's list.
const askEvery = 2 * time.Millisecond

// DisconnectWhile is Disconnect, but asks goOn before each connection and while it looks for them, and leaves the rest as soon as that
// returns false. The kernel sends each client a reset if this host still has the address. It ends no connection after it has returned.
func DisconnectWhile(addrs []netip.Addr, goOn func() bool) (int, error) {
	conn, err := netlink.Dial(unix.NETLINK_SOCK_DIAG, nil)
	if err != nil {
		return 0, fmt.Errorf("cannot list the connections to the VIP: %w", err)
	}
	defer conn.Close()
	list, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_RAW|unix.SOCK_CLOEXEC, unix.NETLINK_SOCK_DIAG)
	if err != nil {
		return 0, fmt.Errorf("cannot list the connections to the VIP: %w", err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	found, listed, addrs := make(chan connection), make(chan error, 1), slices.Clone(addrs)
	go func() { // the time for the list grows with the host, so the caller must be able to leave it behind
		listed <- listConnections(ctx, list, addrs, found)
		_ = unix.Close(list) // nothing can be lost
	}()
	ask := time.NewTicker(askEvery)
	defer ask.Stop()
	for ended := 0; ; {
		select {
		case <-ask.C:
			if !goOn() {
				return ended, nil
			}
		case err := <-listed:
			if err != nil {
				err = fmt.Errorf("cannot list the connections to the VIP: %w", err)
			}
			return ended, err
		case c := <-found:
			if !goOn() {
				return ended, nil
			}
			_, err := conn.Execute(netlink.Message{
				Header: netlink.Header{Type: sockDestroy, Flags: netlink.Request | netlink.Acknowledge},
				Data:   sockRequest(c.family, connectedStates, c.id[:]),
			})
			switch {
			case err == nil:
				ended++
			case errors.Is(err, unix.ENOENT): // it has just ended
			case errors.Is(err, unix.EOPNOTSUPP) && c.state != unix.BPF_TCP_ESTABLISHED: // before Linux 6.0: its program has closed it
			case errors.Is(err, unix.EOPNOTSUPP):
				return ended, fmt.Errorf("cannot close the connections to the VIP: %w", errors.ErrUnsupported)
			default:
				return ended, fmt.Errorf("cannot close a connection to the VIP: %w", err)
			}
		}
	}
}

// sockRequest returns a struct inet_diag_req_v2 about TCP.
func sockRequest(family byte, states uint32, id []byte) []byte {
	b := make([]byte, sockRequestBytes, sockRequestBytes+sockIDBytes)
	b[0], b[1] = family, unix.IPPROTO_TCP
	binary.NativeEndian.PutUint32(b[4:], states)
	return append(b, id...)
}

// isOneOf reports whether a connection has its end here at one of the addresses. id is its struct inet_diag_sockid: two ports,
// then this end's address.
func isOneOf(addrs []netip.Addr, family byte, id []byte) bool {
	here := netip.AddrFrom4([4]byte(id[4:8]))
	if family == unix.AF_INET6 {
		here = netip.AddrFrom16([16]byte(id[4:20])).Unmap()
	}
	return slices.Contains(addrs, here)
}
