package server

import (
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"strings"
	"syscall"
	"testing"

	"go.etcd.io/etcd/client/pkg/v3/transport"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/solovip/solovip/internal/testing/authority"
	"github.com/solovip/solovip/internal/testing/await"
)

// issue creates a certificate for 127.0.0.1.
func issue(t *testing.T, ca *authority.Authority, name string) transport.TLSInfo {
	t.Helper()
	cert, key := ca.Issue(t, name, &x509.Certificate{
		IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	})
	return transport.TLSInfo{CertFile: cert, KeyFile: key, TrustedCAFile: ca.File}
}

// idle opens n connections from an address and sends nothing. It signals each one that the witness closes.
func idle(t *testing.T, to, from string, n int) (closed chan struct{}) {
	t.Helper()
	closed = make(chan struct{}, n)
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(from)}}
	for range n {
		c, err := dialer.DialContext(within(t), "tcp", to)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = c.Close() })
		go func() {
			_, _ = io.ReadAll(c)
			closed <- struct{}{}
		}()
	}
	return closed
}

// Strangers that hold connections open must neither use up the witness's file descriptors nor keep a node out,
// even from its own address. And they do not cause a log line each.
func TestIdleConnections(t *testing.T) {
	l, ca := &await.Log{}, authority.New(t, t.TempDir())
	cfg := config(t, l)
	own := issue(t, ca, "w1")
	cfg.CertFile, cfg.KeyFile, cfg.CAFile = own.CertFile, own.KeyFile, ca.File
	cfg.ListenClient[0] = strings.Replace(cfg.ListenClient[0], "http", "https", 1)
	r := run(t, cfg)
	r.server.Admit([]Corner{{"edge", "/solovip/edge/", []Node{node("lb01", "127.0.0.1")}}})
	r.waitReady(t)
	to := strings.TrimPrefix(cfg.ListenClient[0], "https://")
	strangers := 0
	for i := range 40 {
		closed := idle(t, to, fmt.Sprintf("127.0.1.%d", i+1), 2*guestsOfOne)
		for range guestsOfOne {
			<-closed // all but guestsOfOne
		}
		strangers += guestsOfOne
	}
	idle(t, to, "127.0.0.1", 2*guestsOfOne)
	r.server.door.mu.Lock()
	open := r.server.door.open
	r.server.door.mu.Unlock()
	if most := guestsOfAll + guestsOfOne + 1; open > most || strangers < 2*guestsOfAll {
		t.Errorf("%d connections are open, want %d at most", open, most)
	}
	config, err := issue(t, ca, "lb01").ClientConfig()
	if err != nil {
		t.Fatal(err)
	}
	c, err := clientv3.New(clientv3.Config{Endpoints: cfg.ListenClient, TLS: config, Logger: zap.NewNop()})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = c.Close() }()
	if _, err := c.Put(within(t), "/solovip/edge/nodes/lb01", "{}"); err != nil {
		t.Errorf("a node is kept out: %v", err)
	}
	// On a busy machine etcd warns that it is slow, and the oldest guests reach handshakeLimit.
	warnings, timeouts := 0, 0
	for line := range strings.Lines(l.String()) {
		switch {
		case !strings.Contains(line, "level=WARN"), strings.Contains(line, "component=etcd"):
		case strings.Contains(line, "i/o timeout"):
			timeouts++
		default:
			warnings++
		}
	}
	if warnings > 2 || timeouts > 1 {
		t.Errorf("%d warnings, and %d about timeouts:\n%s", warnings, timeouts, l)
	}
}

// A node's connection replaces a stranger's if file descriptors have run out.
func TestMembersFirst(t *testing.T) {
	l := &await.Log{}
	member := netip.MustParseAddr("127.0.0.1")
	d := newDoor(l.Logger(), true, func(a netip.Addr) bool { return a == member })
	pair := func(from string) net.Conn {
		c, _ := net.Pipe()
		return addressed{c, from}
	}
	d.open = descriptors() - ownFiles - 1
	stranger := d.admit(pair("127.0.1.1"))
	if d.admit(pair("127.0.0.1")) == nil {
		t.Error("a node was refused for a stranger")
	}
	if _, err := stranger.Write(nil); !errors.Is(err, io.ErrClosedPipe) {
		t.Errorf("the stranger is still there: %v", err)
	}
	d.open = descriptors()
	for _, c := range []string{"127.0.1.2", "127.0.0.2"} {
		if got := d.admit(pair(c)); got != nil {
			t.Errorf("%s was let in beyond the limit", c)
		}
	}
	if !strings.Contains(l.String(), "LimitNOFILE") {
		t.Errorf("the log must say what to do:\n%s", l)
	}
}

type addressed struct {
	net.Conn
	from string
}

func (a addressed) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.ParseIP(a.from), Port: 1} }

// broken is a listener whose Accept fails a few times.
type broken struct {
	net.Listener
	fails int
}

func (b *broken) Accept() (net.Conn, error) {
	if b.fails--; b.fails >= 0 {
		return nil, &net.OpError{Op: "accept", Err: syscall.ENOBUFS}
	}
	if b.fails == -1 {
		c, _ := net.Pipe()
		return addressed{c, "127.0.0.1"}, nil
	}
	return nil, net.ErrClosed
}

func TestAcceptFails(t *testing.T) {
	l := &await.Log{}
	in := listener{&broken{fails: 2}, newDoor(l.Logger(), true, func(netip.Addr) bool { return true })}
	if _, err := in.Accept(); err != nil {
		t.Errorf("Accept = %v after errors that pass", err)
	}
	if _, err := in.Accept(); !errors.Is(err, net.ErrClosed) {
		t.Errorf("Accept = %v, want that it is closed", err)
	}
	if strings.Count(l.String(), "no buffer space") != 1 {
		t.Errorf("the log must say why, once:\n%s", l)
	}
	for _, why := range []error{syscall.EMFILE, syscall.ENFILE} {
		if err := damaged("/d", why.Error()); strings.Contains(err.Error(), "move the directory away") {
			t.Errorf("%v is taken for damaged data", err)
		}
	}
}

// `solovip join` looks whether the port is open, and sends nothing. That is no attempt without a certificate.
func TestProbeIsNoWarning(t *testing.T) {
	l, ca := &await.Log{}, authority.New(t, t.TempDir())
	cfg := config(t, l)
	own := issue(t, ca, "w1")
	cfg.CertFile, cfg.KeyFile, cfg.CAFile = own.CertFile, own.KeyFile, ca.File
	cfg.ListenClient[0] = strings.Replace(cfg.ListenClient[0], "http", "https", 1)
	run(t, cfg).waitReady(t)
	for _, sent := range []string{"", "this is not TLS"} {
		c, err := new(net.Dialer).DialContext(within(t), "tcp", strings.TrimPrefix(cfg.ListenClient[0], "https://"))
		if err != nil {
			t.Fatal(err)
		}
		_, _ = io.WriteString(c, sent)
		_ = c.(*net.TCPConn).CloseWrite()
		_, _ = io.ReadAll(c) // until the witness has given up
		_ = c.Close()
	}
	// The witness closes a connection before it logs why. A warning about the probe would hide this one as a repetition.
	await.That(t, "the warning about what is not TLS", func() bool {
		return strings.Contains(await.Seen(t, l.String()), "does not look like a TLS handshake")
	})
	if n := strings.Count(l.String(), "without a valid certificate"); n != 1 {
		t.Errorf("the log has %d warnings, want 1: %s", n, l)
	}
}
