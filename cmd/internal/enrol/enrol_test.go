package enrol

import (
	"context"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"log"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/internal/testing/await"
	"github.com/solovip/solovip/internal/testing/port"
)

// stage is a service with one member, at whose address the tests run.
type stage struct {
	authority *Authority
	service   *Service
	members   []Member
	before    []Cluster // other clusters of the same witness
}

func newStage(t *testing.T) *stage {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "enrolment")
	a, err := NewAuthority(dir, "edge", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	addr := port.Hold(t, "127.0.0.1")
	s := &stage{authority: a, members: []Member{{Name: "lb01", Addr: netip.MustParseAddr("127.0.0.1")}}}
	s.service = &Service{Dir: dir, Addr: addr, Logger: slog.New(slog.DiscardHandler), Clusters: func() ([]Cluster, error) {
		return append(slices.Clone(s.before), Cluster{Members: s.members, Conf: []byte("cluster edge {\n}\n"), MeshKey: []byte("key")}), nil
	}}
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- s.service.Run(ctx) }()
	t.Cleanup(func() {
		stop()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
	await.That(t, "the service listens", func() bool {
		c, err := net.Dial("tcp", addr.String())
		if err != nil {
			return false
		}
		return await.Seen(t, c.Close()) == nil
	})
	return s
}

// asRoot skips a test that joins, unless it may.
func asRoot(t *testing.T) {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Skip("only root may join")
	}
}

func (s *stage) invite(t *testing.T, lasts time.Duration) Token {
	t.Helper()
	asRoot(t)
	token, err := s.authority.Invite(s.service.Addr, time.Now(), lasts)
	if err != nil {
		t.Fatal(err)
	}
	return token
}

func TestJoinAndRenew(t *testing.T) {
	s := newStage(t)
	token, err := ParseToken(s.invite(t, time.Minute).String() + "\n")
	if err != nil {
		t.Fatal(err)
	}
	h, err := Client{}.Join(t.Context(), token)
	if err != nil {
		t.Fatal(err)
	}
	if h.Name != "lb01" || string(h.MeshKey) != "key" || !strings.HasPrefix(string(h.Conf), "cluster edge") {
		t.Errorf("got %s, %q, %q", h.Name, h.MeshKey, h.Conf)
	}
	if due, err := Due(h.Cert, time.Now()); due || err != nil {
		t.Errorf("a new certificate is due: %v, %v", due, err)
	}
	if due, err := Due(h.Cert, time.Now().Add(Lasts-renewBefore)); !due || err != nil {
		t.Errorf("an old certificate is not due: %v, %v", due, err)
	}
	next, err := Client{}.Renew(t.Context(), s.service.Addr, Identity{h.CA, h.Cert, h.Key})
	if err != nil || string(next) == string(h.Cert) {
		t.Fatalf("renewed: %v, another one: %t", err, string(next) != string(h.Cert))
	}
	if _, err := parsePair(next, h.Key); err != nil {
		t.Errorf("the new certificate does not fit the key: %v", err)
	}

	if text, err := (Client{}).MeshKey(t.Context(), s.service.Addr, Identity{h.CA, next, h.Key}); err != nil || string(text) != "key" {
		t.Errorf("the mesh key: %q, %v", text, err)
	}

	s.members = nil
	if text, err := (Client{}).MeshKey(t.Context(), s.service.Addr, Identity{h.CA, next, h.Key}); err == nil || len(text) > 0 {
		t.Errorf("a removed node gets the mesh key %q", text)
	}
	if _, err := (Client{}).Renew(t.Context(), s.service.Addr, Identity{h.CA, next, h.Key}); err == nil || !strings.Contains(err.Error(),
		"no longer a member of the cluster") {
		t.Errorf("a removed node gets a certificate: %v", err)
	}
}

