package speaker

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"strconv"
	"sync"
	"syscall"
	"time"

	"golang.org/x/net/ipv4"
	"golang.org/x/net/ipv6"
	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/checks/bfd"
)

// internetworkControl is the type of service of routing traffic (IP precedence 6), which switches forward first.
const internetworkControl = 0xc0

// The range of source ports (RFC 5881 section 4).
const (
	firstSource = 49152
	lastSource  = 65535
)

// sender is the socket by which a session sends.
type sender struct {
	conn *net.UDPConn
	to   netip.AddrPort
}

// openSender opens a socket on a free port of the range. It tries the given one first, unless that is 0.
func openSender(cfg Config, port uint16) (*sender, error) {
	network, source := "udp4", cfg.Source
	if cfg.Neighbor.Is6() {
		network = "udp6"
	}
	if !source.IsValid() {
		if source = netip.IPv4Unspecified(); cfg.Neighbor.Is6() {
			source = netip.IPv6Unspecified()
		}
	}
	var conn *net.UDPConn
	err := error(unix.EADDRINUSE)
	for tries := 0; tries < 100 && errors.Is(err, unix.EADDRINUSE); tries++ {
		if tries > 0 || port == 0 {
			port = uint16(firstSource + rand.IntN(lastSource-firstSource+1)) //nolint:gosec // any free port will do
		}
		conn, err = net.ListenUDP(network, net.UDPAddrFromAddrPort(netip.AddrPortFrom(source, port)))
	}
	if err != nil {
		return nil, fmt.Errorf("cannot open a socket for BFD packets to %v: %w", cfg.Neighbor, err)
	}
	s := &sender{conn, netip.AddrPortFrom(cfg.Neighbor, cfg.Port)}
	if err = s.setHeader(cfg.TTL); err != nil {
		return nil, fmt.Errorf("cannot set the TTL of BFD packets to %v: %w", cfg.Neighbor, errors.Join(err, conn.Close()))
	}
	return s, nil
}

// setHeader sets the TTL and the type of service of the packets.
func (s *sender) setHeader(ttl int) error {
	if s.to.Addr().Is6() {
		p := ipv6.NewConn(s.conn)
		return errors.Join(p.SetHopLimit(ttl), p.SetTrafficClass(internetworkControl))
	}
	p := ipv4.NewConn(s.conn)
	return errors.Join(p.SetTTL(ttl), p.SetTOS(internetworkControl))
}

// send sends a packet, or gives up at once.
func (s *sender) send(p bfd.Packet) error {
	_ = s.conn.SetWriteDeadline(time.Now().Add(time.Millisecond)) // fails only on a closed socket, and so does the write
	_, err := s.conn.WriteToUDPAddrPort(p.Marshal(), s.to)
	return err
}

func (s *sender) close() { _ = s.conn.Close() } // nothing waits in it

// receiverAt identifies a receiver by its port and family.
type receiverAt struct {
	port uint16
	v6   bool
}

// receiver is a socket that receives the packets of all sessions with the same family and port.
type receiver struct {
	at      receiverAt
	speaker *Speaker
	conn    *net.UDPConn
	raw     syscall.RawConn
	users   int // sessions that use it; guarded by the speaker's lock

	mu       sync.Mutex // guards the buffers, and keeps packets in order
	data     []byte
	controls []byte
}

// listen returns the receiver for a port. It opens the receiver for the first session. The caller holds the lock.
func (s *Speaker) listen(port uint16, v6 bool) (*receiver, error) {
	at := receiverAt{port, v6}
	if r := s.receivers[at]; r != nil {
		r.users++
		return r, nil
	}
	network := "udp4"
	if v6 {
		network = "udp6"
	}
	open, err := new(net.ListenConfig).ListenPacket(context.Background(), network, ":"+strconv.Itoa(int(port)))
	if errors.Is(err, unix.EADDRINUSE) {
		err = fmt.Errorf("%w: another program on this host, such as keepalived or FRR's bfdd, is already using the BFD port: "+
			"stop that program", err)
	}
	if err != nil {
		return nil, err
	}
	conn := open.(*net.UDPConn) //nolint:forcetypeassert // always, for a UDP network
	if v6 {
		err = ipv6.NewPacketConn(conn).SetControlMessage(ipv6.FlagHopLimit, true)
	} else {
		err = ipv4.NewPacketConn(conn).SetControlMessage(ipv4.FlagTTL, true)
	}
	raw, rawErr := conn.SyscallConn()
	if err = errors.Join(err, rawErr); err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	r := &receiver{at: at, speaker: s, conn: conn, raw: raw, users: 1, data: make([]byte, 256), controls: make([]byte, 256)}
	s.receivers[at] = r
	go func() {
		for err := error(nil); err == nil; { // until the socket is closed
			err = raw.Read(func(fd uintptr) bool { return r.drain(int(fd)) })
		}
	}()
	return r, nil
}

// leave notes that a session does not need a receiver any more. It reports whether the receiver has to be closed. The
// caller holds the lock.
func (s *Speaker) leave(r *receiver) (last bool) {
	if r.users--; r.users == 0 {
		delete(s.receivers, r.at)
	}
	return r.users == 0
}

// read reads the packets that wait in the kernel, without waiting for more.
func (r *receiver) read() { _ = r.raw.Control(func(fd uintptr) { r.drain(int(fd)) }) } // fails only on a closed socket

// atOnce limits how many packets are read before other work may continue.
const atOnce = 1000

// drain reads all waiting packets, but at most atOnce. It returns true if there may be more.
func (r *receiver) drain(fd int) (more bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for range atOnce {
		n, controls, _, from, err := unix.Recvmsg(fd, r.data, r.controls, unix.MSG_DONTWAIT)
		if errors.Is(err, unix.EINTR) {
			continue
		}
		if err != nil {
			return false
		}
		p, err := bfd.Parse(r.data[:n])
		if err != nil {
			continue
		}
		addr, ttl := source(from), r.ttl(r.controls[:controls])
		r.speaker.mu.Lock()
		r.speaker.heard(p, addr, r.at.port, ttl)
		r.speaker.mu.Unlock()
	}
	return true
}

// ttl returns the remaining hops of a packet; 0: not known.
func (r *receiver) ttl(controls []byte) int {
	if r.at.v6 {
		var m ipv6.ControlMessage
		_ = m.Parse(controls) // without the message there is no TTL
		return m.HopLimit
	}
	var m ipv4.ControlMessage
	_ = m.Parse(controls) // as above
	return m.TTL
}

// source returns the source address of a packet.
func source(from unix.Sockaddr) netip.Addr {
	switch from := from.(type) {
	case *unix.SockaddrInet4:
		return netip.AddrFrom4(from.Addr)
	case *unix.SockaddrInet6:
		a := netip.AddrFrom16(from.Addr)
		if from.ZoneId == 0 {
			return a
		}
		if iface, err := net.InterfaceByIndex(int(from.ZoneId)); err == nil {
			return a.WithZone(iface.Name)
		}
		return a
	}
	return netip.Addr{}
}
