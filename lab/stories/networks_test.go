package stories_test

import (
	"fmt"
	"testing"
	"time"
)

// armedConf takes the members' network, further lines of the cluster block and blocks after it, and the priority.
const armedConf = `cluster edge {
    node n1 %[1]s.11
    node n2 %[1]s.12
    witness w1 %[1]s.13
    %[2]s
}
%[3]s
vrrp_instance VI_1 {
    interface eth0
    virtual_router_id 51
    priority %[4]d
    virtual_ipaddress {
        10.71.0.100/24
    }
}
`

const armedVIP = "10.71.0.100"

// network adds a switch, and connects the machines to it by an interface of the same name.
func (b *bench) network(name, net string, ms ...*machine) {
	b.t.Helper()
	b.run("ip", "-n", b.ns("sw"), "link", "add", name, "up", "type", "bridge")
	for i, m := range ms {
		b.run("ip", "-n", b.ns("sw"), "link", "add", name+m.name, "up", "master", name, "type", "veth", "peer", "name", name, "netns", b.ns(m.name))
		b.run("ip", "-n", b.ns(m.name), "addr", "add", fmt.Sprintf("%s.%d/24", net, 11+i), "dev", name)
		b.run("ip", "-n", b.ns(m.name), "link", "set", name, "up")
	}
}

// armedPair starts a cluster with its members' addresses in the network members, and waits until n1 holds and all is well. The clients
// are on eth0; the hosts have two more networks, mgmt (10.72.0) and back (10.73.0).
func armedPair(t *testing.T, members, lines, blocks string) (b *bench, n1, n2 *machine) {
	t.Helper()
	b = newBench(t, "10.71.0")
	n1, n2 = b.machine("n1", 11), b.machine("n2", 12)
	w1 := b.machine("w1", 13)
	b.network("mgmt", "10.72.0", n1, n2, w1)
	b.network("back", "10.73.0", n1, n2)
	b.machine("c1", 20).oneHolder(t, armedVIP)
	lines += "\nkey_file " + b.meshKey()
	conf := func(m *machine, priority int) string {
		return m.write("a.conf", fmt.Sprintf(armedConf, members, lines, blocks, priority), 0o644)
	}
	w1.witness(conf(w1, 1))
	n1.solovip(conf(n1, 150))
	n2.solovip(conf(n2, 100))
	b.await(2*time.Minute, "n1 holds, and all is well", func() bool {
		if !n1.has(armedVIP, "") {
			return false
		}
		_, code := n2.command("status")
		return code == 0
	}, n1, n2, w1)
	return b, n1, n2
}

// TestManagementSwitchIsDown: the mesh and the witness are gone, and the holder goes on by votes over the clients' network.
func TestManagementSwitchIsDown(t *testing.T) {
	t.Parallel()
	b, n1, n2 := armedPair(t, "10.72.0", "", "witness {\n endpoints http://10.72.0.13:2379\n}")
	b.run("ip", "-n", b.ns("sw"), "link", "set", "mgmt", "down")
	b.never(8*time.Second, "n1 has let go", func() bool { return !n1.has(armedVIP, "") }, n1, n2)
	allSay([]*machine{n1, n2}, "n1's path to n2 at 10.72.0.12 is dead, but it still reaches n2 over another network")
}

// TestSecondPathKeepsNoDeadHolder: the holder loses the clients and the configured path at once, and still reaches the backup.
func TestSecondPathKeepsNoDeadHolder(t *testing.T) {
	t.Parallel()
	for name, members := range map[string]string{"mesh beside the clients": "10.71.0", "mesh on a network of its own": "10.72.0"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b, n1, n2 := armedPair(t, members, "mesh_network 10.73.0.0/24", "")
			b.await(time.Minute, "both use the third network", func() bool { return n1.told("10.73.0.11") > 0 && n2.told("10.73.0.12") > 0 }, n1, n2)
			b.run("ip", "-n", b.ns("sw"), "link", "set", "pn1", "nomaster")
			b.run("ip", "-n", b.ns("sw"), "link", "set", "mgmtn1", "nomaster")
			b.await(time.Minute, "n2 takes over", func() bool { return n2.has(armedVIP, "") }, n1, n2)
		})
	}
}
