package stories_test

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// manage gives the machines a second interface, on a switch of its own, and makes that the address by which they are members.
func (b *bench) manage(ms ...*machine) {
	b.t.Helper()
	b.sh("sw", "ip link add br1 up type bridge")
	for _, m := range ms {
		m.addr = strings.Replace(m.addr, b.net, "192.168.93", 1)
		b.sh("sw", fmt.Sprintf("ip link add m%s up master br1 type veth peer name eth1 netns %s", m.name, b.ns(m.name)))
		typed(m, "ip address add "+m.addr+"/24 dev eth1; ip link set eth1 up")
	}
}

// TestDeadPort: the switch drops what the holder sends to the clients' network, while the carrier and the management network stay up.
func TestDeadPort(t *testing.T) {
	t.Parallel()
	const vip = "10.93.0.100"
	b := newBench(t, "10.93.0")
	n1, n2, w1, router := b.machine("n1", 11), b.machine("n2", 12), b.machine("w1", 13), b.machine("r1", 1)
	nodes := []*machine{n1, n2}
	b.manage(n1, n2, w1)
	for _, m := range nodes {
		typed(m, "ip route add default via "+router.addr)
	}
	startAll("lease", w1, nodes, func(m *machine) string {
		return oneInstance(vip, map[*machine]int{n1: 150, n2: 100}[m], time.Second)
	})
	allSay(nodes, "OK: ", "failover ready: n2 would serve in 3.0 s", "s ago) ") // with no "not checked"

	typed(router, "ip address flush dev eth0")
	allSay(nodes, "OK: ", "not checked: link")
	b.never(4*time.Second, "the address moves because the router is away", func() bool { return !n1.has(vip, "") }, n1, n2)
	typed(router, "ip address add "+router.addr+"/24 dev eth0")
	allSay(nodes, "OK: ", "s ago) ")

	b.sh("sw", "nft add table bridge port; nft add chain bridge port in '{ type filter hook prerouting priority 0; }'; nft add rule bridge port in iifname pn1 drop")
	b.await(20*time.Second, "n2 serves", func() bool { return n2.has(vip, "") }, n1, n2)
	allSay(nodes, "DEGRADED: n1 may be unreachable for clients, because 10.93.0.1 does not answer on interface eth0", "failover NOT ready")
	b.sh("sw", "nft delete table bridge port")
	b.await(30*time.Second, "n1 serves again", func() bool { return n1.has(vip, "") }, n1, n2)
}

// TestStartWithADeadPort: the router has never answered the preferred node in this run, and that counts against the node.
func TestStartWithADeadPort(t *testing.T) {
	t.Parallel()
	const vip = "10.93.0.100"
	b := newBench(t, "10.93.0")
	n1, n2, w1, router := b.machine("n1", 11), b.machine("n2", 12), b.machine("w1", 13), b.machine("r1", 1)
	nodes := []*machine{n1, n2}
	b.manage(n1, n2, w1)
	for _, m := range nodes {
		typed(m, "ip route add default via "+router.addr)
	}
	b.sh("sw", "ip link set pn1 nomaster")
	startAll("lease", w1, nodes, func(m *machine) string {
		return oneInstance(vip, map[*machine]int{n1: 150, n2: 100}[m], time.Second)
	})
	b.await(time.Minute, "n2 serves", func() bool { return n2.has(vip, "") }, n1, n2)
	allSay(nodes, "10.93.0.1 does not answer on interface eth0", "failover NOT ready")
	b.never(5*time.Second, "the VIP goes to the dead port", func() bool { return n1.has(vip, "") }, n1, n2)
}
