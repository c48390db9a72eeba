package mesh

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/solovip/solovip/internal/async/wait"
	"github.com/solovip/solovip/internal/host/urgent"
	"github.com/solovip/solovip/internal/log/repeats"
)

const (
	// streamTimeout limits the time to connect a stream, and then the time to read and write it.
	streamTimeout = time.Second

	// maxStreams is how many incoming streams are read at the same time, and maxStreamsEach how many from one
	// address. If a stream is refused, its sender tries again.
	maxStreams     = 128
	maxStreamsEach = 8

	// readBackoff keeps a lasting socket error from causing a busy loop.
	readBackoff = 100 * time.Millisecond

	// readBuffer is how many bytes of packets the kernel should keep while the reader waits for a processor.
	// When the buffer is full, the kernel drops packets of all meshes alike.
	readBuffer = 4 << 20

	// bindEvery is the time between two attempts to bind.
	bindEvery = time.Second
)

// Port is a UDP and TCP port that the meshes of several clusters share in one process: see Config.Port. It
// passes incoming traffic to the mesh whose cluster name and key it was sealed with. A mesh is attached while
// its Run runs. No mesh waits for another.
type Port struct {
	bind   netip.AddrPort
	log    *slog.Logger
	counts counters     // of traffic that belongs to no mesh here
	often  *slog.Logger // for refusals: sums up repetitions

	up  chan struct{} // closed when the sockets are open
	udp *net.UDPConn
	out *urgent.Sender // sends by udp
	tcp *net.TCPListener

	mu      sync.RWMutex // guards the fields below
	meshes  map[meshID]*Mesh
	names   map[string]int     // number of meshes by cluster name
	members map[netip.Addr]int // number of meshes by address of a member
	streams map[netip.Addr]int // number of streams that are being read, by source address
	reading int                // the sum of streams
}

// NewPort returns a Port that does nothing yet. bind has the host's own address, as the members of all clusters know it.
func NewPort(bind netip.AddrPort, log *slog.Logger) (*Port, error) {
	bind = netip.AddrPortFrom(bind.Addr().Unmap(), bind.Port())
	if err := checkAddr(bind.Addr()); err != nil {
		return nil, fmt.Errorf("cannot use this host's own address for the mesh port: %w", err)
	}
	if bind.Port() == 0 {
		return nil, errors.New("the port to listen on (mesh_port) is not set")
	}
	return &Port{
		bind: bind, log: log, often: repeats.New(log, "source"), up: make(chan struct{}),
		meshes: make(map[meshID]*Mesh), names: make(map[string]int),
		members: make(map[netip.Addr]int), streams: make(map[netip.Addr]int),
	}, nil
}

// Run listens until ctx ends. It may be called once. It waits as long as the host does not have the address,
// and returns an error if it is not allowed to bind. Meshes that still run when it returns are cut off.
func (p *Port) Run(ctx context.Context) error {
	if err := p.listen(ctx); err != nil || p.udp == nil {
		return err
	}
	close(p.up)
	defer context.AfterFunc(ctx, func() {
		_, _ = p.tcp.Close(), p.udp.Close() // this ends the readers, too
	})()
	var all sync.WaitGroup
	all.Go(func() { p.readPackets(ctx) })
	p.acceptStreams(ctx, &all)
	all.Wait()
	return nil
}

// Counts returns how often traffic was dropped that belongs to none of the meshes.
func (p *Port) Counts() Counts { return p.counts.snapshot() }

// listen opens the sockets, however long the address is missing. If ctx ends before, there are no sockets.
func (p *Port) listen(ctx context.Context) error {
	told := ""
	for ctx.Err() == nil {
		err := p.open(ctx)
		if err == nil {
			return nil
		}
		if errors.Is(err, fs.ErrPermission) {
			return fmt.Errorf("mesh: %w: a mesh_port below 1024 needs CAP_NET_BIND_SERVICE", err)
		}
		if why := err.Error(); why != told {
			told = why
			p.log.Warn("mesh cannot listen yet, trying again until it can; is the interface up, "+
				"and does the address belong to this host?", "address", p.bind, "err", err)
		}
		wait.Pause(ctx, bindEvery)
	}
	return nil
}

func (p *Port) open(ctx context.Context) error {
	listen := urgent.ListenConfig(urgent.Control(urgent.Routed)) // it cannot know who will connect
	tcp, err := listen.Listen(ctx, "tcp", p.bind.String())
	if err != nil {
		return err
	}
	udp, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(p.bind))
	if err != nil {
		return errors.Join(err, tcp.Close())
	}
	_ = udp.SetReadBuffer(readBuffer) // the default will do
	p.tcp = tcp.(*net.TCPListener)
	p.udp = udp
	p.out = urgent.NewSender(udp)
	return nil
}

