package stories_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/lab/cluster"
)

// membersName waits until the status of each member has the text.
func membersName(c *cluster.Cluster, text string) {
	for _, member := range append(c.Nodes(), c.W1) {
		c.Await(member.Name+" says: "+text, func() bool { return strings.Contains(member.Solovip("status", "--json").Text, text) })
	}
}

// reloadEdited applies a command of sed to the configuration of a node.
func reloadEdited(node *cluster.Host, edit string) {
	node.Shell("sed -i '" + edit + "' " + cluster.ConfFile)
	node.Must("node", "--reload")
}

// TestCauseStrictMode: a VIP that answers nobody is a problem, unless no_accept asks for that.
func TestCauseStrictMode(t *testing.T) {
	t.Parallel()
	c := cluster.New(t, cluster.Config{Mode: arbiter.ModeQuorum, Instance: "strict_mode on\nno_accept"})
	c.Start()
	reloadEdited(c.N2, "/no_accept/d")
	membersName(c, "vrrp_strict drops every packet")
	reloadEdited(c.N2, "/strict_mode/d")
	c.AwaitReady()
}

// TestCauseNotifyFails: a script is named beforehand if it cannot run, and afterwards if it has failed. Its secrets stay on its host.
func TestCauseNotifyFails(t *testing.T) {
	t.Parallel()
	c := cluster.New(t, cluster.Config{Mode: arbiter.ModeQuorum, Instance: `notify_master "@DIR@/promote hunter2"`})
	c.N1.Write("promote", "#!/bin/sh\necho $1; echo $1 >&2; exit 7\n", 0o755)
	c.W1.StartWitness()
	c.N1.StartNode()
	c.N2.StartNode()
	membersName(c, "has failed with exit status 7")
	membersName(c, "promote cannot be run")
	if said := c.W1.Solovip("status", "--json").Text; strings.Contains(said, "hunter2") {
		t.Errorf("the password has left its host:\n%s", said)
	}
	c.N2.Write("promote", "#!/bin/sh\n", 0o755)
	c.N1.Must("node", "--reload")
	c.AwaitReady()
	reloadEdited(c.N2, `/notify_master/s/"//g`) // the argument becomes a user
	membersName(c, "is ignored")
}

// TestCauseNotifyWaits: a script for MASTER that goes on running is no problem until it delays the one for BACKUP.
func TestCauseNotifyWaits(t *testing.T) {
	t.Parallel()
	c := cluster.New(t, cluster.Config{Mode: arbiter.ModeQuorum, Instance: "notify_master @DIR@/serve\nnotify_backup /bin/true"})
	c.N1.Shell("mkfifo end")
	c.N1.Write("serve", "#!/bin/sh\nread line <"+c.N1.Path("end")+"\nexit 1\n", 0o755)
	c.N2.Write("serve", "#!/bin/sh\n", 0o755)
	c.Start()
	reloadEdited(c.N1, "s/priority .*/priority 10/")
	membersName(c, "the notify script for BACKUP is waiting")
	c.N1.Shell("echo >end")
	c.AwaitReady()
}

const forwardedConf = "virtual_server fwmark 1 {\nlb_kind %s\nreal_server %s 80 {\n}\n}\n"

// TestCauseForwardingInTheStatus: the status follows the host's settings without a reload.
func TestCauseForwardingInTheStatus(t *testing.T) {
	t.Parallel()
	const text = "IP forwarding is off"
	c := cluster.New(t, cluster.Config{Mode: arbiter.ModeQuorum, Blocks: fmt.Sprintf(forwardedConf, "NAT", "10.95.0.200")})
	c.N1.Shell("sysctl -w net.ipv4.ip_forward=1")
	c.N2.Shell("sysctl -w net.ipv4.ip_forward=0")
	c.W1.StartWitness()
	c.N1.StartNode()
	c.N2.StartNode()
	membersName(c, text)
	c.N2.Shell("sysctl -w net.ipv4.ip_forward=1")
	c.Await("the problem ends", func() bool { return !strings.Contains(c.N1.Solovip("status", "--json").Text, text) })
}

// TestCauseForwardingBeforehand: config check and lvs check name what each method needs, and nothing else.
func TestCauseForwardingBeforehand(t *testing.T) {
	t.Parallel()
	b := newBench(t, "10.87.9")
	m := b.machine("d", 11)
	typed(m, "sysctl -w net.ipv4.ip_forward=0 net.ipv6.conf.all.forwarding=0; ip link set lo up; ip route flush exact 0/0; "+
		"ip route add 10.5.0.0/16 via 10.87.9.1; ip route add blackhole 10.8.0.0/16; "+
		"ip address add fd87::11/64 dev eth0 nodad; ip route add fd88::/64 via fd87::1")
	instance := fmt.Sprintf(lackConf, 100, "virtual_ipaddress {\n10.5.1.1/24\n}\nvirtual_routes {\n10.7.0.0/24 via 10.5.1.2\n}")
	for _, tt := range []struct{ method, server, sysctl, want string }{
		{"DR", "10.87.9.21", "", ""},
		{"DR", "10.5.0.21", "", "a router is in between"},
		{"DR", "fd88::21", "", "a router is in between"},
		{"DR", "10.5.1.21", "", ""}, // on the network of the VIP
		{"TUN", "10.5.0.21", "", ""},
		{"TUN", "10.6.0.21", "", "no route"},
		{"TUN", "10.8.0.21", "", "no route"},
		{"TUN", "10.7.0.21", "", ""},  // by the virtual route
		{"NAT", "10.87.9.11", "", ""}, // the director itself
		{"NAT", "10.87.9.21", "", "net.ipv4.ip_forward=1"},
		{"NAT", "10.5.1.21", "", "net.ipv4.ip_forward=1"},
		{"NAT", "10.87.9.21", "net.ipv4.conf.eth0.forwarding=1", ""},
		{"NAT", "10.87.9.21", "net.ipv4.ip_forward=1 net.ipv4.conf.eth0.forwarding=0", "eth0/forwarding=1"},
		{"NAT", "fd87::21", "", "net.ipv6.conf.all.forwarding=1"},
		{"NAT", "fd87::21", "net.ipv6.conf.all.forwarding=1", ""},
	} {
		if tt.sysctl != "" {
			typed(m, "sysctl -w "+tt.sysctl)
		}
		file := m.write("a.conf", instance+fmt.Sprintf(forwardedConf, tt.method, tt.server), 0o644)
		for _, command := range []string{"config", "lvs"} {
			said := typed(m, fmt.Sprintf("%s %s check %s && echo exit 0 || echo exit $?", underTest(t).path, command, file))
			warns := strings.Contains(said, "real server "+tt.server)
			exit := "exit 0"
			if warns && command == "lvs" {
				exit = "exit 1"
			}
			if warns != (tt.want != "") || !strings.Contains(said, tt.want) || !strings.Contains(said, exit) {
				t.Errorf("%s check with %v:\n%s", command, tt, said)
			}
		}
	}
}