// TestSeveralClusters: the host's address tells which cluster it belongs to, also if another one has a node of the same name.
func TestSeveralClusters(t *testing.T) {
	s := newStage(t)
	s.before = []Cluster{{Members: []Member{{Name: "lb01", Addr: netip.MustParseAddr("192.0.2.1")}}, Conf: []byte("cluster other {\n}\n"), MeshKey: []byte("other")}}
	h, err := Client{}.Join(t.Context(), s.invite(t, time.Minute))
	if err != nil || string(h.MeshKey) != "key" || !strings.HasPrefix(string(h.Conf), "cluster edge") {
		t.Fatalf("got %q, %q, %v", h.MeshKey, h.Conf, err)
	}
	cert, err := Client{}.Renew(t.Context(), s.service.Addr, Identity{h.CA, h.Cert, h.Key})
	if err != nil {
		t.Fatal(err)
	}
	if c, err := parseCert(cert); err != nil || !c.IPAddresses[0].Equal(net.IPv4(127, 0, 0, 1)) {
		t.Errorf("renewed for %v, %v", c.IPAddresses, err)
	}
	s.before[0].Flaw = errors.New("another cluster has no key")
	if _, err := (Client{}).Join(t.Context(), s.invite(t, time.Minute)); err != nil {
		t.Errorf("a flaw of another cluster matters: %v", err)
	}
	s.members = nil
	if _, err := (Client{}).Renew(t.Context(), s.service.Addr, Identity{h.CA, cert, h.Key}); err == nil || !strings.Contains(err.Error(),
		"no longer a member of the cluster") {
		t.Errorf("a removed node gets the certificate of its namesake: %v", err)
	}
}

func TestWhoIsRefused(t *testing.T) {
	asRoot(t)
	s := newStage(t)
	another := newStage(t)
	for _, c := range []struct {
		name string
		want string
		join func() Token
	}{
		{"ended", "the join token has expired", func() Token { return s.invite(t, -time.Second) }},
		{"replaced", "not the latest one", func() Token {
			old := s.invite(t, time.Minute)
			s.invite(t, time.Minute)
			return old
		}},
		{"guessed", "not the latest one", func() Token {
			token := s.invite(t, time.Minute)
			token.Secret = [16]byte{1}
			return token
		}},
		{"another authority answers", "a different certificate authority", func() Token {
			token := s.invite(t, time.Minute)
			token.Server = another.service.Addr
			return token
		}},
		{"its address is not in the cluster block", "from 127.0.0.1, which is not the address of any cluster member", func() Token {
			s.members = []Member{{Name: "lb01", Addr: netip.MustParseAddr("10.0.0.11")}}
			return s.invite(t, time.Minute)
		}},
		{"it is the witness", "this host is the cluster's witness", func() Token {
			s.members = []Member{{Name: "w1", Addr: netip.MustParseAddr("127.0.0.1"), Witness: true}}
			return s.invite(t, time.Minute)
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			h, err := Client{}.Join(t.Context(), c.join())
			if err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("got %q, want %q", err, c.want)
			}
			if len(h.MeshKey) > 0 || len(h.Cert) > 0 {
				t.Error("a host that was refused has got keys")
			}
		})
	}
}

// TestWhyNobodyAnswers: whoever joins learns what to do, also if the clock of one host is wrong.
func TestWhyNobodyAnswers(t *testing.T) {
	asRoot(t)
	dir := filepath.Join(t.TempDir(), "enrolment")
	now := time.Now()
	for _, c := range []struct {
		name    string
		clock   time.Duration // of the witness's host
		listens bool
		want    string
	}{
		{"the port is closed", 0, false, "Open TCP port"},
		{"its clock is ahead by a time zone", 14 * time.Hour, true, ""},
		{"its clock is ahead by days", 72 * time.Hour, true, "Correct the wrong clock"},
		{"its clock is years behind", -40 * 365 * 24 * time.Hour, true, "Correct the wrong clock"},
	} {
		t.Run(c.name, func(t *testing.T) {
			a, err := NewAuthority(filepath.Join(dir, c.name), "edge", now.Add(c.clock))
			if err != nil {
				t.Fatal(err)
			}
			cert, key, err := a.Issue("enrolment", netip.MustParseAddr("127.0.0.1"), now.Add(c.clock))
			if err != nil {
				t.Fatal(err)
			}
			pair, err := parsePair(append(cert, a.Certificate()...), key)
			if err != nil {
				t.Fatal(err)
			}
			server := httptest.NewUnstartedServer(http.NotFoundHandler())
			server.TLS = &tls.Config{MinVersion: tls.VersionTLS13, Certificates: []tls.Certificate{pair}}
			server.Config.ErrorLog = log.New(io.Discard, "", 0)
			server.StartTLS()
			defer server.Close()
			token := Token{Server: netip.MustParseAddrPort(server.Listener.Addr().String()), Fingerprint: sha256.Sum256(a.cert.Raw)}
			if !c.listens {
				server.Close()
			}
			want := c.want
			if want == "" {
				want = "refused the request: 404" // it was asked
			}
			if _, err := (Client{}).Join(t.Context(), token); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("got %v, want %q", err, want)
			}
		})
	}
}

