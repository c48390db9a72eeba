package stories_test

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/internal/testing/authority"
	"github.com/solovip/solovip/internal/testing/await"
	"github.com/solovip/solovip/internal/testing/load"
	"github.com/solovip/solovip/internal/testing/release"
	"github.com/solovip/solovip/lab/cluster"
	"github.com/solovip/solovip/status"
)

// This file has a cluster whose hosts each run a program of their own: a release, or the one under test.

const (
	siteNet = "10.96.0"
	siteVIP = siteNet + ".100"

	// handoverGap is the longest time without an answer that counts as a handover. A take-over by timers needs more.
	handoverGap = 2 * time.Second
	// failoverGap is the longest one after a fault.
	failoverGap = 8 * time.Second
	// siteWait is how long the cluster may take for anything.
	siteWait = 45 * time.Second
)

// program is a build of solovip.
type program struct {
	path    string
	release *release.Release // nil: the one under test
}

func underTest(tb testing.TB) program {
	tb.Helper()
	load.Heavy(tb, load.Cluster)
	path, err := binary()
	if err != nil {
		tb.Fatal(err)
	}
	return program{path: path}
}

func released(tb testing.TB, r release.Release) program {
	tb.Helper()
	load.Heavy(tb, load.Cluster)
	path, err := r.Binary(tb.Context())
	if errors.Is(err, release.ErrNoHistory) {
		tb.Skipf("needs the git history, to build release %s", r.Number)
	}
	if err != nil {
		tb.Fatal(err)
	}
	return program{path, &r}
}

func newestRelease(tb testing.TB) program {
	tb.Helper()
	r, err := release.Newest()
	if err != nil {
		tb.Fatal(err)
	}
	return released(tb, r)
}

func (p program) String() string {
	if p.release == nil {
		return "the new program"
	}
	return p.release.Number
}

// siteHost is a member of the cluster, with or without systemd.
type siteHost interface {
	// install replaces the program, and has the daemon run the new one.
	install(p program)
	// solovip runs a command of the installed program.
	solovip(args ...string) (string, error)
	holds() bool
}

// mixedSite is the nodes n1 and n2, of which n1 is preferred, the witness w1, and a client.
type mixedSite struct {
	t     testing.TB
	b     *bench
	mode  arbiter.Mode
	hosts map[string]siteHost
	web   *outage
	token arbiter.Token // the highest one that VI_1 was held with
	by    string        // the node that held with it
}

var siteOctets = map[string]int{"n1": 11, "n2": 12, "w1": 13}

func eachMode(t *testing.T, story func(t *testing.T, mode arbiter.Mode)) {
	t.Helper()
	for _, mode := range []arbiter.Mode{arbiter.ModeLease, arbiter.ModeQuorum} {
		t.Run(mode.String(), func(t *testing.T) {
			t.Parallel()
			story(t, mode)
		})
	}
}

// siteFiles returns the files of each host by their names: solovip.conf, with @DIR@ for their directory, and the certificates.
// domain is added to the names in those, fencing is that block's content, and more is added on the nodes.
func siteFiles(tb testing.TB, mode arbiter.Mode, domain, fencing, more string) map[string]map[string]string {
	tb.Helper()
	ca := authority.New(tb, tb.TempDir())
	all := map[string]map[string]string{}
	for name, octet := range siteOctets {
		cert, key := ca.Issue(tb, name, hostCertificate(name+domain, fmt.Sprintf("%s.%d", siteNet, octet)))
		conf := fmt.Sprintf("cluster edge {\n node n1 %[1]s.11\n node n2 %[1]s.12\n witness w1 %[1]s.13\n key_file @DIR@/mesh.key\n}\nfencing {\n %s\n}\n", siteNet, fencing)
		if mode == arbiter.ModeLease {
			conf += "witness {\n endpoints https://" + siteNet + ".13:2379\n ca_file @DIR@/ca.pem\n cert_file @DIR@/host.pem\n cert_key_file @DIR@/host-key.pem\n}\n"
		}
		if priority, isNode := map[string]int{"n1": 150, "n2": 100}[name]; isNode {
			conf += siteInstance("VI_1", 100, priority) + more
		}
		all[name] = map[string]string{
			"solovip.conf": conf, "ca.pem": textOf(tb, ca.File), "host.pem": textOf(tb, cert), "host-key.pem": textOf(tb, key),
			"mesh.key": "c29sb3ZpcDogdGhlIG1lc2gga2V5IG9mIGEgdGVzdC4=\n", // frozen records at the witness are found by it
		}
	}
	return all
}

