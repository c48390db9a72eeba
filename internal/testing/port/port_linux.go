package port

import (
	"errors"
	"net/netip"
	"testing"

	"golang.org/x/sys/unix"
)

// tries is how many ports are tried to find one that is free for both TCP and UDP.
const tries = 100

// Hold returns a port of the address on which nobody listens over TCP or UDP: connections to it are refused. Until
// the test ends the kernel gives the port to nobody else. Only a program that asks for this port and sets
// SO_REUSEADDR can have it. Go does that for TCP listeners, and so do nginx and dnsmasq.
func Hold(tb testing.TB, addr string) netip.AddrPort {
	tb.Helper()
	both := netip.MustParseAddr(addr)
	return holdAny(tb, both, both)
}

// HoldForMesh returns a port on which the members of a mesh can listen, over TCP and UDP, on any loopback address except 127.0.0.9.
//
// A port from [Hold] does not serve for that. It is reserved on one address only, and on another address an earlier outgoing connection
// may still occupy it. So this port is reserved for TCP on all IPv4 addresses. A mesh does not share its UDP port with another socket, so
// for UDP the port is reserved on 127.0.0.9. That keeps the kernel from giving it to a client that has not chosen an address.
func HoldForMesh(tb testing.TB) uint16 {
	tb.Helper()
	return holdAny(tb, netip.IPv4Unspecified(), netip.MustParseAddr("127.0.0.9")).Port()
}

// holdAny calls hold until it finds a port that is free for UDP, too. It fails the test if it finds none.
func holdAny(tb testing.TB, tcpAddr, udpAddr netip.Addr) netip.AddrPort {
	tb.Helper()
	at, err := hold(tb, tcpAddr, udpAddr)
	for n := 1; errors.Is(err, unix.EADDRINUSE) && n < tries; n++ {
		at, err = hold(tb, tcpAddr, udpAddr)
	}
	if err != nil {
		tb.Fatalf("hold a port of %s: %v", tcpAddr, err)
	}
	return at
}

// hold reserves a port until the test ends, on one address for TCP and on one for UDP. It returns the UDP address.
func hold(tb testing.TB, tcpAddr, udpAddr netip.Addr) (netip.AddrPort, error) {
	tb.Helper()
	_, at, err := bind(tb, unix.SOCK_STREAM, netip.AddrPortFrom(tcpAddr, 0))
	if err != nil {
		return at, err
	}
	udp, at, err := bind(tb, unix.SOCK_DGRAM, netip.AddrPortFrom(udpAddr, at.Port()))
	if err != nil {
		return at, err
	}
	// A socket that is connected to itself receives nothing from others, and the kernel refuses their packets.
	return at, unix.Connect(udp, sockaddr(at))
}

// bind returns a bound socket that does not listen, and its address. The socket is closed when the test ends.
func bind(tb testing.TB, kind int, to netip.AddrPort) (int, netip.AddrPort, error) {
	tb.Helper()
	family := unix.AF_INET
	if to.Addr().Is6() {
		family = unix.AF_INET6
	}
	fd, err := unix.Socket(family, kind|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return 0, to, err
	}
	tb.Cleanup(func() { _ = unix.Close(fd) }) // nothing was sent that could be lost
	if err := unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEADDR, 1); err != nil {
		return 0, to, err
	}
	if err := unix.Bind(fd, sockaddr(to)); err != nil {
		return 0, to, err
	}
	bound, err := unix.Getsockname(fd)
	if err != nil {
		return 0, to, err
	}
	switch bound := bound.(type) {
	case *unix.SockaddrInet4:
		to = netip.AddrPortFrom(to.Addr(), uint16(bound.Port))
	case *unix.SockaddrInet6:
		to = netip.AddrPortFrom(to.Addr(), uint16(bound.Port))
	}
	return fd, to, nil
}

// sockaddr converts an address for the kernel.
func sockaddr(a netip.AddrPort) unix.Sockaddr {
	if a.Addr().Is4() {
		return &unix.SockaddrInet4{Addr: a.Addr().As4(), Port: int(a.Port())}
	}
	return &unix.SockaddrInet6{Addr: a.Addr().As16(), Port: int(a.Port())}
}
