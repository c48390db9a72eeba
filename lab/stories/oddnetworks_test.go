package stories_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/lab/cluster"
)

// The stories in this file set a cluster up on networks on which keepalived works, although they are not quite as they should be.

// With IPv6 the holder opens its connections from the VIP, which is its newest address. The witness refuses such a request, or its
// firewall, which admits only the members, drops it.
func TestHolderThatSendsFromTheVIPJoins(t *testing.T) {
	t.Parallel()
	const vip = "fd96::100"
	s := bootSite(t, siteNet, vip)
	for name, octet := range siteOctets {
		s.shell(name, fmt.Sprintf("dpkg --force-unsafe-io -i /srv/1.1.0.deb; ip address add fd96::%d/64 dev eth0 nodad", octet))
	}
	for name, priority := range map[string]int{"n1": 150, "n2": 100} {
		s.put(name, "/etc/keepalived/keepalived.conf", strings.Replace(siteInstance("VI_1", 100, priority), siteVIP+"/24", vip+"/64", 1))
		s.shell(name, "systemctl start keepalived")
	}
	s.await("keepalived on n1 sends from the VIP", func() bool {
		return strings.Contains(s.shell("n1", "ip route get fd96::13"), "src "+vip) && !s.node("n2").holds()
	})
	s.copyTo("w1", newestRelease(t).path, "/usr/bin/solovip")

	said, err := s.node("n1").solovip("join", "--yes", tokenIn(s.must("w1", "init", "n1=fd96::21", "n2=fd96::12")))
	if err == nil || !strings.Contains(said, "member replace NAME NAME fd96::11") {
		t.Fatalf("with a mistyped address, join does not advise the host's own one: %v\n%s", err, said)
	}
	s.shell("w1", "rm /etc/solovip/solovip.conf")
	token := tokenIn(s.must("w1", "init", "n1=fd96::11", "n2=fd96::12"))
	s.must("n2", "join", "--yes", token)
	s.shell("w1", "nft 'table ip6 wall { chain in { type filter hook input priority 0; ip6 saddr "+vip+" meta l4proto tcp drop; }; }'")
	s.must("n1", "join", "--yes", token)
	s.awaitHolder("n1")
	s.awaitReady()
}

// A node that has moved still has a certificate for its former address, so the witness recognises it only by the source of its request.
func TestMovedNodeRenewsFromItsNewAddress(t *testing.T) {
	t.Parallel()
	s := freshSite(t)
	token := tokenIn(s.must("w1", s.initWith("--vip "+siteVIP)...))
	for _, name := range siteNodes {
		s.must(name, "join", "--yes", token)
	}
	s.awaitReady()
	s.refuses("n1", "is a VIP", "member", "replace", "n2", "n2", siteVIP)
	s.refuses("n1", "is a VIP", "member", "add", "--yes", "n3", siteVIP)
	s.refuses("w1", "is a VIP", "invite", "n3="+siteVIP)

	moved := siteNet + ".22"
	s.shell("n2", "solovip standby on --yes; ip address add "+moved+"/24 dev eth0") // the kernel still prefers the former address
	s.must("n1", "member", "replace", "--yes", "n2", "n2", moved)
	s.shell("n2", fmt.Sprintf("sed -i s/%s/%s/ /etc/solovip/cluster.conf", s.addr("n2"), moved))
	s.shell("n2", "systemctl restart solovip; solovip standby off")
	s.awaitReady()
	s.must("n2", "renew", "--force")
}

// The path to the witness drops packets above 1400 bytes, and tells nobody.
func TestWrongMTUOnThePathToTheWitness(t *testing.T) {
	t.Parallel()
	s := freshSite(t)
	for name := range siteOctets {
		s.shell(name, "ip link set eth0 gso_max_segs 1") // or the switch would see several segments as one large packet
	}
	s.b.run("ip", "netns", "exec", s.b.ns("sw"), "nft", `table bridge tunnel { chain forward { type filter hook forward priority 0; `+
		`iifname "pw1" meta length > 1400 drop; oifname "pw1" meta length > 1400 drop; }; }`)
	token := tokenIn(s.must("w1", s.initWith("--vip "+siteVIP+" --check http://127.0.0.1/")...))

	s.shell("n1", "rm /usr/sbin/keepalived")
	said := s.must("n1", "join", token)
	if !strings.Contains(said, "Nothing was started") || !strings.Contains(said, "--yes") {
		t.Errorf("without a terminal, join says:\n%s", said)
	}
	if said += s.must("n1", "join", "--yes", token); strings.Contains(said, "keepalived") {
		t.Errorf("on a host without keepalived, join says:\n%s", said)
	}
	s.awaitHolder("n1")
	s.must("n2", "join", "--yes", token)
	s.must("n2", "renew", "--force")
	s.awaitReady()
	s.must("w1", "explain") // the answer is too long for a packet
	s.pullPlug("n1")
	s.awaitServed("the holder has lost power", "n2")
}

// A firewall lets the mesh's UDP through, but not its TCP. The reports of a node with failing checks no longer fit into a packet.
func TestLongReportsPassAFirewallThatDropsTCP(t *testing.T) {
	t.Parallel()
	var guards strings.Builder
	for i := range 4 {
		fmt.Fprintf(&guards, "guard page_%d {\nhealth http://127.0.0.1/a/long/path/to/the/page/number/%[1]d try_vip\n}\n", i)
	}
	c := cluster.New(t, cluster.Config{Mode: arbiter.ModeLease, Blocks: guards.String()})
	for _, member := range []*cluster.Host{c.N1, c.N2, c.W1} {
		member.Shell("nft 'table inet wall { chain in { type filter hook input priority 0; tcp dport 7946 drop; }; }'")
	}
	for _, node := range c.Nodes() {
		checkedNginx.restart(c, node, checkedNginx.well)
	}
	c.Start()
	checkedNginx.restart(c, c.N1, "listen 80; return 503;")
	c.AwaitHolder(c.N2)
	awaitOnEachMember(c, health.Degraded, "503")
	expectAnswer(t, c.W1, "explain", 0, "n2 holds VI_1")
	expectAnswer(t, c.N1, "reload --all", 0)
	c.Await("the log names the closed port", func() bool { return strings.Contains(c.N1.Log(), "open mesh_port for TCP") })
}
