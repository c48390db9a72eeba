package probe

import (
	"context"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/config/virtual"
	"github.com/solovip/solovip/internal/testing/authority"
	"github.com/solovip/solovip/internal/testing/await"
	"github.com/solovip/solovip/internal/testing/port"
)

// nginxConf configures a server with plain HTTP on the first port, TLS on the second, TLS with client
// certificates on the third, and TLS 1.2 with connections that stay open on the fourth.
const nginxConf = `
daemon off; master_process off; pid nginx.pid; error_log stderr notice;
events { worker_connections 64; }
http {
	access_log off; default_type text/plain;
	client_body_temp_path t; proxy_temp_path t; fastcgi_temp_path t; uwsgi_temp_path t; scgi_temp_path t;
	ssl_certificate server.pem; ssl_certificate_key server-key.pem;
	server {
		listen 127.0.0.1:%[1]d default_server; listen 127.0.0.1:%[2]d ssl http2 default_server; listen [::1]:%[4]d;
		root .;
		location = /moved { return 302 /; }
		location = /ill { return 503; }
		location = /who { return 200 "$host $http_user_agent $server_protocol $ssl_server_name $request_uri\n"; }
		location = /slow { limit_rate 1; alias page.html; }
		location = /chunked { ssi on; ssi_types *; alias page.html; }
	}
	server { listen 127.0.0.1:%[1]d; server_name b.example; location / { return 200 "this is b\n"; } }
	server {
		listen 127.0.0.1:%[3]d ssl; ssl_client_certificate ca.pem; ssl_verify_client on;
		location / { return 200 "$ssl_client_s_dn\n"; }
	}
}
`

// page is the content of page.html, with its MD5 sum as printed by md5sum(1).
const (
	page       = "<html>\nIt works: 42 servers are well.\n</html>\n"
	pageDigest = "53d821259182630e1ac860b130365575"
)

// site is a running nginx.
type site struct {
	dir                    string
	plain, secure, mutual  netip.AddrPort
	plain6                 netip.AddrPort
	ca, certificate, locks string // paths of files
}

// nginx runs an nginx until the test ends.
func nginx(t *testing.T) site {
	t.Helper()
	path := program(t, "nginx")
	s := site{dir: t.TempDir()}
	s.ca, s.certificate, s.locks = filepath.Join(s.dir, "ca.pem"), filepath.Join(s.dir, "client.pem"), filepath.Join(s.dir, "client-locked.key")
	makeCertificates(t, s.dir)
	s.plain, s.secure, s.mutual, s.plain6 = port.Hold(t, "127.0.0.1"), port.Hold(t, "127.0.0.1"), port.Hold(t, "127.0.0.1"), port.Hold(t, "::1")
	write(t, filepath.Join(s.dir, "page.html"), page)
	write(t, filepath.Join(s.dir, "nginx.conf"), fmt.Sprintf(nginxConf, s.plain.Port(), s.secure.Port(), s.mutual.Port(), s.plain6.Port()))
	ctx, cancel := context.WithCancel(context.Background())
	cmd := exec.CommandContext(ctx, path, "-p", s.dir, "-c", "nginx.conf", "-e", "stderr")
	var log strings.Builder
	cmd.Stderr = &log
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		cancel()
		_ = cmd.Wait() // killed by the test
		if t.Failed() {
			t.Log(log.String())
		}
	})
	for _, at := range []netip.AddrPort{s.plain, s.secure, s.mutual, s.plain6} {
		await.That(t, "nginx listens at "+at.String(), func() bool {
			conn, err := net.Dial("tcp", at.String())
			if err == nil {
				_ = conn.Close()
			}
			return await.Seen(t, err) == nil
		})
	}
	return s
}

