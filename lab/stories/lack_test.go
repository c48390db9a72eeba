package stories_test

import (
	"errors"
	"fmt"
	"net"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/solovip/solovip/internal/testing/await"
	"github.com/solovip/solovip/internal/testing/needs"
)

// lackConf is an instance with a priority and further lines.
const lackConf = "vrrp_instance VI_1 {\ninterface eth0\nvirtual_router_id 51\nversion 3\nadvert_int 0.5\npriority %d\n%s\n}\n"

// typed runs a command line on the machine, and returns what it prints.
func typed(m *machine, line string) string {
	m.b.t.Helper()
	out, err := exec.Command("ip", "netns", "exec", m.b.ns(m.name), "sh", "-ec", line).CombinedOutput()
	if err != nil {
		m.b.t.Fatalf("%s: %v: %s", line, err, out)
	}
	return string(out)
}

// allSay waits until the status of each machine has all the texts, however its lines are broken.
func allSay(ms []*machine, texts ...string) {
	ms[0].b.t.Helper()
	for _, m := range ms {
		m.b.await(30*time.Second, fmt.Sprintf("%s says %q", m.name, texts), func() bool {
			out, _ := m.command("status")
			out = strings.Join(strings.Fields(out), " ")
			for _, text := range texts {
				if !strings.Contains(out, text) {
					return false
				}
			}
			return true
		}, ms...)
	}
}

// TestAddressIsMissingOnTheHolder: while no node can have the IPv6 address, the verdict is DOWN and the claim stays. It moves when the
// other node can serve all, and returns only when the preferred one can.
func TestAddressIsMissingOnTheHolder(t *testing.T) {
	t.Parallel()
	b := newBench(t, "10.87.0")
	n1, n2 := b.machine("n1", 11), b.machine("n2", 12)
	both, blocks := []*machine{n1, n2}, leaseBlocks(b, n1, n2)
	const lines = "virtual_ipaddress {\n10.87.0.100/24\n}\nvirtual_ipaddress_excluded {\nfd87::100/64\n}"
	const remedy = "sysctl -w net.ipv6.conf.eth0.disable_ipv6=0"
	for i, m := range both {
		typed(m, "sysctl -w net.ipv6.conf.eth0.disable_ipv6=1")
		m.solovip(m.write("a.conf", blocks+fmt.Sprintf(lackConf, 150-50*i, lines), 0o644))
		// If both started together, n2 could reach the witness first and take the claim. n1 is no better, so n2 would keep it.
		b.await(await.Patience, "n1 holds the claim", func() bool { return n1.has("10.87.0.100", "") }, n1)
	}
	allSay(both, "DOWN: VI_1 on n1: clients cannot reach fd87::100, because IPv6 is disabled on eth0", remedy)
	b.never(7*time.Second, "the claim moves in vain", func() bool { return !n1.has("10.87.0.100", "") }, both...)
	typed(n2, remedy)
	allSay(both, "DEGRADED: VI_1 on n1: fd87::100 would be missing here")
	b.await(await.Patience, "n2 serves all", func() bool { return n2.has("fd87::100", "") && n2.has("10.87.0.100", "") }, both...)
	b.never(5*time.Second, "n1 takes it back", func() bool { return !n2.has("fd87::100", "") }, both...)
	typed(n1, remedy)
	b.await(20*time.Second, "n1 serves all", func() bool { return n1.has("fd87::100", "") }, both...)
	allSay(both, "OK: ")
}

// TestRouteIsRefusedEverywhere: no backup can foresee that the kernel refuses this route. The claim moves once, and then stays.
func TestRouteIsRefusedEverywhere(t *testing.T) {
	t.Parallel()
	b := newBench(t, "10.87.1")
	n1, n2 := b.machine("n1", 11), b.machine("n2", 12)
	both, blocks := []*machine{n1, n2}, leaseBlocks(b, n1, n2)
	const lines = "virtual_ipaddress {\n10.87.1.100/24\n}\nvirtual_routes {\n192.0.2.0/24 dev eth0 src 10.87.1.77\n}"
	n1.solovip(n1.write("a.conf", blocks+fmt.Sprintf(lackConf, 150, lines), 0o644))
	b.await(30*time.Second, "n1 holds first", func() bool { return n1.has("10.87.1.100", "") }, n1)
	n2.solovip(n2.write("a.conf", blocks+fmt.Sprintf(lackConf, 100, lines), 0o644))
	allSay(both, "on n1: 192.0.2.0/24 dev eth0 src 10.87.1.77 could not be added when this node last held the VIP", "on n2: 192.0.2.0/24")
	b.never(8*time.Second, "the claim moves again", func() bool { return !n2.has("10.87.1.100", "") }, both...)
}

