package remote

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/internal/testing/authority"
	"github.com/solovip/solovip/internal/testing/await"
	"github.com/solovip/solovip/internal/testing/port"
	"github.com/solovip/solovip/status"
)

const reader, writer = "a-token-for-dashboards", "a-token-for-automation"

// serve runs a daemon that knows only its status and standby, and its API on TCP. use changes the settings first.
func serve(t *testing.T, ca *authority.Authority, use func(*config.API)) (*config.API, *await.Log) {
	t.Helper()
	dir, log := t.TempDir(), &await.Log{}
	socket, err := control.Listen(dir)
	if err != nil {
		t.Fatal(err)
	}
	daemon := control.Server{
		Snapshot: func() status.Snapshot { return status.Snapshot{Node: "lb01"} },
		Standby:  func(context.Context, bool) (string, error) { return "in standby", nil },
	}
	local := &x509.Certificate{IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}}
	api := &config.API{ReadTokenFile: write(t, "read", "# dashboards\n"+reader+"\n"), WriteTokenFile: write(t, "write", writer+"\n")}
	api.CertFile, api.CertKeyFile = ca.Issue(t, "lb01", local)
	if use != nil {
		use(api)
	}
	at := port.Hold(t, "127.0.0.1")
	api.Listen = at
	s := New(dir, log.Logger())
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 2)
	go func() { ended <- daemon.Serve(ctx, socket) }()
	go func() { s.Run(ctx); ended <- nil }()
	t.Cleanup(func() {
		cancel()
		for range 2 {
			if err := <-ended; err != nil {
				t.Error(err)
			}
		}
	})
	s.Use(api, netip.Addr{})
	await.That(t, "the API to be served", func() bool {
		p := s.Status()
		return await.Seen(t, len(p)) == 1 && await.Seen(t, p[0].Error) == ""
	})
	return api, log
}

func write(t *testing.T, name, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// ask sends a request and returns the answer with its status, or the error.
func ask(t *testing.T, ca *authority.Authority, api *config.API, cert, token, path, body string) string {
	t.Helper()
	resp, err := send(t, ca, api, cert, token, path, body)
	if err != nil {
		return err.Error()
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp.Status + " " + string(text)
}

// send sends a request: GET, or POST with a body. The client shows the certificate of cert, unless that is empty.
func send(t *testing.T, ca *authority.Authority, api *config.API, cert, token, path, body string) (*http.Response, error) {
	t.Helper()
	own, err := os.ReadFile(ca.File)
	if err != nil {
		t.Fatal(err)
	}
	secure := &tls.Config{RootCAs: x509.NewCertPool()}
	secure.RootCAs.AppendCertsFromPEM(own)
	if cert != "" {
		pair, err := tls.LoadX509KeyPair(cert+".pem", cert+"-key.pem")
		if err != nil {
			t.Fatal(err)
		}
		secure.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &pair, nil }
	}
	method := http.MethodGet
	if body != "" {
		method = http.MethodPost
	}
	r, err := http.NewRequestWithContext(t.Context(), method, "https://"+api.Listen.String()+path, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	if token != "" {
		r.Header.Set("Authorization", "Bearer "+token)
	}
	client := http.Client{Transport: &http.Transport{TLSClientConfig: secure, DisableKeepAlives: true}, Timeout: time.Minute}
	return client.Do(r)
}

func TestWhoMayDoWhat(t *testing.T) {
	ca, other := authority.New(t, t.TempDir()), authority.New(t, t.TempDir())
	use := func(a *config.API) { a.CAFile, a.WriteNames = ca.File, []string{"deployer"} }
	api, log := serve(t, ca, use)
	for _, name := range []string{"grafana", "deployer"} {
		ca.Issue(t, name, &x509.Certificate{ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}})
	}
	other.Issue(t, "deployer", &x509.Certificate{ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}})
	const standby = `{"on":true}`
	for _, c := range []struct{ what, cert, token, path, body, want string }{
		{"nobody reads", "", "", "/v1/snapshot", "", "401 "},
		{"a wrong token", "", reader + "x", "/v1/snapshot", "", "401 "},
		{"a comment is no token", "", "# dashboards", "/v1/snapshot", "", "401 "},
		{"nobody commands", "", "", "/v1/standby", standby, "401 "},
		{"a reader reads", "", reader, "/v1/snapshot", "", `"node":"lb01"`},
		{"a reader commands", "", reader, "/v1/standby", standby, "403 "},
		{"a writer reads", "", writer, "/v1/snapshot", "", `"node":"lb01"`},
		{"a writer commands", "", writer, "/v1/standby", standby, "in standby"},
		{"a certificate reads", ca.Dir + "/grafana", "", "/v1/snapshot", "", `"node":"lb01"`},
		{"a certificate commands", ca.Dir + "/grafana", "", "/v1/standby", standby, "403 "},
		{"a certificate and a token", ca.Dir + "/grafana", writer, "/v1/standby", standby, "in standby"},
		{"a certificate for commands", ca.Dir + "/deployer", "", "/v1/standby", standby, "in standby"},
		{"a certificate of another authority", other.Dir + "/deployer", "", "/v1/standby", standby, "unknown certificate authority"},
		{"no virtual servers", "", reader, "/v1/lvs", "", "503 "},
		{"a path that does not exist", "", reader, "/v1/nothing", "", "404 "},
		{"a path out of the API", "", reader, "/v1/../../etc", "", "404 "},
	} {
		if got := ask(t, ca, api, c.cert, c.token, c.path, c.body); !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q in it", c.what, got, c.want)
		}
	}
	if got := log.String(); strings.Contains(got, reader) || strings.Contains(got, writer) || !strings.Contains(got, "by=\"CN=deployer\"") {
		t.Errorf("the log has a token, or lacks who sent a command:\n%s", got)
	}
}

