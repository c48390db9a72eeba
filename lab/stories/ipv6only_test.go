package stories_test

import (
	"crypto/x509"
	"fmt"
	"net"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/internal/testing/authority"
)

// TestHostsWithoutIPv4 runs a whole cluster on IPv6: mesh, witness, adverts and address. When the holder loses its power, the
// other node takes over by a lease.
func TestHostsWithoutIPv4(t *testing.T) {
	t.Parallel()
	b := newBench(t, "10.93.0")
	key, ca := b.meshKey(), authority.New(t, t.TempDir())
	bin, err := binary()
	if err != nil {
		t.Fatal(err)
	}
	six := strings.NewReplacer("10.99.0.13:2379", "[fd99::13]:2379", "10.99.0.", "fd99::", "/24", "/64").Replace(leaseConf)
	host := func(name string, octet, priority int) (*machine, string) {
		m := b.machine(name, octet)
		addr := fmt.Sprintf("fd99::%d", octet)
		b.run("ip", "-n", b.ns(name), "-4", "addr", "flush", "dev", "eth0")
		b.run("ip", "-n", b.ns(name), "addr", "add", addr+"/64", "dev", "eth0", "nodad")
		cert, certKey := ca.Issue(t, name, &x509.Certificate{
			IPAddresses: []net.IP{net.ParseIP(addr)},
			ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
		})
		return m, m.write("solovip.conf", fmt.Sprintf(six, key, ca.File, cert, certKey, priority), 0o644)
	}
	w1, conf := host("w1", 13, 100)
	w1.start(bin, "witness", "-f", conf, "--run-dir", filepath.Join(w1.dir, "run"), "--state-dir", filepath.Join(w1.dir, "state"))
	n1, conf := host("n1", 11, 150)
	n1.solovip(conf)
	n2, conf := host("n2", 12, 100)
	n2.solovip(conf)
	b.await(30*time.Second, "n1 holds the address, and n2 knows it", func() bool {
		s, ok := n2.status()
		return n1.has("fd99::100", "") && ok && s.Claims[0].Holder == "n1"
	}, n1, n2, w1)
	n1.kill()
	b.run("ip", "-n", b.ns("n1"), "link", "set", "eth0", "down")
	b.await(20*time.Second, "n2 takes over", func() bool { return n2.has("fd99::100", "") }, n2, w1)
	if s, ok := n2.status(); !ok || s.Claims[0].Token < 2 {
		t.Errorf("n2 says %+v, want a later token than n1 had", s.Claims)
	}
}