func write(t *testing.T, path, text string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

// makeCertificates creates a certificate authority, a server certificate for a.example, and a client
// certificate. The client's key also exists with the password "secret".
func makeCertificates(t *testing.T, dir string) {
	t.Helper()
	ca := authority.New(t, dir)
	ca.Issue(t, "server", &x509.Certificate{DNSNames: []string{"a.example"}, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}})
	_, key := ca.Issue(t, "client", &x509.Certificate{ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}})
	text, err := os.ReadFile(key)
	if err != nil {
		t.Fatal(err)
	}
	block, _ := pem.Decode(text)
	locked, err := x509.EncryptPEMBlock(rand.Reader, block.Type, block.Bytes, []byte("secret"), x509.PEMCipherAES256) //nolint:staticcheck // existing files use it
	if err != nil {
		t.Fatal(err)
	}
	write(t, filepath.Join(dir, "client-locked.key"), string(pem.EncodeToMemory(locked)))
}

// get returns a checker for one page.
func get(target netip.AddrPort, u virtual.URL) virtual.Checker {
	if u.Status == nil {
		u.Status = []virtual.StatusRange{{First: 200, Last: 299}}
	}
	return virtual.Checker{Target: target, Timeout: 5 * time.Second, Check: virtual.HTTPCheck{URLs: []virtual.URL{u}}}
}

// over returns the same checker with TLS.
func over(c virtual.Checker, tls virtual.TLS) virtual.Checker {
	check := c.Check.(virtual.HTTPCheck)
	check.TLS = &tls
	c.Check = check
	return c
}

// written returns the SSL_GET with these words in a configuration, below an SSL block with others.
func written(t *testing.T, target netip.AddrPort, ssl, words string) virtual.Checker {
	t.Helper()
	path := filepath.Join(t.TempDir(), "x.conf")
	write(t, path, fmt.Sprintf("SSL {\n%s\n}\nvirtual_server 10.0.0.1 443 {\nreal_server %s %d {\nSSL_GET {\n%s\n}\n}\n}\n", ssl, target.Addr(), target.Port(), words))
	cfg, report := config.Load(path, config.Options{})
	if report.HasErrors() {
		t.Fatal(report.Errors())
	}
	return cfg.Virtual.Servers[0].RealServers[0].Checkers[0]
}

// speaking returns the same checker with another version of the protocol.
func speaking(c virtual.Checker, v virtual.HTTPVersion) virtual.Checker {
	check := c.Check.(virtual.HTTPCheck)
	check.Version = v
	c.Check = check
	return c
}

