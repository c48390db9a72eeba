package etcd_test

import (
	"crypto/x509"
	"io"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/solovip/solovip/internal/testing/nameserver"
	"github.com/solovip/solovip/witness/etcd"
	"github.com/solovip/solovip/witness/server"
)

// relay passes connections from all addresses of the loopback interface on to a target, and returns its port. Nothing comes back by the
// address in mute.
func relay(t *testing.T, target string, mute *atomic.Value) string {
	t.Helper()
	l, err := new(net.ListenConfig).Listen(t.Context(), "tcp4", ":0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	pass := func(from net.Conn) {
		defer from.Close()
		to, err := new(net.Dialer).DialContext(t.Context(), "tcp", target)
		if err != nil {
			return
		}
		go func() {
			defer to.Close()
			_, _ = io.Copy(to, from)
		}()
		at, _, _ := net.SplitHostPort(from.LocalAddr().String())
		buf := make([]byte, 4096)
		for n, err := to.Read(buf); err == nil; n, err = to.Read(buf) {
			if mute.Load() != at {
				_, _ = from.Write(buf[:n])
			}
		}
	}
	go func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			go pass(c)
		}
	}()
	_, port, _ := net.SplitHostPort(l.Addr().String())
	return port
}

// The witness has a name with two addresses, and a certificate for that name. The name server and then each address fall silent.
func TestNameStandsForAllItsAddresses(t *testing.T) {
	ca, at := newAuthority(t), freeAddr(t)
	served := server.Config{DataDir: t.TempDir(), ListenClient: []string{"https://" + at}, CAFile: ca.File}
	served.CertFile, served.KeyFile = ca.Issue(t, "witness", &x509.Certificate{
		DNSNames: []string{"witness.test"}, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}, NotAfter: time.Now().Add(time.Hour),
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	})
	serve(t, served)
	var mute atomic.Value
	names := nameserver.Start(t, "127.0.0.2", "127.0.0.3")
	cfg := etcd.Config{Endpoints: []string{"https://witness.test:" + relay(t, at, &mute)}, CAFile: ca.File, Timeout: 500 * time.Millisecond}
	cfg.CertFile, cfg.KeyFile = issue(t, ca, "lb01", "127.0.0.1", time.Hour)
	c := client(t, cfg.WithResolver(names.Resolver))
	recovered(t, c)
	names.Silent.Store(true)
	for _, address := range []string{"127.0.0.2", "127.0.0.3"} {
		mute.Store(address)
		recovered(t, c)
	}
}
