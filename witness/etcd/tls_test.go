package etcd_test

import (
	"crypto/x509"
	"errors"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/internal/testing/authority"
	"github.com/solovip/solovip/internal/testing/await"
	"github.com/solovip/solovip/witness"
	"github.com/solovip/solovip/witness/contact"
	"github.com/solovip/solovip/witness/etcd"
	"github.com/solovip/solovip/witness/server"
)

// newAuthority creates a CA for the test.
func newAuthority(tb testing.TB) *authority.Authority {
	tb.Helper()
	return authority.New(tb, tb.TempDir())
}

// issue creates a certificate for the host with the given address, valid for the given time.
func issue(tb testing.TB, ca *authority.Authority, name, addr string, good time.Duration) (certFile, keyFile string) {
	tb.Helper()
	return ca.Issue(tb, name, &x509.Certificate{
		IPAddresses: []net.IP{net.ParseIP(addr)}, NotAfter: time.Now().Add(good),
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	})
}

// serveTLS runs a witness with a certificate for the given address.
func serveTLS(tb testing.TB, ca *authority.Authority, addr string, good time.Duration) string {
	tb.Helper()
	l := &await.Log{}
	u := "https://" + freeAddr(tb)
	cfg := server.Config{DataDir: tb.TempDir(), ListenClient: []string{u}, CAFile: ca.File, Logger: l.Logger()}
	cfg.CertFile, cfg.KeyFile = issue(tb, ca, "witness", addr, good)
	serve(tb, cfg)
	for line := range strings.Lines(l.String()) {
		if strings.Contains(line, "level=WARN") && !strings.Contains(line, "component=etcd") { // etcd warns if the machine is slow
			tb.Errorf("a witness with TLS has nothing to warn of: %s", line)
		}
	}
	return u
}

// The error of each mismatch must say what to do, and that nothing was done.
func TestTLS(t *testing.T) {
	ca, otherCA := newAuthority(t), newAuthority(t)
	u := serveTLS(t, ca, "127.0.0.1", time.Hour)
	plain, _ := serveNew(t)
	cert, key := issue(t, ca, "lb01", "127.0.0.1", time.Hour)
	oldCert, oldKey := issue(t, ca, "lb02", "127.0.0.1", -time.Hour)
	foreignCert, foreignKey := issue(t, otherCA, "lb01", "127.0.0.1", time.Hour)
	good := etcd.Config{Endpoints: []string{u}, CAFile: ca.File, CertFile: cert, KeyFile: key, Timeout: 300 * time.Millisecond}
	tests := []struct {
		name   string
		change func(*etcd.Config)
		want   string // one of these, separated by "|"; empty: it works
	}{
		{"good", func(c *etcd.Config) { c.Timeout = patience }, ""},
		{"other CA", func(c *etcd.Config) { c.CAFile = otherCA.File }, "ca_file must hold the CA"},
		{"no CA", func(c *etcd.Config) { c.CAFile = "" }, "ca_file must hold the CA"},
		{
			"no client certificate", func(c *etcd.Config) { c.CertFile, c.KeyFile = "", "" },
			"the witness requires a client certificate|closed the connection",
		},
		{"client certificate of another CA", func(c *etcd.Config) { c.CertFile, c.KeyFile = foreignCert, foreignKey }, "not accept this node's certificate"},
		{"expired client certificate", func(c *etcd.Config) { c.CertFile, c.KeyFile = oldCert, oldKey }, "expired|closed the connection"},
		{"http to https", func(c *etcd.Config) { c.Endpoints = []string{strings.Replace(u, "https", "http", 1)} }, "try https://"},
		{"https to http", func(c *etcd.Config) { c.Endpoints = []string{strings.Replace(plain, "http", "https", 1)} }, "use http://"},
		{"certificate for another address", func(c *etcd.Config) {
			c.Endpoints = []string{serveTLS(t, ca, "10.0.0.13", time.Hour)}
		}, "must be valid for the address"},
		{"expired server certificate", func(c *etcd.Config) {
			c.Endpoints = []string{serveTLS(t, ca, "127.0.0.1", -time.Hour)}
		}, "renew the witness's certificate, or correct this host's clock"},
	}
	causes := map[string]contact.Cause{
		"other CA":                        contact.Untrusted,
		"https to http":                   contact.WrongService,
		"certificate for another address": contact.WrongName,
		"expired server certificate":      contact.Expired,
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			cfg := good
			test.change(&cfg)
			c := client(t, cfg)
			var err error
			await.That(t, "the handshake has a result", func() bool { // it may take longer than one request waits
				_, err = c.Do(t.Context(), witness.Swap{})
				return await.Seen(t, err) == nil || !strings.Contains(await.Seen(t, err.Error()), "the connection attempt got no answer")
			})
			if want, certain := causes[test.name]; certain && contact.CauseOf(err) != want {
				t.Errorf("cause %d, want %d: %v", contact.CauseOf(err), want, err)
			}
			if test.want == "" && err == nil {
				return
			}
			told := func(text string) bool { return strings.Contains(err.Error(), text) }
			if test.want == "" || !errors.Is(err, etcd.ErrRefused) || !slices.ContainsFunc(strings.Split(test.want, "|"), told) {
				t.Errorf("Do = %v\nwant %q", err, test.want)
			}
			t.Log(err)
		})
	}
}

