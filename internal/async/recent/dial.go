package recent

import (
	"cmp"
	"context"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"
)

// allBegun is the time over which the attempts at the addresses of one name are spread, as in RFC 8305. It is shorter than what a
// client of the witness or the bucket allows for connecting.
const allBegun = 300 * time.Millisecond

// Dialer connects to a server by any address of its name. While the name servers are slow or fail, the last addresses count. It is safe
// for concurrent use.
type Dialer struct {
	plain *net.Dialer

	mu      sync.Mutex // guards the fields below
	names   map[string]*Value[[]string]
	used    string // the address of the last connection
	several bool   // its name has others
	doubted bool   // the next connection tries it last
}

// NewDialer returns a Dialer that uses plain for each address, and its resolver for names.
func NewDialer(plain *net.Dialer) *Dialer {
	return &Dialer{plain: plain, names: map[string]*Value[[]string]{}}
}

// DialContext is that of [net.Dialer]. It begins with the address that worked last.
func (d *Dialer) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	host, port, err := net.SplitHostPort(address)
	if _, named := netip.ParseAddr(host); err != nil || named == nil {
		return d.plain.DialContext(ctx, network, address)
	}
	all, err := d.name(host).Get(ctx)
	if err != nil && ctx.Err() != nil {
		err = &net.DNSError{Name: host, Err: "no name server has answered yet", IsTimeout: true}
	}
	if err != nil {
		return nil, err
	}
	won := d.race(ctx, network, d.inOrder(all), port)
	if won.err == nil {
		d.mu.Lock()
		defer d.mu.Unlock()
		d.used, d.several, d.doubted = won.address, len(all) > 1, false
	}
	return won.conn, won.err
}

// Doubt says that the server at the address of the last connection has failed. The next connection prefers another address. Doubt
// reports whether there is one.
func (d *Dialer) Doubt() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.doubted = true
	return d.several
}

// name returns the addresses of a name.
func (d *Dialer) name(host string) *Value[[]string] {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.names[host] == nil {
		var known []string
		d.names[host] = New(func() ([]string, error) {
			found, err := d.plain.Resolver.LookupHost(context.Background(), host) // resolv.conf limits it
			if err == nil {
				known = found
			} else if known == nil {
				return nil, err
			}
			return known, nil
		})
	}
	return d.names[host]
}

// inOrder returns the addresses in the order in which they are tried.
func (d *Dialer) inOrder(all []string) []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	first := slices.Index(all, d.used)
	if first < 0 || d.doubted {
		first++
	}
	return slices.Concat(all[first:], all[:first])
}

// attempt is the result of connecting to one address.
type attempt struct {
	address string
	conn    net.Conn
	err     error
}

// race returns the first attempt that succeeds, or else the first error. Each begins when another has failed, or is slow.
func (d *Dialer) race(ctx context.Context, network string, addresses []string, port string) attempt {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	ended, over := make(chan attempt), make(chan struct{})
	defer close(over)
	try := func(address string) {
		conn, err := d.plain.DialContext(ctx, network, net.JoinHostPort(address, port))
		select {
		case ended <- attempt{address, conn, err}:
		case <-over:
			if err == nil {
				_ = conn.Close() // nothing was sent
			}
		}
	}
	var first error
	for begun, failed := 0, 0; failed < len(addresses); {
		var slow <-chan time.Time
		if begun < len(addresses) {
			go try(addresses[begun])
			begun, slow = begun+1, time.After(allBegun/time.Duration(len(addresses)))
		}
		select {
		case <-slow:
		case a := <-ended:
			if a.err == nil {
				return a
			}
			first, failed = cmp.Or(first, a.err), failed+1
		}
	}
	return attempt{err: first}
}
