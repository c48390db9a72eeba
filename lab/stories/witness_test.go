package stories_test

import (
	"crypto/x509"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/internal/testing/authority"
	"github.com/solovip/solovip/internal/testing/await"
)

const leaseConf = `cluster edge {
    node n1 10.99.0.11
    node n2 10.99.0.12
    witness w1 10.99.0.13
    key_file %[1]s
}
witness {
    endpoints https://10.99.0.13:2379
    ca_file %[2]s
    cert_file %[3]s
    cert_key_file %[4]s
}
vrrp_instance VI_1 {
    interface eth0
    virtual_router_id 51
    priority %[5]d
    version 3
    advert_int 0.3
    virtual_ipaddress {
        10.99.0.100/24
    }
}
`

// TestWitnessWithCertificates checks that the witness accepts only nodes with a certificate from the cluster's CA, and
// that nodes accept only such a witness. A node with a certificate from another CA reports what is wrong.
func TestWitnessWithCertificates(t *testing.T) {
	t.Parallel()
	b := newBench(t, "10.99.0")
	key, ca, stranger := b.meshKey(), authority.New(t, t.TempDir()), authority.New(t, t.TempDir())
	n1, n2, w1 := b.machine("n1", 11), b.machine("n2", 12), b.machine("w1", 13)
	conf := func(m *machine, octet byte, issuer *authority.Authority, priority int) string {
		cert, certKey := issuer.Issue(t, m.name, &x509.Certificate{
			IPAddresses: []net.IP{net.IPv4(10, 99, 0, octet)},
			ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
		})
		return m.write("solovip.conf", fmt.Sprintf(leaseConf, key, ca.File, cert, certKey, priority), 0o644)
	}
	bin, err := binary()
	if err != nil {
		t.Fatal(err)
	}
	w1.start(bin, "witness", "-f", conf(w1, 13, ca, 100), "--run-dir", filepath.Join(w1.dir, "run"), "--state-dir", filepath.Join(w1.dir, "state"))
	n1.solovip(conf(n1, 11, ca, 150)) // n1 alone, so that no promise of n2 can replace the lease
	b.await(30*time.Second, "n1 holds the address by the witness's lease", func() bool { return n1.has("10.99.0.100", "") }, n1, w1)
	n2.solovip(conf(n2, 12, stranger, 100))
	b.await(await.Patience, "n2 says what is wrong with its certificate", func() bool { // the log has only the first error, which may be a timeout
		out, _ := n2.command("status", "--json") // it fails until the node runs
		return strings.Contains(out, "this node's certificate")
	}, n2)

	b.await(await.Patience, "n1 hears n2", func() bool { return strings.Contains(n1.says(), "n2") }, n1)
	for _, m := range []*machine{n1, n2} {
		fits(t, "status", m.says("--json"))
		fits(t, "explain", m.must("explain", "VI_1", "--json"))
	}
	fits(t, "witness", w1.says("--json"))
	events, err := exec.Command(bin, "events", "--json", "--state-dir", filepath.Join(n1.dir, "state")).Output()
	if err != nil || len(events) == 0 {
		t.Errorf("events: %v, %q", err, events)
	}
	for line := range strings.Lines(string(events)) {
		fits(t, "events", line)
	}

	// Whoever replaces the key expects a reload to use it. After the next start the others would not hear this node.
	if err := os.Remove(key); err != nil {
		t.Fatal(err)
	}
	b.meshKey()
	if out, code := n1.command("node", "--reload"); code != 1 || !strings.Contains(out,
		"the mesh key has changed since solovip started; restart solovip") {
		t.Errorf("a reload with another key: exit code %d: %s", code, out)
	}
}