// TestUplinkComesBack: an interface with no_track is down for a moment. Its addresses are announced when it is back, and their routes return.
func TestUplinkComesBack(t *testing.T) {
	t.Parallel()
	b := newBench(t, "10.87.2")
	m, far := b.machine("n1", 11), b.machine("c1", 50)
	typed(m, "ip link add eth1 type veth peer name eth1 netns "+b.ns("c1")+"; ip link set eth1 up")
	typed(far, "ip address add 192.0.2.1/24 dev eth1; ip link set eth1 up")
	m.solovip(m.write("a.conf", fmt.Sprintf(lackConf, 100, "garp_master_delay 0\nvirtual_ipaddress {\n10.87.2.100/24\n}\n"+
		"virtual_ipaddress_excluded {\n192.0.2.100/24 dev eth1 no_track\nfd87::100/64 dev eth1 no_track\n}\n"+
		"virtual_routes {\n198.51.100.0/24 via 192.0.2.1 dev eth1 no_track\nfd88::/64 via fd87::1 dev eth1 no_track\n}"), 0o644))
	routed := func() bool { return strings.Count(typed(m, "ip route; ip -6 route"), " via ") == 2 }
	b.await(20*time.Second, "the routes are there", routed, m)
	typed(m, "ip link set eth1 down")
	allSay([]*machine{m}, "DOWN: ", "clients cannot reach 192.0.2.100, fd87::100, because interface eth1 is down",
		"ip link set eth1 up")
	typed(far, "sysctl -w net.ipv4.conf.eth1.arp_accept=1; ip neighbour flush dev eth1")
	typed(m, "ip link set eth1 up")
	b.await(20*time.Second, "the routes are back", routed, m)
	b.await(await.Patience, "it is announced", func() bool { return typed(far, "ip neighbour show 192.0.2.100") != "" }, m)
}

// TestAltnameOfAnInterface: a node starts with an empty file, and says so. Then its file names an altname, which comes only later.
func TestAltnameOfAnInterface(t *testing.T) {
	t.Parallel()
	b := newBench(t, "10.87.3")
	m := b.machine("n1", 11)
	m.solovip(m.write("a.conf", "global_defs {\n}\n", 0o644))
	allSay([]*machine{m}, "serves nothing, because")
	m.write("a.conf", strings.Replace(fmt.Sprintf(lackConf, 100, "virtual_ipaddress {\n10.87.3.100/24\n}"), "eth0", "ens192", 1), 0o644)
	m.must("node", "--reload")
	typed(m, "ip link property add dev eth0 altname ens192")
	allSay([]*machine{m}, "ens192 has become an alternative name (altname) of interface eth0")
	m.must("node", "--reload")
	b.await(20*time.Second, "it holds", func() bool { return m.has("10.87.3.100", "") }, m)
}

// TestReversePathFilter: a client behind a router reaches addresses on a virtual MAC through a strict filter. On a host that
// forwards, the status names the rule and a command that removes it.
func TestReversePathFilter(t *testing.T) {
	t.Parallel()
	b := newBench(t, "10.87.4")
	needs.Programs(t, "nft")
	m, client := b.machine("n1", 11), b.machine("c1", 50)
	typed(client, "ip address add fd87::50/64 dev eth0 nodad; ip address add fd88::1/128 dev lo; ip address add 192.0.2.1/32 dev lo")
	typed(m, "sysctl -w net.ipv4.ip_forward=0; ip address add fd87::11/64 dev eth0 nodad; ip route add default via fd87::50; ip route replace default via 10.87.4.50; "+
		"nft 'table inet wall { chain pre { type filter hook prerouting priority 10; icmpv6 type nd-neighbor-solicit accept; fib saddr . iif oif missing drop; }; }'")
	m.solovip(m.write("a.conf", fmt.Sprintf(lackConf, 100, "use_vmac\nuse_vmac_addr\nvirtual_ipaddress {\n10.87.4.100/24\n}\nvirtual_ipaddress_excluded {\nfd87::100/64\n}"), 0o644))
	for from, to := range map[string]string{"192.0.2.1": "10.87.4.100", "fd88::1": "fd87::100"} {
		b.await(20*time.Second, to+" answers", func() bool {
			answer := make(chan error)
			go b.inside("c1", func() {
				dialer := net.Dialer{Timeout: time.Second, LocalAddr: &net.TCPAddr{IP: net.ParseIP(from)}}
				_, err := dialer.Dial("tcp", net.JoinHostPort(to, "9"))
				answer <- err
			})
			return errors.Is(<-answer, syscall.ECONNREFUSED)
		}, m)
	}
	typed(m, "sysctl -w net.ipv4.ip_forward=1")
	const remedy = "nft delete rule inet wall pre handle 3"
	allSay([]*machine{m}, "drops client traffic that is routed through vrrp.51", remedy)
	typed(m, remedy)
	b.await(20*time.Second, "the problem and the rules are gone", func() bool {
		return !strings.Contains(m.says()+typed(m, "ip rule; ip -6 rule"), "32765:") && !strings.Contains(m.says(), "reverse-path")
	}, m)
}