// A certificate that was renewed on disk must be used without a restart.
func TestCertificateRenewed(t *testing.T) {
	ca := newAuthority(t)
	u := serveTLS(t, ca, "127.0.0.1", time.Hour)
	cfg := etcd.Config{Endpoints: []string{u}, CAFile: ca.File, Timeout: 300 * time.Millisecond}
	cfg.CertFile, cfg.KeyFile = issue(t, ca, "lb01", "127.0.0.1", -time.Hour)
	c := client(t, cfg)
	if _, err := c.Do(t.Context(), witness.Swap{}); err == nil {
		t.Fatal("an expired certificate was accepted")
	}
	issue(t, ca, "lb01", "127.0.0.1", time.Hour)
	recovered(t, c)
}

// The same applies if it replaces a valid certificate of another host, with which the client is still connected.
func TestWrongCertificateReplaced(t *testing.T) {
	ca := newAuthority(t)
	u := serveTLS(t, ca, "127.0.0.1", time.Hour)
	cfg := etcd.Config{Endpoints: []string{u}, CAFile: ca.File, Cluster: "edge"}
	cfg.CertFile, cfg.KeyFile = issue(t, ca, "lb04", "127.0.0.1", time.Hour)
	c := client(t, cfg)
	if _, err := c.Do(t.Context(), witness.Swap{}); err == nil || !strings.Contains(err.Error(), "(found: CN=lb04)") {
		t.Fatalf("another host's certificate: %v", err)
	}
	cert, key := issue(t, ca, "lb01", "127.0.0.1", time.Hour)
	for from, to := range map[string]string{cert: cfg.CertFile, key: cfg.KeyFile} {
		if err := os.Rename(from, to); err != nil {
			t.Fatal(err)
		}
	}
	recovered(t, c)
}

