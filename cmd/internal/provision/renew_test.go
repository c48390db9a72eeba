package provision

import (
	"bytes"
	"crypto/tls"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/cmd/internal/enrol"
	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/daemon/mesh"
	"github.com/solovip/solovip/status"
)

// TestMeshKeyTurns: the key of a cluster is changed when it is old or an operator says so, one step at a time, and no step is taken
// before each balancer has the keys of the last one.
func TestMeshKeyTurns(t *testing.T) {
	file := filepath.Join(t.TempDir(), "mesh.key")
	if err := ensureMeshKey(file); err != nil {
		t.Fatal(err)
	}
	cluster := &config.Cluster{Name: "edge", KeyFile: file, Nodes: []config.Member{{Name: "lb01"}, {Name: "lb02"}}}
	keys := func() mesh.Keys {
		t.Helper()
		k, err := mesh.LoadKeys(file)
		if err != nil {
			t.Fatal(err)
		}
		return k
	}
	has, agreed := map[string]string{}, []status.Member(nil)
	witness := func() (control.WitnessSnapshot, error) { //nolint:unparam // as rotateKey wants it
		c := control.WitnessCluster{Name: "edge", Agreed: agreed}
		for name, fingerprint := range has {
			c.Members = append(c.Members, control.WitnessMember{Name: name, Alive: true, MeshKey: fingerprint})
		}
		return control.WitnessSnapshot{Clusters: []control.WitnessCluster{c}}, nil
	}
	turn := func(after time.Duration, begin bool) (string, error) {
		return rotateKey(cluster, time.Now().Add(after), begin, 0, witness)
	}
	first := keys()
	has["lb01"], has["lb02"] = first.Fingerprint(), first.Fingerprint()
	if said, err := turn(time.Hour, false); said != "" || err != nil || keys().Turning() {
		t.Errorf("a new key: %q, %v", said, err)
	}
	cluster.Nodes = append(cluster.Nodes, config.Member{Name: "lb03"}) // the file is older than what the members have agreed on
	agreed = []status.Member{{Name: "lb01"}, {Name: "lb02"}}
	if _, err := turn(meshKeyLifetime, false); err != nil || !keys().Turning() {
		t.Fatalf("an old key is not changed: %v", err)
	}
	for step := 1; keys().Turning(); step++ {
		before := keys()
		has["lb01"] = before.Fingerprint()
		if said, err := turn(time.Hour, true); !strings.Contains(said, "fetched by lb02.") || err != nil ||
			keys().Fingerprint() != before.Fingerprint() {
			t.Errorf("step %d does not wait for lb02: %q, %v", step, said, err)
		}
		if _, err := turn(2*stepTimeout, false); err == nil || !strings.Contains(err.Error(), "lb02") {
			t.Errorf("step %d waits for ever: %v", step, err)
		}
		has["lb02"] = before.Fingerprint()
		if _, err := turn(time.Hour, false); err != nil || keys().Fingerprint() == before.Fingerprint() {
			t.Fatalf("step %d: %v", step, err)
		}
	}
	if last := keys(); bytes.Equal(last.Seal, first.Seal) || !bytes.Equal(last.First, first.First) {
		t.Error("the key is the same, or the cluster is another one")
	}
	if _, err := rotateKey(cluster, time.Now(), true, 0, func() (s control.WitnessSnapshot, err error) { return s, errors.New("it does not run") }); err == nil || keys().Turning() {
		t.Errorf("changed without knowing who has the key: %v", err)
	}
	if info, err := os.Stat(file); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("mode %v, %v", info.Mode(), err)
	}
}

// TestClustersTurnTheirKeysTogether: clusters in which a balancer is missing do not keep those behind them waiting.
func TestClustersTurnTheirKeysTogether(t *testing.T) {
	var clusters []*config.Cluster
	for _, name := range []string{"one", "two", "three"} {
		c := &config.Cluster{Name: name, KeyFile: filepath.Join(t.TempDir(), "mesh.key"), Nodes: []config.Member{{Name: "lb01"}}}
		if err := ensureMeshKey(c.KeyFile); err != nil {
			t.Fatal(err)
		}
		clusters = append(clusters, c)
	}
	asked := 0
	var said strings.Builder
	err := Host{Out: &said}.rotateKeys(clusters, true, 150*time.Millisecond, func() (s control.WitnessSnapshot, err error) {
		asked++
		return s, nil
	})
	if err != nil || strings.Count(said.String(), "\n") != len(clusters) {
		t.Errorf("%q, %v", &said, err)
	}
	if most := 3 + 2; asked > most { // three times within the patience for the first, then once for each
		t.Errorf("the witness was asked %d times, want at most %d", asked, most)
	}
}