// hostCertificate returns the template for the certificate of a member.
func hostCertificate(commonName, addr string) *x509.Certificate {
	return &x509.Certificate{
		Subject: pkix.Name{CommonName: commonName}, IPAddresses: []net.IP{net.ParseIP(addr)},
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
}

// siteInstance returns an instance whose router ID is the last octet of its address.
func siteInstance(name string, octet, priority int) string {
	return fmt.Sprintf("vrrp_instance %s {\n interface eth0\n virtual_router_id %d\n priority %d\n virtual_ipaddress {\n  %s.%[2]d/24 dev eth0\n }\n}\n", name, octet, priority, siteNet)
}

func textOf(tb testing.TB, path string) string {
	tb.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		tb.Fatal(err)
	}
	return string(text)
}

// plainHost runs its daemon without systemd.
type plainHost struct {
	*machine
	t *testing.T
}

// plainSite returns a site of plainHosts with these files. Nothing runs yet.
func plainSite(t *testing.T, mode arbiter.Mode, files map[string]map[string]string) *mixedSite {
	t.Helper()
	s := &mixedSite{t: t, b: newBench(t, siteNet), mode: mode, hosts: map[string]siteHost{}}
	for name, octet := range siteOctets {
		m := s.b.machine(name, octet)
		for file, text := range files[name] {
			m.write(file, text, 0o600)
		}
		var web net.Listener
		var err error
		if m.inside(func() { web, err = net.Listen("tcp4", ":80") }); err != nil {
			t.Fatal(err)
		}
		go func() {
			for c, err := web.Accept(); err == nil; c, err = web.Accept() {
				_ = c.Close() // that it was accepted is the answer
			}
		}()
		t.Cleanup(func() {
			if _ = web.Close(); t.Failed() {
				t.Logf("log of %s:\n%s", name, m.tail())
			}
		})
		s.hosts[name] = &plainHost{m, t}
	}
	return s
}

func (s *mixedSite) plain(name string) *plainHost { return s.hosts[name].(*plainHost) }

func (h *plainHost) path(name string) string { return filepath.Join(h.dir, name) }

// put replaces the program's file, and nothing else.
func (h *plainHost) put(p program) {
	h.t.Helper()
	_ = os.Remove(h.path("solovip")) // there is none at first
	if err := os.Symlink(p.path, h.path("solovip")); err != nil {
		h.t.Fatal(err)
	}
}

func (h *plainHost) runs() bool {
	select {
	case <-h.done:
		return false
	default:
		return h.cmd != nil
	}
}

func (h *plainHost) install(p program) {
	h.t.Helper()
	if h.put(p); h.runs() {
		h.stop()
	}
	role := "node"
	if h.name == "w1" {
		role = "witness"
	}
	h.start(h.path("solovip"), role, "-f", h.path("solovip.conf"), "--run-dir", h.path("run"), "--state-dir", h.path("state"))
}

func (h *plainHost) solovip(args ...string) (string, error) {
	out, err := exec.Command(h.path("solovip"), append(args, "--run-dir", h.path("run"))...).CombinedOutput()
	return string(out), err
}

func (h *plainHost) holds() bool { return h.has(siteVIP, "") }

// must runs a command that has to succeed.
func (s *mixedSite) must(name string, args ...string) string {
	s.t.Helper()
	out, err := s.hosts[name].solovip(args...)
	if err != nil {
		s.t.Fatalf("%s: solovip %s: %v: %s", name, strings.Join(args, " "), err, out)
	}
	return out
}