// A client with any certificate of the CA is told that it is the wrong one. That must not look like a silent
// witness, and the client must not read, write or watch anything of other clusters.
func TestForeignCertificate(t *testing.T) {
	ca := newAuthority(t)
	u := serveTLS(t, ca, "127.0.0.1", time.Hour)
	as := func(name, cluster, id string) *etcd.Client {
		cfg := etcd.Config{Endpoints: []string{u}, CAFile: ca.File, Cluster: cluster, ClusterID: id}
		cfg.CertFile, cfg.KeyFile = issue(t, ca, name, "127.0.0.1", time.Hour)
		return client(t, cfg)
	}
	member := as("lb01", "edge", "")
	do(t, member, renew("lb01", 0, 1))
	do(t, as("lb02.edge", "edge", ""), renew("lb02", 0, 1))
	for _, test := range []struct{ name, cluster, id, want string }{
		{"laptop", "edge", "", "must be a certificate with CN=lb01 or CN=lb01.edge (found: CN=laptop)"},
		{"root", "edge", "", "(found: CN=root)"},
		{"lb01", "edge", "1f", "give the witness the same mesh key and the cluster block of edge, with lb01 in it"},
		{"lb01", "core", "", "give the witness the same mesh key and the cluster block of core"},
		{"lb01.core", "edge", "", "(found: CN=lb01.core)"},
	} {
		c := as(test.name, test.cluster, test.id)
		for what, s := range map[string]witness.Swap{"read": {}, "write": renew("lb01", 0, 9)} {
			out, err := c.Do(t.Context(), s)
			if !errors.Is(err, etcd.ErrRefused) || !strings.Contains(err.Error(), "permission denied") || !strings.Contains(err.Error(), test.want) {
				t.Errorf("%s of %s:%s with CN=%s = %v, %v; want it refused with %q", what, test.cluster, test.id, test.name, out, err, test.want)
			}
		}
	}
	if out := do(t, member, witness.Swap{}); out.Nodes["lb01"].Record.Beat != 1 || len(out.Nodes) != 2 {
		t.Errorf("records are %v", out.Nodes)
	}
}

func TestNewRefuses(t *testing.T) {
	ca := newAuthority(t)
	cert, key := issue(t, ca, "lb01", "127.0.0.1", time.Hour)
	empty := filepath.Join(ca.Dir, "empty.pem")
	writeEmpty(t, empty)
	good := etcd.Config{
		Endpoints: []string{"https://10.0.0.13:2379"}, CAFile: ca.File, CertFile: cert, KeyFile: key,
		Cluster: "edge", Timeout: time.Second, Logger: (&await.Log{}).Logger(),
	}
	tests := []struct {
		name   string
		change func(*etcd.Config)
		want   string
	}{
		{"no cluster", func(c *etcd.Config) { c.Cluster = "" }, "the cluster name, a timeout and a logger"},
		{"no timeout", func(c *etcd.Config) { c.Timeout = 0 }, "the cluster name, a timeout and a logger"},
		{"no endpoint", func(c *etcd.Config) { c.Endpoints = nil }, "no endpoints"},
		{"no scheme", func(c *etcd.Config) { c.Endpoints = []string{"w1:2379"} }, `"w1:2379" must begin with http:// or https://`},
		{"no port", func(c *etcd.Config) { c.Endpoints = []string{"https://w1"} }, `"https://w1" must include a host and a port`},
		{"no host", func(c *etcd.Config) { c.Endpoints = []string{"https://:2379"} }, `"https://:2379" must include a host and a port`},
		{"bad URL", func(c *etcd.Config) { c.Endpoints = []string{"https://w1:port"} }, `"https://w1:port"`},
		{"missing CA", func(c *etcd.Config) { c.CAFile = "/nonexistent/ca.pem" }, "read ca_file: open /nonexistent/ca.pem: no such file"},
		{"empty CA", func(c *etcd.Config) { c.CAFile = empty }, "ca_file " + empty + " contains no certificate"},
		{"certificate without key", func(c *etcd.Config) { c.KeyFile = "" }, "set both cert_file and cert_key_file, or neither"},
		{"key without certificate", func(c *etcd.Config) { c.CertFile = "" }, "set both cert_file and cert_key_file, or neither"},
		{"missing certificate", func(c *etcd.Config) { c.CertFile = "/nonexistent/n.pem" }, "read cert_file /nonexistent/n.pem"},
		{"empty key", func(c *etcd.Config) { c.KeyFile = empty }, "with cert_key_file " + empty},
		{"key of another", func(c *etcd.Config) { _, c.KeyFile = issue(t, ca, "lb02", "127.0.0.1", time.Hour) }, "private key does not match public key"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			cfg := good
			test.change(&cfg)
			if _, err := etcd.New(cfg); err == nil || !strings.Contains(err.Error(), test.want) {
				t.Errorf("New = %v, want an error with %q", err, test.want)
			}
		})
	}
}

func writeEmpty(t *testing.T, path string) {
	t.Helper()
	if err := os.WriteFile(path, nil, 0o600); err != nil {
		t.Fatal(err)
	}
}