// attach makes the port pass traffic to the mesh until detach is called.
func (p *Port) attach(m *Mesh) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.meshes[m.seal.id] != nil {
		return fmt.Errorf("mesh: a cluster named %s with the same mesh key is already running on this host: "+
			"rename one of the two clusters", m.cfg.Cluster)
	}
	p.meshes[m.seal.id] = m
	add(p.names, m.cfg.Cluster, 1)
	p.count(*m.peers.Load(), 1)
	return nil
}

func (p *Port) detach(m *Mesh) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.meshes, m.seal.id)
	add(p.names, m.cfg.Cluster, -1)
	p.count(*m.peers.Load(), -1)
}

// change replaces the peers of a mesh.
func (p *Port) change(m *Mesh, peers []*peer) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.meshes[m.seal.id] == m {
		p.count(*m.peers.Load(), -1)
		p.count(peers, 1)
	}
	m.peers.Store(&peers)
}

// count adds the peers of one mesh to the number of members by address, or removes them. Streams are accepted
// only from these addresses. The caller holds Port.mu.
func (p *Port) count(peers []*peer, by int) {
	for _, peer := range peers {
		add(p.members, peer.Addr, by)
	}
}

// add changes a count, and deletes it when it is 0.
func add[K comparable](counts map[K]int, key K, by int) {
	if counts[key] += by; counts[key] == 0 {
		delete(counts, key)
	}
}

// find returns the mesh to which an envelope belongs, and the sealed part of the envelope; nil: it belongs to none here.
func (p *Port) find(b []byte, from netip.Addr) (*Mesh, []byte) {
	cluster, id, sealed, why := readAddress(b)
	p.mu.RLock()
	m, named := p.meshes[id], p.names[string(cluster)] > 0
	vacant := len(p.meshes) == 0
	var all []*Mesh
	if m == nil && p.members[from] > 0 {
		all = slices.Collect(maps.Values(p.meshes))
	}
	p.mu.RUnlock()
	switch {
	case why == nil && m != nil:
		return m, sealed
	case why == nil && vacant: // the sockets are open a moment before the mesh runs, and after it
		return nil, nil
	case why == nil && named:
		why = errWrongKey
	case why == nil:
		why = errOtherCluster
	case errors.Is(why, errOlder) && !named: // other programs use memberlist, too
		why = errNoEnvelope
	}
	p.refuse(from, string(cluster), why)
	if !errors.Is(why, errNoEnvelope) {
		for _, m := range all {
			m.other(from, why)
		}
	}
	return nil, nil
}

var errOtherCluster = errors.New("the mesh traffic belongs to a different cluster")

// refuse counts traffic that belongs to no mesh here, and logs it.
func (p *Port) refuse(from netip.Addr, cluster string, why error) {
	switch {
	case errors.Is(why, errWrongKey):
		p.counts.wrongKey.Add(1)
		p.often.Warn("mesh traffic dropped: not encrypted with this cluster's key; copy the key file from another member",
			"source", from, "name", cluster)
	case errors.Is(why, errOtherCluster):
		p.counts.otherCluster.Add(1)
		p.often.Warn("mesh traffic of another cluster dropped; the cluster must have the same name on all members",
			"source", from, "name", cluster)
	case errors.Is(why, errNewer):
		p.counts.newer.Add(1)
		p.often.Warn("mesh message dropped: the sender runs a newer version of solovip; upgrade solovip on this host too", "source", from)
	case errors.Is(why, errOlder):
		p.counts.otherCluster.Add(1)
		p.often.Warn("mesh traffic dropped: the sender runs a release of solovip that is too old; "+
			"upgrade all hosts within a few seconds of each other", "source", from, "name", cluster)
	default:
		p.counts.otherCluster.Add(1)
		p.often.Warn("traffic on the mesh port dropped: it is not from a solovip mesh", "source", from)
	}
}

// readPackets passes packets to their meshes. It does as little as possible for each packet, because all meshes
// share it.
func (p *Port) readPackets(ctx context.Context) {
	buf := make([]byte, 1<<16)
	for {
		n, from, err := p.udp.ReadFromUDPAddrPort(buf)
		if ctx.Err() != nil {
			return
		}
		if err != nil {
			p.log.Debug("cannot read from the mesh socket", "err", err)
			wait.Pause(ctx, readBackoff)
			continue
		}
		from = netip.AddrPortFrom(from.Addr().Unmap().WithZone(""), from.Port()) // as the members are listed
		if m, sealed := p.find(buf[:n], from.Addr()); m != nil {
			m.take(packet{from: from, sealed: bytes.Clone(sealed), at: time.Now()})
		}
	}
}