// snapshot returns a node's status; zero: it does not answer.
func (s *mixedSite) snapshot(name string) (snap status.Snapshot) {
	if h, booted := s.hosts[name].(packageHost); booted {
		if bySocket, answers := cluster.StatusAt(fmt.Sprintf("/proc/%d/root/run/solovip", h.pid)); answers {
			return bySocket
		}
	}
	out, _ := s.hosts[name].solovip("status", "--json") // the exit code is the verdict
	_ = json.Unmarshal([]byte(out), &snap)
	return snap
}

// await waits for a condition, and looks less often than bench.await, because each look starts programs.
func (s *mixedSite) await(what string, is func() bool) {
	s.t.Helper()
	s.awaitWithin(siteWait, what, is)
}

func (s *mixedSite) awaitWithin(limit time.Duration, what string, is func() bool) {
	s.t.Helper()
	look := time.NewTicker(250 * time.Millisecond)
	defer look.Stop()
	seen := await.Record(s.t)
	defer seen.Stop()
	for end := time.Now().Add(limit); !is(); <-look.C {
		if time.Now().After(end) {
			for name, h := range s.hosts {
				out, _ := h.solovip("status")
				s.t.Logf("%s says:\n%s", name, out)
			}
			s.t.Fatalf("%s: not within %v%v", what, limit, seen)
		}
	}
}

// awaitHolder waits until the node holds VI_1. Its token has to be above that of an earlier holding.
func (s *mixedSite) awaitHolder(name string) {
	s.t.Helper()
	var held status.Claim
	s.await(name+" holds", func() bool {
		if !s.hosts[name].holds() {
			return false
		}
		held = claimIn(s.snapshot(name), "VI_1")
		return held.Phase == status.Held
	})
	if held.Token < s.token || held.Token == s.token && name != s.by {
		s.t.Errorf("%s holds with token %d, after %s with %d", name, held.Token, s.by, s.token)
	}
	s.token, s.by = held.Token, name
}

func claimIn(snap status.Snapshot, name string) status.Claim {
	for _, c := range snap.Claims {
		if c.Name == name {
			return c
		}
	}
	return status.Claim{}
}

// awaitWell waits until n1 holds, and both nodes say that all is well: then they hear all members.
func (s *mixedSite) awaitWell(after string) {
	s.t.Helper()
	s.await("all is well after "+after, func() bool {
		if !s.hosts["n1"].holds() {
			return false
		}
		for _, name := range []string{"n1", "n2"} {
			if snap := s.snapshot(name); snap.Node == "" || snap.Verdict != health.OK || snap.Witness != nil && snap.Witness.Condition != "" {
				return false
			}
		}
		return true
	})
	s.awaitHolder("n1")
}

// watch lets a client connect to the address from now on, and ask the link who has it. Two holders fail the test.
func (s *mixedSite) watch() {
	s.t.Helper()
	client := s.b.machine("c1", 200)
	client.oneHolder(s.t, siteVIP)
	s.web = client.watch(siteVIP + ":80")
	s.web.most(s.t, "at the start", siteWait)
}

// cut drops all frames between a node and the other members, until the returned function is called. The client reaches all of them.
func (s *mixedSite) cut(name string) (mend func()) {
	s.t.Helper()
	nft := func(text string) { s.b.run("ip", "netns", "exec", s.b.ns("sw"), "nft", text) }
	nft(fmt.Sprintf(`table bridge cut { chain forward { type filter hook forward priority 0; `+
		`iifname "pc1" accept; oifname "pc1" accept; iifname "p%s" drop; oifname "p%[1]s" drop; }; }`, name))
	return func() { nft("delete table bridge cut") }
}

// powerOff pulls a node's cable, and ends its daemon.
func (s *mixedSite) powerOff(name string) {
	s.b.run("ip", "-n", s.b.ns("sw"), "link", "set", "p"+name, "down")
	s.plain(name).kill()
}
