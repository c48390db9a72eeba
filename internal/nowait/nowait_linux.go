package nowait

import (
	"encoding/binary"
	"net"
	"net/netip"
	"os"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Clock reads a clock of the kernel: clock_gettime(2). It panics if there is no clock with that ID.
func Clock(id uintptr) time.Duration {
	var ts unix.Timespec
	if _, _, errno := unix.RawSyscall(unix.SYS_CLOCK_GETTIME, id, uintptr(unsafe.Pointer(&ts)), 0); errno != 0 {
		panic("nowait: clock_gettime: " + errno.Error())
	}
	return time.Duration(ts.Nano())
}

// Send sends a message on a connected socket, or fails at once: send(2). It raises no SIGPIPE.
func Send(fd int, b []byte) error {
	if errno := sendTo(uintptr(fd), b, nil, 0); errno != 0 {
		return os.NewSyscallError("sendto", errno)
	}
	return nil
}

func sendTo(fd uintptr, b []byte, to unsafe.Pointer, size uintptr) unix.Errno {
	_, _, errno := unix.RawSyscall6(unix.SYS_SENDTO, fd, uintptr(unsafe.Pointer(unsafe.SliceData(b))), uintptr(len(b)),
		unix.MSG_DONTWAIT|unix.MSG_NOSIGNAL, uintptr(to), size)
	return errno
}

// Missing reports whether it is certain that a file does not exist: faccessat(2). The file system has to be one in memory, as /run is.
func Missing(path string) bool {
	name, err := unix.BytePtrFromString(path)
	if err != nil {
		return false
	}
	here := unix.AT_FDCWD
	_, _, errno := unix.RawSyscall(unix.SYS_FACCESSAT, uintptr(here), uintptr(unsafe.Pointer(name)), unix.F_OK)
	return errno == unix.ENOENT
}

// UDP is a socket that is bound to one address. Its goroutines wait in Go's network poller, as those of package net do. It is safe for
// concurrent use.
type UDP struct {
	conn *net.UDPConn
	raw  syscall.RawConn
}

// ListenUDP binds a socket, and asks for a receive buffer of so many bytes. The kernel limits that to net.core.rmem_max.
func ListenUDP(at netip.AddrPort, buffer int) (*UDP, error) {
	conn, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(at))
	if err != nil {
		return nil, err
	}
	_ = conn.SetReadBuffer(buffer) // the default will do
	raw, err := conn.SyscallConn()
	if err != nil {
		_ = conn.Close() // nothing was sent on it
		return nil, err
	}
	return &UDP{conn, raw}, nil
}

// Close closes the socket. Calls in progress return an error.
func (u *UDP) Close() error { return u.conn.Close() }

// Read waits for a packet, and returns its length and its source. The source has no zone.
func (u *UDP) Read(b []byte) (n int, from netip.AddrPort, err error) {
	var (
		source sockaddr
		errno  unix.Errno
	)
	err = u.raw.Read(func(fd uintptr) bool {
		size := uint32(len(source.bytes))
		got, _, e := unix.RawSyscall6(unix.SYS_RECVFROM, fd, uintptr(unsafe.Pointer(unsafe.SliceData(b))), uintptr(len(b)),
			unix.MSG_DONTWAIT, uintptr(unsafe.Pointer(&source)), uintptr(unsafe.Pointer(&size)))
		n, errno = int(got), e
		return errno != unix.EAGAIN
	})
	switch {
	case err != nil:
		return 0, netip.AddrPort{}, err
	case errno != 0:
		return 0, netip.AddrPort{}, os.NewSyscallError("recvfrom", errno)
	}
	return n, source.addrPort(), nil
}

// Write sends a packet to an address without a zone. It waits while the send buffer is full.
func (u *UDP) Write(b []byte, to netip.AddrPort) error {
	target, errno := sockaddrOf(to), unix.Errno(0)
	err := u.raw.Write(func(fd uintptr) bool {
		errno = sendTo(fd, b, unsafe.Pointer(&target), uintptr(len(target.bytes)))
		return errno != unix.EAGAIN
	})
	if err == nil && errno != 0 {
		err = os.NewSyscallError("sendto", errno)
	}
	return err
}

// sockaddr is a struct sockaddr_in of ip(7) or a struct sockaddr_in6 of ipv6(7). Both begin with the family and the port.
type sockaddr struct {
	bytes [unix.SizeofSockaddrInet6]byte
}

// Where the address begins in each.
const inet4At, inet6At = 4, 8

func sockaddrOf(a netip.AddrPort) (s sockaddr) {
	family, at := uint16(unix.AF_INET6), inet6At
	if a.Addr().Unmap().Is4() {
		family, at = unix.AF_INET, inet4At
	}
	binary.NativeEndian.PutUint16(s.bytes[:], family)
	binary.BigEndian.PutUint16(s.bytes[2:], a.Port())
	copy(s.bytes[at:], a.Addr().Unmap().AsSlice())
	return s
}

func (s *sockaddr) addrPort() netip.AddrPort {
	port := binary.BigEndian.Uint16(s.bytes[2:])
	if binary.NativeEndian.Uint16(s.bytes[:]) == unix.AF_INET {
		return netip.AddrPortFrom(netip.AddrFrom4([4]byte(s.bytes[inet4At:])), port)
	}
	return netip.AddrPortFrom(netip.AddrFrom16([16]byte(s.bytes[inet6At:])).Unmap(), port)
}
