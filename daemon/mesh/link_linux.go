package mesh

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/internal/async/wait"
	"github.com/solovip/solovip/internal/host/urgent"
)

// link has the sockets on an added network. They are bound to its interface, so what arrives has come by that network. The network
// may be public. So nothing that arrives is logged or shares a queue with the configured path, and nothing tells of another
// cluster or release.
type link struct {
	Network
	udp   *net.UDPConn
	tcp   *net.TCPListener
	close context.CancelFunc
}

// linkLoop keeps a link open for each added network.
func (m *Mesh) linkLoop(ctx context.Context) {
	var readers sync.WaitGroup
	defer readers.Wait()
	failed := map[Network]bool{}
	for {
		var again <-chan time.Time
		if failed = m.relink(ctx, &readers, failed); len(failed) > 0 {
			again = time.After(bindEvery)
		}
		select {
		case <-ctx.Done():
			return
		case <-m.rewired:
		case <-again:
		}
	}
}

// relink closes and opens links as UseNetworks has asked. It returns the networks where that fails, and logs those that are not in told.
func (m *Mesh) relink(ctx context.Context, readers *sync.WaitGroup, told map[Network]bool) (failed map[Network]bool) {
	m.mu.Lock()
	wanted, old := m.networks.Added, m.links
	m.mu.Unlock()
	var links []*link
	for _, l := range old {
		if slices.Contains(wanted, l.Network) {
			links = append(links, l)
		} else {
			l.close()
		}
	}
	failed = map[Network]bool{}
	for _, n := range wanted {
		if slices.ContainsFunc(links, func(l *link) bool { return l.Network == n }) {
			continue
		}
		l, err := m.openLink(ctx, n, readers)
		if err == nil {
			links = append(links, l)
			m.cfg.Logger.Info("the mesh uses an additional network", "interface", n.Interface, "address", n.Own.Addr())
		} else if failed[n] = true; !told[n] {
			m.cfg.Logger.Info("the mesh cannot use an additional network yet; retrying", "interface", n.Interface, "err", err)
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.links = links
	for _, p := range *m.peers.Load() {
		m.pair(p)
	}
	return failed
}

// openLink opens the sockets and starts their readers.
func (m *Mesh) openLink(ctx context.Context, n Network, readers *sync.WaitGroup) (*link, error) {
	listen, at := urgent.ListenConfig(n.confine), netip.AddrPortFrom(n.Own.Addr(), m.cfg.Bind.Port()).String()
	tcp, err := listen.Listen(ctx, "tcp", at)
	if err != nil {
		return nil, err
	}
	udp, err := listen.ListenPacket(ctx, "udp", at)
	if err != nil {
		return nil, errors.Join(err, tcp.Close())
	}
	l := &link{Network: n, udp: udp.(*net.UDPConn), tcp: tcp.(*net.TCPListener)}
	_ = l.udp.SetReadBuffer(readBuffer) // the default will do
	ctx, l.close = context.WithCancel(ctx)
	context.AfterFunc(ctx, func() { _, _ = tcp.Close(), udp.Close() }) // this ends the readers, too
	readers.Go(func() { m.readLink(ctx, l) })
	readers.Go(func() { m.acceptOnLink(ctx, l, readers) })
	return l, nil
}

// confine binds a socket to the network's interface, marks its packets for that link, and keeps those of TCP small.
func (n Network) confine(_, _ string, c syscall.RawConn) error {
	urgent.Mark(c, urgent.OnLink)
	urgent.LimitSegments(c)
	var refused error
	err := c.Control(func(fd uintptr) { refused = unix.BindToDevice(int(fd), n.Interface) }) //nolint:gosec // a descriptor is small
	return errors.Join(err, refused)
}

func (m *Mesh) readLink(ctx context.Context, l *link) {
	buf := make([]byte, 2*maxPacket) // more than a message and its envelope
	for ctx.Err() == nil {
		n, from, err := l.udp.ReadFromUDPAddrPort(buf)
		if err != nil {
			wait.Pause(ctx, readBackoff)
			continue
		}
		m.arrived(l, from.Addr().Unmap(), buf[:n])
	}
}

// acceptOnLink reads the streams that come by a working path. Each has one envelope.
func (m *Mesh) acceptOnLink(ctx context.Context, l *link, readers *sync.WaitGroup) {
	reading := make(chan struct{}, maxStreams)
	for ctx.Err() == nil {
		conn, err := l.tcp.AcceptTCP()
		if err != nil {
			wait.Pause(ctx, readBackoff)
			continue
		}
		from := conn.RemoteAddr().(*net.TCPAddr).AddrPort().Addr().Unmap()
		if m.peerBy(l, from) == nil || len(reading) == cap(reading) {
			m.counts.refused.Add(1)
			_ = conn.Close() // a member tries again
			continue
		}
		urgent.MarkConn(conn, urgent.OnLink) // not every kernel passes on the priority of the listener
		reading <- struct{}{}
		readers.Go(func() {
			defer func() { _ = conn.Close(); <-reading }() // nothing was written that closing could lose
			defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
			_ = conn.SetDeadline(time.Now().Add(streamTimeout)) // it fails only when the stream is closed
			if b, err := readEnvelope(conn); err == nil {
				m.arrived(l, from, b)
			}
		})
	}
}

// arrived handles an envelope that has come by an added network.
func (m *Mesh) arrived(l *link, addr netip.Addr, b []byte) {
	_, id, sealed, err := readAddress(b)
	if err != nil || id != m.seal.id {
		m.counts.otherCluster.Add(1)
		return
	}
	e, err := m.seal.open(sealed)
	if err != nil {
		m.counts.wrongKey.Add(1)
		return
	}
	if e.contents == hello {
		m.helloBy(l, addr, e)
		return
	}
	from := m.peerBy(l, addr)
	if from == nil {
		m.counts.notMember.Add(1)
		return
	}
	if v := m.judge(from, e.proof); v.Proven {
		m.handle(from, e, v, added)
	}
}

// send sends a packet. If that fails, the path falls silent, which is what the status shows.
func (l *link) send(b []byte, to netip.AddrPort) {
	_, _ = l.udp.WriteToUDPAddrPort(b, to)
}

// dial is like Port.dial.
func (l *link) dial(ctx context.Context, to netip.AddrPort, timeout time.Duration) (net.Conn, error) {
	return dialFrom(ctx, net.Dialer{Timeout: timeout, Control: l.confine}, l.Own.Addr(), to)
}
