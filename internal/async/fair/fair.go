package fair

import (
	"net"
	"slices"
	"sync"
)

// Limit returns a listener that has at most n connections open. A client is an IP address, or for other kinds of
// connections the text of the remote address.
func Limit(l net.Listener, n int) net.Listener { return &listener{Listener: l, limit: n} }

type listener struct {
	net.Listener
	limit int

	mu   sync.Mutex // guards open
	open []*conn    // oldest first
}

// Accept implements net.Listener.
func (l *listener) Accept() (net.Conn, error) {
	raw, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	c := &conn{Conn: raw, l: l, client: raw.RemoteAddr().String()}
	if tcp, is := raw.RemoteAddr().(*net.TCPAddr); is {
		c.client = tcp.IP.String()
	}
	if loser := l.add(c); loser != nil {
		_ = loser.Close() // whoever serves it gets the error
	}
	return c, nil
}

// add notes a connection, and returns the one that has to make room for it; nil: there is room.
func (l *listener) add(c *conn) *conn {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.open = append(l.open, c); len(l.open) <= l.limit {
		return nil
	}
	has := map[string]int{}
	for _, o := range l.open {
		has[o.client]++
	}
	return slices.MaxFunc(l.open, func(a, b *conn) int { return has[a.client] - has[b.client] }) // the first of them
}

type conn struct {
	net.Conn
	l      *listener
	client string
}

// Close implements net.Conn.
func (c *conn) Close() error {
	c.l.mu.Lock()
	c.l.open = slices.DeleteFunc(c.l.open, func(o *conn) bool { return o == c })
	c.l.mu.Unlock()
	return c.Conn.Close()
}