func (p *Port) acceptStreams(ctx context.Context, all *sync.WaitGroup) {
	for {
		conn, err := p.tcp.AcceptTCP()
		if ctx.Err() != nil {
			if err == nil {
				_ = conn.Close() // nothing was sent on it
			}
			return
		}
		if err != nil {
			p.log.Debug("cannot accept a TCP connection on the mesh port", "err", err)
			wait.Pause(ctx, readBackoff)
			continue
		}
		from := conn.RemoteAddr().(*net.TCPAddr).AddrPort().Addr().Unmap()
		if !p.begin(from) {
			_ = conn.Close() // the sender tries again
			continue
		}
		all.Go(func() {
			defer p.end(from)
			defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
			urgent.MarkConn(conn, urgent.Of(conn))
			p.readStream(conn, from)
		})
	}
}

// begin reports whether a stream from the address may be read now. If so, end has to be called afterwards.
func (p *Port) begin(from netip.Addr) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case p.members[from] == 0:
		p.counts.notMember.Add(1)
		return false
	case p.reading >= maxStreams || p.streams[from] >= maxStreamsEach:
		p.counts.refused.Add(1)
		return false
	}
	add(p.streams, from, 1)
	p.reading++
	return true
}

func (p *Port) end(from netip.Addr) {
	p.mu.Lock()
	defer p.mu.Unlock()
	add(p.streams, from, -1)
	p.reading--
}

// readStream passes a stream to the mesh to which its first envelope belongs, or closes it.
func (p *Port) readStream(conn net.Conn, from netip.Addr) {
	err := conn.SetDeadline(time.Now().Add(streamTimeout))
	var b []byte
	if err == nil {
		b, err = readEnvelope(conn)
	}
	if err != nil { // broken off, or nothing was sent: a lost packet or a port scan
		p.counts.refused.Add(1)
		_ = conn.Close() // nothing was written that closing could lose
		return
	}
	m, sealed := p.find(b, from)
	if m == nil || !m.takeStream(conn, sealed, from) {
		_ = conn.Close() // as above
	}
}

// send sends a packet. It fails until Run listens.
func (p *Port) send(b []byte, to netip.AddrPort) error {
	select {
	case <-p.up:
	default:
		return net.ErrClosed
	}
	return p.out.Send(b, to)
}

// dial opens an urgent stream from this member's own address. The stream ends with ctx, and at the latest streamTimeout
// after it was opened.
func (p *Port) dial(ctx context.Context, to netip.AddrPort, timeout time.Duration) (net.Conn, error) {
	mark := urgent.Control(urgent.Between(p.bind.Addr(), to.Addr()))
	return dialFrom(ctx, net.Dialer{Timeout: timeout, Control: mark}, p.bind.Addr(), to)
}

func dialFrom(ctx context.Context, dialer net.Dialer, own netip.Addr, to netip.AddrPort) (net.Conn, error) {
	dialer.LocalAddr = net.TCPAddrFromAddrPort(netip.AddrPortFrom(own, 0))
	conn, err := dialer.DialContext(ctx, "tcp", to.String())
	if err != nil {
		return nil, err
	}
	// memberlist does not always set a deadline, and a stopped peer would keep the stream.
	if err := conn.SetDeadline(time.Now().Add(streamTimeout)); err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	return conn, nil
}

// readEnvelope reads the next envelope of a stream. It returns io.EOF if there is none. It allocates memory
// only for data that has arrived.
func readEnvelope(conn io.Reader) ([]byte, error) {
	var length [4]byte
	if _, err := io.ReadFull(conn, length[:]); err != nil {
		return nil, err
	}
	n := int64(binary.BigEndian.Uint32(length[:]))
	if n > int64(maxEnvelope) {
		return nil, fmt.Errorf("the mesh message is %d bytes long, but the limit is %d", n, maxEnvelope)
	}
	b, err := io.ReadAll(io.LimitReader(conn, n))
	if err == nil && int64(len(b)) < n {
		err = io.ErrUnexpectedEOF
	}
	return b, err
}

// writeEnvelope writes an envelope to a stream.
func writeEnvelope(conn io.Writer, b []byte) error {
	_, err := conn.Write(append(binary.BigEndian.AppendUint32(make([]byte, 0, 4+len(b)), uint32(len(b))), b...))
	return err
}
