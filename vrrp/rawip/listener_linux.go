package rawip

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/internal/host/descriptor"
)

// Place is where adverts arrive: by an interface, for a group or for an address of this host. All instances with the
// same Place can share a Listener.
type Place struct {
	iface string
	index int // of the interface
	local netip.Addr
	ahKey string // each password of auth_type AH is a place of its own
}

// received is the size of the kernel's buffer for adverts, in bytes. It has room for a thousand.
const received = 1 << 20

// Listener receives the adverts that arrive at a Place.
//
// Its socket is a blocking one: the Go runtime would poll another one, and be woken by each advert that arrives even while
// nobody wants it yet.
type Listener struct {
	place  Place
	socket *os.File
	raw    syscall.RawConn // the same
	inbox  *inbox
}

// Listen opens a Listener that receives the adverts with these VRIDs. It needs CAP_NET_RAW. The error wraps
// ErrInterface if the interface is missing or lacks the address; other errors are final.
func (p Place) Listen(vrids VRIDs) (*Listener, error) {
	l := &Listener{place: p, inbox: newInbox(p.local.Is6())}
	domain := unix.AF_INET
	if p.local.Is6() {
		domain = unix.AF_INET6
	}
	protocol, _ := p.protocol()
	fd, err := unix.Socket(domain, unix.SOCK_RAW|unix.SOCK_CLOEXEC, protocol)
	if err != nil {
		return nil, explain(err)
	}
	l.socket = os.NewFile(uintptr(fd), "vrrp listener")
	if l.raw, err = l.socket.SyscallConn(); err == nil {
		err = p.prepare(fd)
	}
	if err == nil {
		err = l.Want(vrids)
	}
	if err != nil {
		_ = l.Close() // report the first error
		return nil, explain(err)
	}
	return l, nil
}

// protocol returns the number of the protocol, and how many bytes come before the VRRP packet.
func (p Place) protocol() (number, skip int) {
	if p.ahKey != "" {
		return ahProtocol, ahLen
	}
	return Protocol, 0
}

// prepare binds a new socket to the place. Until it has another filter, it receives nothing.
func (p Place) prepare(fd int) error {
	nothing, err := new(VRIDs).filter(0, false)
	if err == nil {
		err = descriptor.Filter(fd, nothing)
	}
	if err == nil && p.iface != "" {
		err = unix.BindToDevice(fd, p.iface)
	}
	if err == nil {
		_ = unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUFFORCE, received) // without the right to it, the default has to do
		// The socket is bound to our own destination address, so that a multicast instance does not receive unicast
		// adverts, and vice versa.
		err = familyOf(p.local.Is6()).listen(fd, p.local, p.index)
	}
	for n := 0; err == nil && n >= 0; { // what arrived before may have come by any interface
		n, _, _ = unix.Recvfrom(fd, make([]byte, 1), unix.MSG_DONTWAIT)
	}
	return err
}

// Want replaces the VRIDs whose adverts are received. Others that have arrived before may still come.
func (l *Listener) Want(vrids VRIDs) error {
	_, skip := l.place.protocol()
	filter, err := vrids.filter(skip, l.place.local.Is6())
	if err != nil {
		return err
	}
	return descriptor.UseRaw(l.raw, func(fd int) error { return descriptor.Filter(fd, filter) })
}

// Wait waits until an advert has arrived, which Next then returns, or until the limit; a negative limit is none. It returns
// net.ErrClosed after Close. Only the goroutine that calls Next may call it.
func (l *Listener) Wait(limit time.Duration) (arrived bool, err error) {
	milliseconds := -1
	if limit >= 0 {
		milliseconds = int(limit.Milliseconds())
	}
	closed := l.raw.Control(func(fd uintptr) { // not Read, for which Next would have to wait
		here := []unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}
		_, err = unix.Poll(here, milliseconds)
		if here[0].Revents&unix.POLLHUP != 0 {
			err = net.ErrClosed
		}
		arrived = here[0].Revents != 0
	})
	switch {
	case closed != nil:
		return false, fmt.Errorf("cannot wait for adverts: %w", net.ErrClosed)
	case err != nil && !errors.Is(err, unix.EINTR):
		return false, fmt.Errorf("cannot wait for adverts: %w", err)
	}
	return arrived, nil
}

// Next returns the next advert that has arrived, or false if there is none. The payload is valid until the next call. Only one
// goroutine may call it at a time.
func (l *Listener) Next() (d Datagram, ok bool, err error) {
	for {
		in := l.inbox
		switch closed := l.raw.Control(in.fill); {
		case closed != nil:
			return Datagram{}, false, fmt.Errorf("cannot receive adverts: %w", net.ErrClosed)
		case in.err != nil:
			return Datagram{}, false, fmt.Errorf("cannot receive adverts: %w", in.err)
		case len(in.packet) == 0: // there is none, or the socket was shut down
			return Datagram{}, false, nil
		case l.place.local.Is6():
			d, ok = parse6(in.packet, in.extra, in.from)
		default:
			d, ok = l.parse4(in.packet)
		}
		if ok && len(d.Payload) > 1 {
			return d, true, nil
		}
	}
}

// parse4 returns an IPv4 packet, which begins with its header.
func (l *Listener) parse4(b []byte) (d Datagram, ok bool) {
	if len(b) < ipLen {
		return Datagram{}, false
	}
	head := int(b[0]&0xf) * 4
	if head < ipLen || len(b) < head {
		return Datagram{}, false
	}
	d = Datagram{
		Payload: b[head:], TTL: int(b[8]),
		Source: netip.AddrFrom4([4]byte(b[12:16])), Destination: netip.AddrFrom4([4]byte(b[16:20])),
	}
	if l.place.ahKey != "" {
		d.Payload, ok, _ = ahKey(l.place.ahKey).unseal(b)
		d.Forged = !ok
	}
	return d, true
}

// parse6 returns an IPv6 packet, whose details are in the control messages.
func parse6(b, extra []byte, from netip.Addr) (d Datagram, ok bool) {
	d = Datagram{Payload: b, Source: from}
	for len(extra) >= unix.SizeofCmsghdr {
		header, data, rest, err := unix.ParseOneSocketControlMessage(extra)
		switch {
		case err != nil:
			return Datagram{}, false
		case header.Level != unix.SOL_IPV6:
		case header.Type == unix.IPV6_HOPLIMIT && len(data) >= 4:
			d.TTL = int(binary.NativeEndian.Uint32(data))
		case header.Type == unix.IPV6_PKTINFO && len(data) >= unix.SizeofInet6Pktinfo:
			d.Destination = netip.AddrFrom16([16]byte(data)) // RFC 3542 section 6.1
		}
		extra = rest
	}
	return d, d.Destination.IsValid()
}

// Close closes the socket and ends a Wait.
func (l *Listener) Close() error {
	if l.raw != nil {
		_ = l.raw.Control(func(fd uintptr) { _ = unix.Shutdown(int(fd), unix.SHUT_RDWR) }) // it wakes the reader, and says that nothing is connected
	}
	return l.socket.Close()
}
