package server

import (
	"container/list"
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"sync"
	"time"

	"golang.org/x/sys/unix"
	"google.golang.org/grpc/credentials"

	"github.com/solovip/solovip/internal/host/urgent"
	"github.com/solovip/solovip/internal/log/repeats"
)

// A guest is a connection that has not shown a node's certificate. Strangers can open as many as they like, so
// these constants limit what guests cost. Connections of nodes are limited only by the number of file
// descriptors.
const (
	// handshakeLimit is how long a guest may take to show its certificate. A node needs milliseconds.
	handshakeLimit = 5 * time.Second
	// guestsOfOne limits the guests from one address, and guestsOfAll those from all addresses that are in no
	// cluster block. Without TLS there are no certificates, and guestsOfAll limits the connections from one address.
	guestsOfOne, guestsOfAll = 64, 512
	// When the limit is reached, a new guest replaces the oldest one if that is older than guestsGrace: by then
	// a node has shown its certificate. Otherwise the new guest is rejected. So when a witness returns and many
	// nodes behind one address connect at once, some get through, and then the others.
	guestsGrace = 500 * time.Millisecond
	// ownFiles is how many file descriptors are reserved for etcd's files, the mesh and the control socket.
	ownFiles = 256
	// acceptPause keeps a lasting error from causing a busy loop.
	acceptPause = 100 * time.Millisecond
)

// door admits connections for all listeners of a witness.
type door struct {
	log    *slog.Logger          // sums up repetitions
	member func(netip.Addr) bool // whether the address is in a cluster block
	secure bool                  // whether clients have to show certificates

	mu     sync.Mutex                // guards the fields below, and ofOne and ofAll of each conn
	open   int                       // number of all connections
	of     map[netip.Addr]*list.List // the guests from each address, as *conn, oldest first
	guests *list.List                // the guests from all addresses that are in no cluster block, in the same order
}

func newDoor(log *slog.Logger, secure bool, member func(netip.Addr) bool) *door {
	return &door{log: repeats.New(log), member: member, secure: secure, of: map[netip.Addr]*list.List{}, guests: list.New()}
}

// conn is an admitted connection.
type conn struct {
	net.Conn
	door *door
	from netip.Addr
	came time.Time
	once sync.Once

	ofOne, ofAll *list.Element // its places in the lists of guests; nil: it is in none
}

// Close implements net.Conn.
func (c *conn) Close() error {
	c.once.Do(func() {
		c.door.settle(c)
		c.door.mu.Lock()
		c.door.open--
		c.door.mu.Unlock()
	})
	return c.Conn.Close()
}

// settle removes a connection from the lists of guests.
func (d *door) settle(c *conn) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if c.ofOne != nil {
		own := d.of[c.from]
		if own.Remove(c.ofOne); own.Len() == 0 {
			delete(d.of, c.from)
		}
	}
	if c.ofAll != nil {
		d.guests.Remove(c.ofAll)
	}
	c.ofOne, c.ofAll = nil, nil
}

// admit makes room for a new connection, or closes it and returns nil.
func (d *door) admit(raw net.Conn) net.Conn {
	c := &conn{Conn: raw, door: d, came: time.Now()}
	if a, ok := raw.RemoteAddr().(*net.TCPAddr); ok {
		c.from = a.AddrPort().Addr().Unmap()
	}
	member := d.member(c.from)
	d.mu.Lock()
	oldest, room := d.makeRoom(c, member)
	if !room {
		d.mu.Unlock()
		_ = raw.Close() // nothing was written that closing could lose
		d.note("connections refused: too many clients have not presented a node's certificate, "+
			"or the unit's LimitNOFILE has been reached", c.from, "")
		return nil
	}
	if d.of[c.from] == nil {
		d.of[c.from] = list.New()
	}
	c.ofOne = d.of[c.from].PushBack(c)
	if !member {
		c.ofAll = d.guests.PushBack(c)
	}
	d.open++
	d.mu.Unlock()
	if oldest != nil {
		d.note("connections closed to make room: they had not shown a node's certificate", oldest.from, "")
		_ = oldest.Close() // as above
	}
	return c
}

// makeRoom reports whether there is room for a connection, and which guest has to be closed for it; nil: none.
// The caller holds the mutex.
func (d *door) makeRoom(c *conn, member bool) (oldest *conn, room bool) {
	most := guestsOfAll
	if d.secure {
		most = guestsOfOne
	}
	full := d.open >= descriptors()-ownFiles
	var among *list.List
	switch own := d.of[c.from]; {
	case own != nil && own.Len() >= most:
		among = own
	case full, d.secure && !member && d.guests.Len() >= guestsOfAll:
		among = d.guests
	default:
		return nil, true
	}
	if among.Len() == 0 {
		return nil, false
	}
	oldest, _ = among.Front().Value.(*conn)
	return oldest, full && member || c.came.Sub(oldest.came) >= guestsGrace
}

// descriptors returns how many files this process may have open.
func descriptors() int {
	var limit unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_NOFILE, &limit); err != nil {
		return 1024 // the usual default
	}
	return int(min(limit.Cur, 1<<30))
}

// note logs a rejection. message must be a constant.
func (d *door) note(message string, from netip.Addr, why string) {
	attrs := []slog.Attr{slog.String("from", from.String())}
	if why != "" {
		attrs = append(attrs, slog.String("why", why))
	}
	d.log.LogAttrs(context.Background(), slog.LevelWarn, "witness: "+message, attrs...) //nolint:sloglint // a constant of the caller's
}

// listener is a listener behind the door. Only closing it ends it; other errors do not.
type listener struct {
	net.Listener
	door *door
}

// Accept implements net.Listener.
func (l listener) Accept() (net.Conn, error) {
	for {
		raw, err := l.Listener.Accept()
		if errors.Is(err, net.ErrClosed) {
			return nil, err
		}
		if err != nil {
			l.door.note("cannot accept connections for now", netip.Addr{}, err.Error())
			time.Sleep(acceptPause)
			continue
		}
		if c := l.door.admit(raw); c != nil {
			urgent.MarkConn(raw, urgent.Of(raw))
			return c, nil
		}
	}
}

// proof is TLS that tells the door which connections have shown a node's certificate.
type proof struct {
	credentials.TransportCredentials
	s *Server
}

// ServerHandshake implements credentials.TransportCredentials.
func (p proof) ServerHandshake(raw net.Conn) (net.Conn, credentials.AuthInfo, error) {
	c, _ := raw.(*conn)
	secured, info, err := p.TransportCredentials.ServerHandshake(raw)
	if err != nil {
		// ErrClosed: the door has closed it. EOF: somebody has looked whether the port is open, as `solovip join` does.
		if c != nil && !errors.Is(err, net.ErrClosed) && !errors.Is(err, io.EOF) {
			p.s.door.note("connections without a valid certificate", c.from, err.Error())
		}
		return nil, nil, err
	}
	if state, ok := info.(credentials.TLSInfo); ok && c != nil && len(state.State.VerifiedChains) > 0 &&
		len(p.s.open(state.State.VerifiedChains[0][0].Subject.CommonName, c.from)) > 0 {
		p.s.door.settle(c)
	}
	return secured, info, nil
}

// Clone implements credentials.TransportCredentials.
func (p proof) Clone() credentials.TransportCredentials {
	return proof{p.TransportCredentials.Clone(), p.s}
}