// TestRenewWithAForeignCertificate: a certificate of another cluster gives nothing.
func TestRenewWithAForeignCertificate(t *testing.T) {
	s, another := newStage(t), newStage(t)
	h, err := Client{}.Join(t.Context(), another.invite(t, time.Minute))
	if err != nil {
		t.Fatal(err)
	}
	stranger := Identity{s.authority.Certificate(), h.Cert, h.Key}
	if cert, err := (Client{}).Renew(t.Context(), s.service.Addr, stranger); err == nil || len(cert) > 0 {
		t.Errorf("renewed: %q, %v", cert, err)
	}
	if text, err := (Client{}).MeshKey(t.Context(), s.service.Addr, stranger); err == nil || len(text) > 0 {
		t.Errorf("the mesh key: %q, %v", text, err)
	}
}

func TestAuthorityIsKept(t *testing.T) {
	s := newStage(t)
	if _, err := NewAuthority(s.service.Dir, "edge", time.Now()); err == nil {
		t.Error("a second authority replaces the first one")
	}
	again, err := OpenAuthority(s.service.Dir)
	if err != nil || sha256.Sum256(again.cert.Raw) != sha256.Sum256(s.authority.cert.Raw) {
		t.Errorf("read again: %v", err)
	}
	for _, name := range []string{authorityKey, authorityCert} {
		if info, err := os.Stat(filepath.Join(s.service.Dir, name)); err != nil || info.Mode().Perm() != 0o600 {
			t.Errorf("%s: %v, %v", name, info.Mode(), err)
		}
	}
}

func FuzzParseToken(f *testing.F) {
	f.Add("10.0.0.13:7947/" + strings.Repeat("A", 43) + "/" + strings.Repeat("A", 22))
	f.Add("[2001:db8::13]:7947/x/y")
	f.Fuzz(func(t *testing.T, text string) {
		token, err := ParseToken(text)
		if err != nil {
			return
		}
		if again, err := ParseToken(token.String()); err != nil || again != token {
			t.Errorf("%q is read as %v, and that as %v: %v", text, token, again, err)
		}
	})
}

