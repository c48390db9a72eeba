package stories_test

import (
	"encoding/base64"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/await"
	"github.com/solovip/solovip/internal/testing/cluster"
	"github.com/solovip/solovip/internal/testing/load"
)

// advised waits until a status gives one remedy and no other, and matches the expression. It returns the submatches.
func advised(t *testing.T, network *cluster.Network, h *cluster.Host, expression string) (match []string) {
	t.Helper()
	var said string
	defer func() {
		if t.Failed() {
			t.Logf("%s says:\n%s", h.Name, said)
		}
	}()
	want := regexp.MustCompile(expression)
	network.Await(h.Name+" advises: "+expression, func() bool {
		said = h.Solovip("status").Text
		match = want.FindStringSubmatch(oneLine(said))
		return match != nil && strings.Count(said, "\n  next  ") == 1
	})
	return match
}

// allAdvise waits until each member gives the same advice.
func allAdvise(t *testing.T, c *cluster.Cluster, expression string) (match []string) {
	t.Helper()
	for _, member := range append(c.Nodes(), c.W1) {
		match = advised(t, c.Network, member, expression)
	}
	return match
}

// TestCauseMistypedVIP: the node whose file has changed is to blame, and only the holder's error is an outage.
func TestCauseMistypedVIP(t *testing.T) {
	t.Parallel()
	c := cluster.New(t, cluster.Config{Mode: arbiter.ModeLease})
	c.Start()
	reloadEdited(c.N1, `s,\.100/,.10/,`)
	advice := allAdvise(t, c, `^DOWN: VI_1 on n1: nobody serves \S+ since n1 .* with (\S+) instead next (?:on n1: )?put (\S+) back`)
	reloadEdited(c.N1, "s,"+advice[1]+"/,"+advice[2]+"/,")
	c.AwaitHolder(c.N1)
	c.AwaitReady()
	reloadEdited(c.N2, `s,\.100/,.10/,`)
	membersName(c, "has 10.95.0.10 instead, which nobody serves")
}

// TestCauseRestoredKey: the witness comes back from a backup that is older than the last change of the mesh key.
func TestCauseRestoredKey(t *testing.T) {
	t.Parallel()
	c := cluster.New(t, cluster.Config{Mode: arbiter.ModeLease})
	first := base64.StdEncoding.EncodeToString([]byte(strings.Repeat("1", 32)))
	second := base64.StdEncoding.EncodeToString([]byte(strings.Repeat("2", 32)))
	for _, member := range append(c.Nodes(), c.W1) {
		member.Write("mesh.key", second+"\nfirst "+first+"\nstep 3\n", 0o600)
		member.Shell(`sed -i "s, key_file .*, key_file $PWD/mesh.key," ` + cluster.ConfFile)
	}
	c.Start()
	c.W1.Stop()
	c.W1.Shell("rm -r state")
	c.W1.Write("mesh.key", first+"\n", 0o600)
	c.W1.StartWitness()
	advice := allAdvise(t, c, `mesh key of w1 is older.* copy the key_file \S+ from (n\d) to w1;`)
	c.W1.Shell("cp ../" + advice[1] + "/mesh.key .")
	c.AwaitReady()
}

// TestCauseHalfMovedNode: the members have agreed on a node's new address, and its file still has the old one.
func TestCauseHalfMovedNode(t *testing.T) {
	t.Parallel()
	c := cluster.New(t, cluster.Config{Mode: arbiter.ModeLease})
	c.Start()
	c.N2.Shell("ip address add 10.95.0.22/24 dev eth0")
	c.N1.Must("member", "replace", "--yes", "n2", "n2", "10.95.0.22")
	advice := allAdvise(t, c, `next (?:on n2: )?write (\S+) into its line of the cluster block, then: systemctl restart solovip`)
	c.N2.Shell("sed -i 's/node n2 .*/node n2 " + advice[1] + "/' " + cluster.ConfFile)
	c.N2.Stop()
	c.N2.StartNode()
	c.AwaitReady()
}