// TestWishForAMeshKeyIsKept: a change that cannot begin yet, because a balancer lacks the last key, begins later, and only once.
func TestWishForAMeshKeyIsKept(t *testing.T) {
	cluster := &config.Cluster{Name: "edge", KeyFile: filepath.Join(t.TempDir(), "mesh.key"), Nodes: []config.Member{{Name: "lb01"}}}
	if err := ensureMeshKey(cluster.KeyFile); err != nil {
		t.Fatal(err)
	}
	for i, step := range []struct {
		begin, fetched bool
		says           string
	}{
		{true, false, "has not been changed yet"},
		{false, true, "is being changed"},
		{true, true, "A second change will follow"},
		{false, true, "has been changed. A second change will follow"},
		{false, true, "is being changed"},
		{false, true, "is being changed"},
		{false, true, "has been changed"},
		{false, true, ""},
	} {
		said, err := rotateKey(cluster, time.Now(), step.begin, 0, func() (control.WitnessSnapshot, error) {
			keys, err := mesh.LoadKeys(cluster.KeyFile)
			lb01 := control.WitnessMember{Name: "lb01", Alive: step.fetched, MeshKey: keys.Fingerprint()}
			return control.WitnessSnapshot{Clusters: []control.WitnessCluster{{Name: "edge", Members: []control.WitnessMember{lb01}}}}, err
		})
		if err != nil || !strings.Contains(said, step.says) || (said == "") != (step.says == "") {
			t.Fatalf("run %d says %q, want %q; %v", i+1, said, step.says, err)
		}
	}
}

// TestRenewSaysWhatItDid: an invalid certificate is replaced where the authority is. Elsewhere the command says how to go on.
func TestRenewSaysWhatItDid(t *testing.T) {
	t.Parallel()
	now := time.Now()
	for _, c := range []struct {
		name           string
		made           time.Time
		witness, valid bool
		want           string
	}{
		{"fresh", now, false, true, "needs no renewal yet"},
		{"ended", now.AddDate(-3, 0, 0), false, false, "solovip invite"},
		{"ended on the witness", now.AddDate(-3, 0, 0), true, true, "has been renewed, and is valid until"},
		{"not valid yet", now.AddDate(0, 1, 0), true, false, "correct the clock"},
	} {
		var said bytes.Buffer
		h := Host{Dir: Dir(t.TempDir()), Out: &said}
		dir := filepath.Join(t.TempDir(), "authority")
		if c.witness {
			dir = h.enrolment()
		}
		a, err := enrol.NewAuthority(dir, "edge", now.AddDate(-3, 0, 0))
		if err != nil {
			t.Fatal(err)
		}
		cert, key, err := a.Issue("w1", netip.MustParseAddr("192.0.2.13"), c.made)
		if err = errors.Join(err, os.MkdirAll(h.tls(), 0o700), os.WriteFile(h.cert(), cert, 0o600)); err != nil {
			t.Fatal(err)
		}
		_, err = h.renewCertificate(t.Context(), nil, enrol.Identity{CA: a.Certificate(), Cert: cert, Key: key}, false)
		if got := fmt.Sprint(&said, err); !strings.Contains(got, c.want) || (err == nil) != c.valid {
			t.Errorf("%s: %s, want %q", c.name, got, c.want)
		}
		cert, _ = os.ReadFile(h.cert()) // without it there is no pair
		pair, err := tls.X509KeyPair(cert, key)
		if err != nil || (now.After(pair.Leaf.NotBefore) && now.Before(pair.Leaf.NotAfter)) != c.valid {
			t.Errorf("%s: afterwards the certificate should be valid: %v (%v)", c.name, c.valid, err)
		}
	}
}

// A certificate that exists but cannot be read does not mean that the host has never joined.
func TestRenewTellsMissingFromUnreadable(t *testing.T) {
	t.Parallel()
	const notJoined = "not set up with `solovip join`"
	h := Host{Dir: Dir(t.TempDir())}
	if got := fmt.Sprint(h.Renew(t.Context(), RenewOptions{})); !strings.Contains(got, notJoined) {
		t.Errorf("without a certificate: %s", got)
	}
	if err := os.MkdirAll(h.cert(), 0o700); err != nil {
		t.Fatal(err)
	}
	got := fmt.Sprint(h.Renew(t.Context(), RenewOptions{}))
	if !strings.Contains(got, "cannot be read") || strings.Contains(got, notJoined) {
		t.Errorf("the certificate is a directory: %s", got)
	}
}

// A witness with a new address gets a certificate for it, once the host has that address.
func TestCertificateFollowsTheWitnessAddress(t *testing.T) {
	t.Parallel()
	d := Dir(t.TempDir())
	a, err := enrol.NewAuthority(d.enrolment(), "edge", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	cert, key, err := a.Issue("w1", netip.MustParseAddr("192.0.2.13"), time.Now())
	if err != nil {
		t.Fatal(err)
	}
	id := enrol.Identity{Cert: cert, Key: key}
	here := netip.MustParseAddr("127.0.0.1")
	if lacksAddress(id, netip.MustParseAddr("192.0.2.14")) || !lacksAddress(id, here) {
		t.Error("only an address of this host calls for a new certificate")
	}
	id.Cert, err = a.Readdress(id, here, time.Now())
	if err != nil || lacksAddress(id, here) {
		t.Errorf("the new certificate lacks the address: %v", err)
	}
}