func TestNginx(t *testing.T) {
	s := nginx(t)
	status := func(first, last int) []virtual.StatusRange {
		return []virtual.StatusRange{{First: 204, Last: 204}, {First: first, Last: last}}
	}
	match := func(path, source string, more virtual.Regex) virtual.Checker {
		more.Source = source
		return get(s.plain, virtual.URL{Path: path, Regex: &more})
	}
	who := func(source string) virtual.URL {
		return virtual.URL{Path: "/who", Host: "a.example", Regex: &virtual.Regex{Source: source}}
	}
	for _, row := range []struct {
		name string
		c    virtual.Checker
		why  string // part of the reason; empty: success
	}{
		{"page", get(s.plain, virtual.URL{Path: "/page.html"}), ""},
		{"page by IPv6", get(s.plain6, virtual.URL{Path: "/page.html"}), ""},
		{"not there", get(s.plain, virtual.URL{Path: "/none"}), "/none: status 404 Not Found, not 200-299"},
		{"ill", get(s.plain, virtual.URL{Path: "/ill"}), "status 503 Service Temporarily Unavailable"},
		{"ill is well", get(s.plain, virtual.URL{Path: "/ill", Status: status(500, 503)}), ""},
		{"moved is not followed", get(s.plain, virtual.URL{Path: "/moved"}), "status 302"},
		{"moved is well", get(s.plain, virtual.URL{Path: "/moved", Status: status(302, 302)}), ""},
		{"well is not", get(s.plain, virtual.URL{Path: "/page.html", Status: status(301, 302)}), "status 200 OK, not 204 301-302"},

		{"digest", get(s.plain, virtual.URL{Path: "/page.html", Digest: pageDigest}), ""},
		{"digest by 1.0 and close", speaking(get(s.plain, virtual.URL{Path: "/page.html", Digest: pageDigest}), virtual.HTTP10Close), ""},
		{"digest by 1.1", speaking(get(s.plain, virtual.URL{Path: "/page.html", Digest: pageDigest}), virtual.HTTP11), ""},
		{"digest of chunks", speaking(get(s.plain, virtual.URL{Path: "/chunked", Digest: pageDigest}), virtual.HTTP11), ""},
		{"digest by HTTP/2", speaking(over(get(s.secure, virtual.URL{Path: "/page.html", Digest: pageDigest}), virtual.TLS{}), virtual.HTTP2), ""},
		{"another digest", get(s.plain, virtual.URL{Path: "/who", Digest: pageDigest}), ", not " + pageDigest},

		{"regex", match("/page.html", `works: \d+ servers`, virtual.Regex{}), ""},
		{"regex does not match", match("/page.html", `works: \d+ clients`, virtual.Regex{}), "the body does not match"},
		{"regex with options", match("/page.html", `(?i)WORKS`, virtual.Regex{}), ""},
		{"no match", match("/page.html", `clients`, virtual.Regex{NoMatch: true}), ""},
		{"no match matches", match("/page.html", `servers`, virtual.Regex{NoMatch: true}), "the body matches"},
		{"min offset before", match("/page.html", `It`, virtual.Regex{Min: 7}), ""},
		{"min offset behind", match("/page.html", `It`, virtual.Regex{Min: 8}), "does not match"},
		{"min offset over the end", match("/page.html", `It`, virtual.Regex{Min: 1000}), "does not match"},
		{"max offset behind", match("/page.html", `It`, virtual.Regex{Max: 7}), ""},
		{"max offset before", match("/page.html", `It`, virtual.Regex{Max: 6}), "does not match"},
		{"both offsets", match("/page.html", `It`, virtual.Regex{Min: 7, Max: 7}), ""},

		{"virtual host", get(s.plain, virtual.URL{Path: "/", Host: "b.example", Regex: &virtual.Regex{Source: "this is b"}}), ""},
		{"no virtual host", get(s.plain, virtual.URL{Path: "/who", Regex: &virtual.Regex{Source: `^127\.0\.0\.1 `}}), ""},
		{"no virtual host by IPv6", get(s.plain6, virtual.URL{Path: "/who", Regex: &virtual.Regex{Source: `^\[::1\] `}}), ""},
		{"query", get(s.plain, virtual.URL{Path: "/who?a=b%20c", Regex: &virtual.Regex{Source: `/who\?a=b%20c\n$`}}), ""},
		{"says 1.0", get(s.plain, who(`^a.example KeepAliveClient HTTP/1.0 `)), ""},
		{"says 1.1", speaking(get(s.plain, who(`HTTP/1.1 `)), virtual.HTTP11), ""},
		{"says 2", speaking(over(get(s.secure, who(`^a.example KeepAliveClient HTTP/2.0 `)), virtual.TLS{}), virtual.HTTP2), ""},
		{"query by HTTP/2", speaking(over(get(s.secure, virtual.URL{Path: "/who?a=b%20c", Regex: &virtual.Regex{Source: `/who\?a=b%20c\n$`}}), virtual.TLS{}), virtual.HTTP2), ""},
		{"no HTTP/2 there", speaking(over(get(s.mutual, virtual.URL{Path: "/"}), virtual.TLS{}), virtual.HTTP2), "no application protocol"},

		{"TLS", over(get(s.secure, virtual.URL{Path: "/page.html", Digest: pageDigest}), virtual.TLS{}), ""},
		{"TLS where there is none", over(get(s.plain, virtual.URL{Path: "/page.html"}), virtual.TLS{}), "TLS with " + s.plain.String()},
		{"none where there is TLS", get(s.secure, virtual.URL{Path: "/page.html"}), "status 400"},
		{"no SNI", over(get(s.secure, who(`HTTP/1.0  /who`)), virtual.TLS{}), ""},
		{"SNI of the host", over(get(s.secure, who(`HTTP/1.0 a.example /who`)), virtual.TLS{SNI: true}), ""},
		{"SNI of another name", over(get(s.secure, who(`HTTP/1.0 c.example /who`)), virtual.TLS{SNI: true, ServerName: "c.example"}), ""},
		{"compliant", over(get(s.secure, virtual.URL{Path: "/page.html", Digest: pageDigest}), virtual.TLS{Compliant: true}), ""},

		{"verified by the virtual host", over(get(s.secure, virtual.URL{Path: "/page.html", Host: "a.example:443"}), virtual.TLS{Verify: true, Files: virtual.SSL{CA: s.ca}}), ""},
		{"verified by its address", written(t, s.secure, "ca "+s.ca, "verify_host\nurl {\npath /page.html\n}"), ""},
		{"verified by a name", over(get(s.secure, virtual.URL{Path: "/page.html", Host: "z.example"}), virtual.TLS{Verify: true, VerifyName: "a.example", Files: virtual.SSL{CA: s.ca}}), ""},
		{"of another name", written(t, s.secure, "ca "+s.ca, "verify_host\nurl {\npath /\nvirtualhost z.example\n}"), "valid for a.example, not z.example"},
		{"of an unknown authority", over(get(s.secure, virtual.URL{Path: "/page.html"}), virtual.TLS{Verify: true}), "unknown authority"},
		{"authority is not there", over(get(s.secure, virtual.URL{Path: "/page.html"}), virtual.TLS{Verify: true, Files: virtual.SSL{CA: "/none"}}), "ca: open /none: no such file"},
		{"authority is none", over(get(s.secure, virtual.URL{Path: "/page.html"}), virtual.TLS{Verify: true, Files: virtual.SSL{CA: s.locks}}), "there is no certificate in"},

		{"client's certificate", over(get(s.mutual, virtual.URL{Path: "/", Regex: &virtual.Regex{Source: "CN=client"}}), virtual.TLS{Files: virtual.SSL{Certificate: s.certificate, Key: filepath.Join(s.dir, "client-key.pem")}}), ""},
		{"client's key under a password", written(t, s.mutual, "certificate "+s.certificate+"\nkey "+s.locks+"\npassword secret", "url {\npath /\n}"), ""},
		{
			"another password",
			over(get(s.mutual, virtual.URL{Path: "/"}), virtual.TLS{
				Files: virtual.SSL{Certificate: s.certificate, Key: s.locks, Password: "public"},
			}),
			"client-locked.key: the key cannot be decrypted: the password is wrong",
		},
		{"client without a certificate", over(get(s.mutual, virtual.URL{Path: "/"}), virtual.TLS{}), "status 400"},
		{"key is not there", over(get(s.mutual, virtual.URL{Path: "/"}), virtual.TLS{Files: virtual.SSL{Certificate: s.certificate, Key: "/none"}}), "key: open /none"},
	} {
		t.Run(row.name, func(t *testing.T) {
			got := attempt(t, row.c)
			if got.OK != (row.why == "") || !strings.Contains(got.Why, row.why) {
				t.Errorf("%+v, want %q", got, row.why)
			}
		})
	}
}

// TestSlowPage: a page that takes too long counts as a failure.
func TestSlowPage(t *testing.T) {
	s := nginx(t)
	p, err := New(get(s.plain, virtual.URL{Path: "/slow"}))
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	if got := p.Probe(ctx); got.OK || !strings.HasSuffix(got.Why, "/slow: no answer in time") {
		t.Errorf("%+v", got)
	}
}