// TestCauseCutOff: a node behind a firewall names one problem, and programs still get all.
func TestCauseCutOff(t *testing.T) {
	t.Parallel()
	c := cluster.New(t, cluster.Config{Mode: arbiter.ModeLease, Blocks: "fencing {\nclear_after 1\n}\n"})
	c.Start()
	c.N1.Shell(wall + "iif eth0 drop; nft add chain inet wall out '{ type filter hook output priority 0; policy drop; }'")
	c.AwaitHolder(c.N2)
	// The wall lets ARP through. n1 says that it cannot tell only until n2 has answered for the VIP.
	advice := advised(t, c.Network, c.N1, `^DOWN: .* This node reaches no other member next .*: (nft list ruleset).*`)
	if strings.Count(advice[0], "solovip take") > 1 {
		t.Error("the forced takeover is offered more than once")
	}
	if s, _ := c.N1.Status(); len(s.Problems) < 4 {
		t.Errorf("the JSON lacks the fencing or an unreachable member: %v", s.Problems)
	}
	if !strings.Contains(c.N1.Shell(advice[1]), "table inet wall") {
		t.Error("the advice does not show the firewall")
	}
	c.N1.Shell(noWall)
	c.AwaitReady()
	c.N2.Shell(wall + "tcp sport 2379 drop")
	allAdvise(t, c, "something drops TCP to port 2379 of w1")
}

// TestCauseOfManyInstances: one failed check is one problem on every member, with the number of its instances.
func TestCauseOfManyInstances(t *testing.T) {
	t.Parallel()
	const track = "track_script {\nchk\n}\n"
	const instance = "vrrp_instance VI_%d {\ninterface eth0\nvirtual_router_id 1%02[1]d\nvirtual_ipaddress {\n10.95.1.%[1]d\n}\n%s}\n"
	blocks := []string{"vrrp_script chk {\nscript \"/usr/bin/test ! -e @DIR@/down\"\ninterval 1\n}\n"}
	for i := 2; i <= 70; i++ {
		blocks = append(blocks, fmt.Sprintf(instance, i, track))
	}
	c := cluster.New(t, cluster.Config{Mode: arbiter.ModeLease, Instance: track, Blocks: strings.Join(blocks, "")})
	c.Start()
	c.N1.Shell("touch down")
	allAdvise(t, c, "^DEGRADED: VI_1 and 69 more on n1: 70 instances are in FAULT because script chk is down")
	for _, node := range c.Nodes() {
		c.Await(node.Name+" has a short status", func() bool { return strings.Count(node.Solovip("status").Text, "\n") < 45 })
	}
	reloadEdited(c.N1, "s/^interval 1/&\\nweight -60/")
	allAdvise(t, c, "^DEGRADED: VI_1 and 69 more on n1: script chk is down")
}

// TestCauseOnPackagedHosts follows the advice on a host that has not joined yet, and then for a witness with a new address.
func TestCauseOnPackagedHosts(t *testing.T) {
	t.Parallel()
	load.Take(t, load.BootedHosts)
	s := &site{t: t, b: newBench(t, "10.97.0"), hosts: map[string]*systemd{}}
	s.client = s.b.machine("c1", 200)
	for name, addr := range siteAddrs {
		s.hosts[name] = s.b.host(t, name, addr, disk(t))
		s.hosts[name].must("hostname", name)
		s.hosts[name].must("dpkg", "-i", "/srv/1.0.0.deb")
	}
	says := func(name, text string) {
		s.await(t, await.Patience, func() string {
			if said := s.firstScreen(name); !strings.Contains(said, text) {
				return name + " does not say " + text + ": " + said
			}
			return ""
		})
	}
	for name, priority := range map[string]string{"lb01": "150", "lb02": "100"} {
		s.do(name + ": mkdir -p /etc/keepalived; cat >" + conf + " <<E\n" + strings.Replace(clusterConf, "PRIORITY", priority, 1) + "E")
	}
	s.hosts["lb01"].must("systemctl", "start", "keepalived")
	s.b.await(await.Patience, "keepalived serves", func() bool { return strings.Contains(s.do("lb01: ip address"), "10.97.0.30") })
	says("lb01", "leave keepalived running if it serves. Run 'solovip init ")
	_, token, _ := strings.Cut(s.do("w1: solovip init lb01=10.97.0.11 lb02=10.97.0.12"), "solovip join ")
	s.hosts["lb02"].must("solovip", "join", "--yes", token)
	s.hosts["lb01"].must("solovip", "join", "--yes", token)
	s.well(t)

	const move = "sed -i s/10.97.0.13/10.97.0.23/ /etc/solovip/*.conf; "
	s.do("w1: systemctl stop solovip-witness; ip address flush dev eth0; ip address add 10.97.0.23/24 dev eth0; " +
		"rm -r /var/lib/solovip/*; " + move + "systemctl restart solovip-witness solovip-enrolment")
	s.do("lb02: " + move + "systemctl restart solovip")
	s.do("lb01: " + move + "systemctl restart solovip")
	says("lb01", "next on w1: solovip renew --force;")
	says("w1", "next solovip renew --force;")
	s.hosts["w1"].must("solovip", "renew", "--force")
	s.well(t)
}