// TestGuests: whoever was invited by an address stays so when the next one is invited, until the last token ends, or it leaves
// the cluster.
func TestGuests(t *testing.T) {
	a, err := NewAuthority(filepath.Join(t.TempDir(), "enrolment"), "edge", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	lb03, lb04 := netip.MustParseAddr("192.0.2.14"), netip.MustParseAddr("192.0.2.15")
	now := time.Now()
	for _, guests := range [][]netip.Addr{{lb03}, {lb04}, nil} {
		if _, err := a.Invite(netip.AddrPort{}, now, time.Hour, guests...); err != nil {
			t.Fatal(err)
		}
	}
	if got := a.Guests(now, nil); !slices.Equal(got, []netip.Addr{lb03, lb04}) {
		t.Errorf("the guests are %v", got)
	}
	if got := a.Guests(now.Add(time.Hour), nil); got != nil {
		t.Errorf("the token has ended, and the guests are %v", got)
	}
	if got := a.Guests(now, map[netip.Addr]time.Time{lb03: now.Add(time.Second), lb04: now.Add(-time.Second)}); !slices.Equal(got, []netip.Addr{lb04}) {
		t.Errorf("lb03 has left after it was invited, lb04 before, and the guests are %v", got)
	}
	if _, err := a.Invite(netip.AddrPort{}, now.Add(50*time.Minute), time.Hour); err != nil {
		t.Fatal(err)
	}
	now = now.Add(100 * time.Minute)
	if _, err := a.Invite(netip.AddrPort{}, now, time.Hour); err != nil || a.Guests(now, nil) != nil {
		t.Errorf("one token after the other keeps the guests %v: %v", a.Guests(now, nil), err)
	}
	for _, want := range []bool{true, false} {
		if ended, err := a.Withdraw(now); ended != want || err != nil || a.Guests(now, nil) != nil {
			t.Errorf("withdrawn: %v, %v, and the guests are %v", ended, err, a.Guests(now, nil))
		}
	}
}

// TestFormerMembersGetNothing: a certificate is not enough if the host was removed, or another machine has its name now.
func TestFormerMembersGetNothing(t *testing.T) {
	s := newStage(t)
	self, other, removed := netip.MustParseAddr("127.0.0.1"), netip.MustParseAddr("192.0.2.15"), errors.New("it was removed")
	for _, c := range []struct {
		name    string
		cert    netip.Addr
		members []Member
		gets    bool
	}{
		{"removed, and still in the block", self, []Member{{Name: "lb01", Addr: self, Doubt: removed}}, false},
		{"replaced by a machine of its name", self, []Member{{Name: "lb01", Addr: other}}, false},
		{"it has moved here", other, []Member{{Name: "lb01", Addr: other, Doubt: removed}, {Name: "lb01", Addr: self}}, true},
	} {
		cert, key, err := s.authority.Issue("lb01", c.cert, time.Now())
		if err != nil {
			t.Fatal(err)
		}
		s.members = c.members
		id := Identity{s.authority.Certificate(), cert, key}
		if next, err := (Client{}).Renew(t.Context(), s.service.Addr, id); (len(next) > 0) != c.gets {
			t.Errorf("%s: a certificate of %d bytes, %v", c.name, len(next), err)
		}
		if text, err := (Client{}).MeshKey(t.Context(), s.service.Addr, id); (len(text) > 0) != c.gets {
			t.Errorf("%s: the mesh key %q, %v", c.name, text, err)
		}
	}
}

// TestOnlyRootJoins: the token is of no use to an ordinary user of a balancer, and root can use it again.
func TestOnlyRootJoins(t *testing.T) {
	s := newStage(t)
	token := s.invite(t, time.Minute)
	key, _, err := newKey()
	if err != nil {
		t.Fatal(err)
	}
	q := joinRequest{Secret: token.Secret[:]}
	if q.Request, err = request(key); err != nil {
		t.Fatal(err)
	}
	anybody := &tls.Config{InsecureSkipVerify: true} //nolint:gosec // as an attacker would
	unprivileged := call{server: token.Server, what: "join", trust: anybody}
	for range 2 {
		if _, err := (Client{}).Join(t.Context(), token); err != nil {
			t.Error(err)
		}
		if h, err := (Client{}).ask(t.Context(), unprivileged, q); err == nil || !strings.Contains(err.Error(), "only root may join") {
			t.Errorf("an ordinary user gets the mesh key %q, %v", h.MeshKey, err)
		}
	}
}

// A firewall that drops gives no error but a timeout.
func TestTimeoutNamesThePort(t *testing.T) {
	err := unanswered(netip.MustParseAddrPort("192.0.2.13:7947"), context.DeadlineExceeded, false)
	if !strings.Contains(err.Error(), "Open TCP port 7947") {
		t.Error(err)
	}
}

// In a pair without a witness the other node runs the service, so an error names the host by its address.
func TestErrorsNameTheHostThatWasAsked(t *testing.T) {
	for _, cause := range []error{io.ErrUnexpectedEOF, x509.CertificateInvalidError{Reason: x509.Expired}} {
		got := unanswered(netip.MustParseAddrPort("192.0.2.11:7947"), cause, true).Error()
		if !strings.Contains(got, "192.0.2.11") || strings.Contains(got, "witness") {
			t.Error(got)
		}
	}
}

// A change of the mesh key must not stall while nobody may join.
func TestMembersOfAClosedClusterGetTheMeshKey(t *testing.T) {
	s := newStage(t)
	h, err := Client{}.Join(t.Context(), s.invite(t, time.Minute))
	if err != nil {
		t.Fatal(err)
	}
	s.before = []Cluster{{Members: s.members, MeshKey: []byte("next key"), Closed: errors.New("a member is too old")}}
	s.members = nil
	if _, err := (Client{}).Join(t.Context(), s.invite(t, time.Minute)); err == nil || !strings.Contains(err.Error(), "too old") {
		t.Errorf("a join: %v", err)
	}
	if key, err := (Client{}).MeshKey(t.Context(), s.service.Addr, Identity{h.CA, h.Cert, h.Key}); string(key) != "next key" {
		t.Errorf("the mesh key is %q: %v", key, err)
	}
}
