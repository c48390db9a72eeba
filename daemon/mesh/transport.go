package mesh

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/solovip/solovip/daemon/mesh/fresh"
	"github.com/solovip/solovip/internal/host/boottime"
	"github.com/solovip/solovip/internal/host/urgent"
)

// transport carries memberlist's packets and streams in the mesh's envelopes. So memberlist, too, gets only
// what a member has sent just now.
type transport struct {
	mesh    *Mesh
	packets chan *memberlist.Packet
	streams chan net.Conn

	ctx  context.Context //nolint:containedctx // ends when Shutdown begins
	stop context.CancelFunc
}

var _ memberlist.NodeAwareTransport = (*transport)(nil)

func newTransport(m *Mesh) *transport {
	t := &transport{mesh: m, packets: make(chan *memberlist.Packet), streams: make(chan net.Conn)}
	t.ctx, t.stop = context.WithCancel(context.Background())
	return t
}

// Shutdown closes what is in progress. It does not close the port, which does not belong to memberlist.
func (t *transport) Shutdown() error {
	t.stop()
	return nil
}

// FinalAdvertiseAddr returns the configured address, whatever memberlist proposes.
func (t *transport) FinalAdvertiseAddr(string, int) (net.IP, int, error) {
	bind := t.mesh.cfg.Bind
	return bind.Addr().AsSlice(), int(bind.Port()), nil
}

// PacketCh returns the channel of received packets.
func (t *transport) PacketCh() <-chan *memberlist.Packet { return t.packets }

// StreamCh returns the channel of received streams.
func (t *transport) StreamCh() <-chan net.Conn { return t.streams }

// WriteTo sends a packet to an address and port. It silently drops packets to addresses of no configured
// member: memberlist has to find out by itself that such a member is gone.
func (t *transport) WriteTo(b []byte, addr string) (time.Time, error) {
	to, err := netip.ParseAddrPort(addr)
	if err != nil {
		return time.Time{}, fmt.Errorf("cannot send a mesh packet to %q: %w", addr, err)
	}
	if p := t.mesh.peerAt(to.Addr()); p != nil {
		err = t.mesh.write(p, gossip, b)
	}
	return time.Now(), err // not wrapped: memberlist checks its type
}

// WriteToAddress is WriteTo.
func (t *transport) WriteToAddress(b []byte, addr memberlist.Address) (time.Time, error) {
	return t.WriteTo(b, addr.Addr)
}

// DialTimeout opens a stream. timeout limits the time to connect. The stream ends with Shutdown, and at the
// latest streamTimeout after it was opened.
func (t *transport) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	to, err := netip.ParseAddrPort(addr)
	if err != nil {
		return nil, fmt.Errorf("cannot open a mesh connection to %q: %w", addr, err)
	}
	p := t.mesh.peerAt(to.Addr())
	if p == nil {
		return nil, fmt.Errorf("cannot open a mesh connection to %s: no configured member has this address", addr)
	}
	conn, err := t.mesh.port.dial(t.ctx, p.to, timeout)
	t.mesh.connected(p, err)
	if err != nil {
		return nil, err
	}
	return t.stream(conn, p, nil), nil
}

// DialAddressTimeout is DialTimeout.
func (t *transport) DialAddressTimeout(addr memberlist.Address, timeout time.Duration) (net.Conn, error) {
	return t.DialTimeout(addr.Addr, timeout)
}

// takePacket passes a packet to memberlist, and takeStream a stream. unread is what its first envelope contained.
func (t *transport) takePacket(b []byte, from netip.AddrPort, at time.Time) {
	select {
	case t.packets <- &memberlist.Packet{Buf: b, From: net.UDPAddrFromAddrPort(from), Timestamp: at}:
	case <-t.ctx.Done():
	}
}

func (t *transport) takeStream(conn net.Conn, from *peer, unread []byte) {
	s := t.stream(conn, from, unread)
	select {
	case t.streams <- s:
	case <-t.ctx.Done():
		_ = s.Close() // memberlist has ended
	}
}

// stream is a connection to another member's memberlist. Its data is in envelopes.
type stream struct {
	net.Conn
	mesh   *Mesh
	peer   *peer
	unread []byte
	forget func() bool
}

func (t *transport) stream(conn net.Conn, p *peer, unread []byte) *stream {
	urgent.MarkConn(conn, urgent.Bulk) // whole states and the history go this way, and no permission waits for them
	return &stream{
		Conn: conn, mesh: t.mesh, peer: p, unread: unread,
		forget: context.AfterFunc(t.ctx, func() { _ = conn.Close() }),
	}
}

var errUnproven = errors.New("the mesh message was rejected, because it may be a replay of recorded traffic")

// Read reads from the present envelope, or from the next one if nothing is left.
func (s *stream) Read(b []byte) (int, error) {
	for len(s.unread) == 0 {
		got, err := readEnvelope(s.Conn)
		if err != nil {
			return 0, err
		}
		_, _, sealed, err := readAddress(got)
		if err != nil {
			return 0, err
		}
		e, err := s.mesh.seal.open(sealed)
		if err != nil {
			return 0, err
		}
		if !s.mesh.judge(s.peer, e.proof).Proven {
			return 0, errUnproven
		}
		if e.contents != gossip {
			return 0, io.ErrUnexpectedEOF
		}
		s.unread = e.body
	}
	n := copy(b, s.unread)
	s.unread = s.unread[n:]
	return n, nil
}

// Write writes b in one envelope.
func (s *stream) Write(b []byte) (int, error) {
	if err := writeEnvelope(s.Conn, s.mesh.envelop(s.peer, gossip, b)); err != nil {
		return 0, err
	}
	return len(b), nil
}

// Close closes the connection.
func (s *stream) Close() error {
	s.forget()
	return s.Conn.Close()
}

// envelop returns an envelope for a peer, with the proof that it was made now.
func (m *Mesh) envelop(to *peer, what contents, body []byte) []byte {
	return m.seal.close(envelope{contents: what, proof: m.prove(to), body: body})
}

func (m *Mesh) prove(to *peer) fresh.Proof {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.book.Prove(to.Name, boottime.Now())
}

// write sends a peer an envelope by UDP.
func (m *Mesh) write(to *peer, what contents, body []byte) error {
	return m.port.send(m.envelop(to, what, body), to.to)
}