// TestWatch: a watch goes on for longer than any other request may take.
func TestWatch(t *testing.T) {
	t.Parallel()
	ca := authority.New(t, t.TempDir())
	api, _ := serve(t, ca, nil)
	resp, err := send(t, ca, api, "", reader, "/v1/snapshot?watch=1", "")
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	lines := bufio.NewScanner(resp.Body)
	for i := range 13 { // one a second; other answers may take 10 s
		if !lines.Scan() || !strings.Contains(lines.Text(), `"node":"lb01"`) {
			t.Fatalf("line %d: %q, %v", i, lines.Text(), lines.Err())
		}
	}
}

// TestWatchersLeaveRoomForCommands: a reader opens as many watches as it can.
func TestWatchersLeaveRoomForCommands(t *testing.T) {
	ca := authority.New(t, t.TempDir())
	api, _ := serve(t, ca, nil)
	for range maxPassed {
		resp, err := send(t, ca, api, "", reader, "/v1/snapshot?watch=1", "")
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
	}
	if got := ask(t, ca, api, "", writer, "/v1/standby", `{"on":true}`); !strings.HasPrefix(got, "200 ") {
		t.Errorf("a command: %s", got)
	}
}

// TestFilesCountAtOnce: tokens and certificates change without a reload, and a file that is broken grants nothing.
func TestFilesCountAtOnce(t *testing.T) {
	ca := authority.New(t, t.TempDir())
	api, log := serve(t, ca, nil)
	change := func(path, text string) {
		t.Helper()
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	change(api.ReadTokenFile, reader+"\nanother-token-for-dashboards\n")
	for _, token := range []string{reader, "another-token-for-dashboards"} {
		if got := ask(t, ca, api, "", token, "/v1/snapshot", ""); !strings.HasPrefix(got, "200 ") {
			t.Errorf("one of two tokens: %s", got)
		}
	}
	change(api.ReadTokenFile, "short\n")
	for range 3 {
		if got := ask(t, ca, api, "", "short", "/v1/snapshot", ""); !strings.HasPrefix(got, "503 ") {
			t.Errorf("a token that can be guessed: %s", got)
		}
	}
	if n := strings.Count(log.String(), "cannot read a file with tokens"); n != 1 {
		t.Errorf("a stranger has caused %d lines in the log, want 1", n)
	}
	if got := ask(t, ca, api, "", writer, "/v1/snapshot", ""); !strings.HasPrefix(got, "200 ") {
		t.Errorf("a broken file with other tokens: %s", got)
	}
	ca.Issue(t, "lb01", &x509.Certificate{IPAddresses: []net.IP{net.IPv4(127, 0, 0, 2)}}) // writes the same files
	if got := ask(t, ca, api, "", writer, "/v1/snapshot", ""); !strings.Contains(got, "valid for 127.0.0.2") {
		t.Errorf("a new certificate: %s", got)
	}
}

func TestCheck(t *testing.T) {
	ca := authority.New(t, t.TempDir())
	cert, key := ca.Issue(t, "lb01", &x509.Certificate{})
	for _, c := range []struct {
		api  config.API
		want string
	}{
		{config.API{CertFile: cert, CertKeyFile: key, CAFile: ca.File, ReadTokenFile: write(t, "t", reader)}, "fine"},
		{config.API{CertFile: cert, CertKeyFile: ca.File}, "cert_file"},
		{config.API{CertFile: cert, CertKeyFile: key, CAFile: key}, "contains no certificate"},
		{config.API{CertFile: cert, CertKeyFile: key, WriteTokenFile: "/none"}, "/none: no such file"},
		{
			config.API{CertFile: cert, CertKeyFile: key, WriteTokenFile: write(t, "t", "# later\n")},
			"contains no token: generate one with 'solovip keygen'",
		},
		{
			config.API{CertFile: cert, CertKeyFile: key, WriteTokenFile: write(t, "t", "\nsecret\n")},
			"t:2: a token must have at least 16 characters",
		},
	} {
		got := "fine"
		if err := Check(&c.api); err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("got %q, want %q in it", got, c.want)
		}
	}
}
