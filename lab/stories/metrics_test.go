package stories_test

import (
	"crypto/x509"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/solovip/solovip/internal/testing/authority"
	"github.com/solovip/solovip/internal/testing/await"
	"github.com/solovip/solovip/internal/testing/needs"
)

const metricsConf = `cluster edge {
    node n1 10.98.0.11
    node n2 10.98.0.12
    witness w1 10.98.0.13
    key_file %[1]s
    metrics 9650
}
witness {
    endpoints https://10.98.0.13:2379
    ca_file %[2]s
    cert_file %[3]s
    cert_key_file %[4]s
}
vrrp_instance VI_1 {
    interface eth0
    virtual_router_id 51
    version 3
    advert_int 0.3
    virtual_ipaddress {
        10.98.0.100/24
    }
}
virtual_server 10.98.0.100 80 {
    delay_loop 1
    lb_kind DR
    protocol TCP
    real_server 10.98.0.12 80 {
        TCP_CHECK {
            connect_timeout 1
            retry 0
        }
    }
}
`

// scrape returns the metrics of a machine, as another one gets them.
func (m *machine) scrape(from *machine, port int) string {
	out, err := m.curl(from, port, "/metrics", "-f", "-m", "5").Output()
	if err != nil {
		return ""
	}
	return string(out)
}

// curl returns the command by which another machine asks this one.
func (m *machine) curl(from *machine, port int, path string, options ...string) *exec.Cmd {
	args := append([]string{"netns", "exec", m.b.ns(from.name), "curl", "-s", fmt.Sprintf("http://%s:%d%s", m.addr, port, path)}, options...)
	return exec.Command("ip", args...)
}

// answers waits until the answer to a request has a text in its body and code. What members tell each other may be a
// second old.
func (m *machine) answers(from *machine, path, want string) {
	m.b.t.Helper()
	m.b.await(20*time.Second, fmt.Sprintf("%s answers to %s: %s", m.name, path, want), func() bool {
		out, err := m.curl(from, 9650, path, "-m", "5", "-w", "%{http_code}").Output()
		return err == nil && strings.Contains(string(out), want)
	}, m)
}

// metrics writes a configuration with metricsConf and a certificate for the machine, and returns its path.
func (m *machine) metrics(ca *authority.Authority, key, more string) string {
	m.b.t.Helper()
	cert, certKey := ca.Issue(m.b.t, m.name, &x509.Certificate{
		IPAddresses: []net.IP{net.ParseIP(m.addr)}, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	})
	return m.write("solovip.conf", more+fmt.Sprintf(metricsConf, key, ca.File, cert, certKey), 0o644)
}

// witness starts a witness.
func (m *machine) witness(file string) {
	m.b.t.Helper()
	bin, err := binary()
	if err != nil {
		m.b.t.Fatal(err)
	}
	m.start(bin, "witness", "-f", file, "--run-dir", filepath.Join(m.dir, "run"), "--state-dir", filepath.Join(m.dir, "state"))
}

// TestMetrics scrapes a node and its witness, and looks at their status pages. Then the configuration is reloaded with an address that the node does not
// have: the status says so, and the node holds on.
func TestMetrics(t *testing.T) {
	t.Parallel()
	needs.Programs(t, "curl", "promtool")
	b := newBench(t, "10.98.0")
	key, ca := b.meshKey(), authority.New(t, t.TempDir())
	n1, w1 := b.machine("n1", 11), b.machine("w1", 13)
	w1.witness(w1.metrics(ca, key, ""))
	file := n1.metrics(ca, key, "")
	n1.solovip(file)
	shows := func(m, from *machine, port int, wants ...string) {
		t.Helper()
		text := ""
		b.await(30*time.Second, m.name+" shows "+strings.Join(wants, " "), func() bool {
			text = m.scrape(from, port)
			for _, want := range wants {
				if !strings.Contains(text, "\n"+want) {
					return false
				}
			}
			return true
		}, m)
		check := exec.Command("promtool", "check", "metrics")
		check.Stdin = strings.NewReader(text)
		if out, err := check.CombinedOutput(); err != nil {
			t.Errorf("promtool check metrics: %v\n%s", err, out)
		}
	}
	shows(
		n1, w1, 9650, `solovip_claim_held{claim="VI_1",cluster="edge"} 1`, `solovip_witness_request_duration_seconds_bucket{cluster="edge",le="+Inf"} `,
		`solovip_certificate_end_timestamp_seconds{cluster="edge",file="`, `solovip_gate_margin_seconds{address="10.98.0.100",cluster="edge"} 0.0`, `solovip_peer_heard{cluster="edge",peer="n2"} 0`, `solovip_peer_heard{cluster="edge",peer="w1"} 1`,
		`solovip_real_server_up{cluster="edge",real_server="10.98.0.12:80",virtual_server="`,
	)
	shows(w1, n1, 9650, `solovip_witness_cluster_served{cluster="edge",id="`, `solovip_certificate_end_timestamp_seconds{file="`)

	identity := regexp.MustCompile(`_cluster_info\{cluster="edge",id="\w+",nodes="10.98.0.11 10.98.0.12"\} 1`)
	ofNode, ofWitness := identity.FindString(n1.scrape(w1, 9650)), identity.FindString(w1.scrape(n1, 9650))
	if ofNode == "" || ofNode != ofWitness {
		t.Errorf("the node knows the cluster as %q, and the witness as %q", ofNode, ofWitness)
	}

	n1.answers(w1, "/v1/holder/VI_1", "n1 holds VI_1\n200")
	w1.answers(n1, "/v1/holder/VI_1", "n1 holds VI_1 of cluster edge\n503")
	// The one real server, on n2, is down.
	n1.answers(w1, "/", "<title>DOWN: edge, seen by n1</title>")
	w1.answers(n1, "/", "<title>DOWN: edge, seen by the witness</title>")
	w1.answers(n1, "/", `<svg class="paths"`)
	w1.answers(n1, "/", `<p class="about">n1 from `)
	b.await(await.Patience, "the witness has a history", func() bool {
		text, _ := os.ReadFile(filepath.Join(w1.dir, "state", "events", "events.jsonl"))
		return strings.Contains(string(text), `"event":"holds","claim":"VI_1","member":"n1"`)
	}, w1)
	// Longer than any other answer may take.
	events, _ := n1.curl(w1, 9650, "/events", "-N", "-m", "12").Output() // curl ends with an error: it has to end the stream itself
	if n := strings.Count(string(events), "\ndata: {"); n < 10 {
		t.Errorf("the page got %d events in 12 s:\n%s", n, events)
	}

	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	n1.write("solovip.conf", strings.Replace(string(text), "metrics 9650", "metrics 10.98.0.99:9650", 1), 0o644)
	n1.signal(syscall.SIGHUP)
	b.await(20*time.Second, "the status says that the metrics are not served", func() bool {
		out, _ := n1.command("status") // n2 does not run, so the exit code is not 0
		out = strings.Join(strings.Fields(out), " ")
		return strings.Contains(out, "metrics NOT SERVED at 10.98.0.99:9650") && strings.Contains(out,
			"DEGRADED: n1 cannot listen on 10.98.0.99:9650")
	}, n1)
	if !n1.has("10.98.0.100", "") {
		t.Errorf("n1 has let go of the address:\n%s", n1.tail())
	}
	n1.write("solovip.conf", strings.Replace(string(text), "metrics 9650", "metrics 9651", 1), 0o644)
	n1.signal(syscall.SIGHUP)
	shows(n1, w1, 9651, `solovip_claim_held{claim="VI_1",cluster="edge"} 1`)
}
