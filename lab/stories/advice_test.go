package stories_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/lab/cluster"
)

// TestBrokenStates checks what the members say about a broken cluster. The tests in this file go one step further. They do what the
// status or a command advises, with the commands taken from its output, and check that clients are served afterwards.

// advised returns the first match of the pattern in what solovip has printed. The test ends if the advice is missing.
func advised(t *testing.T, said, pattern string) string {
	t.Helper()
	found := regexp.MustCompile(pattern).FindString(oneLine(said))
	if found == "" {
		t.Fatalf("solovip does not advise %s:\n%s", pattern, said)
	}
	return found
}

func TestAdviceForAHealthPageOnLoopback(t *testing.T) {
	t.Parallel()
	c := checkedCluster(t, checkedNginx, "")
	for _, node := range c.Nodes() {
		checkedNginx.restart(c, node, "listen 127.0.0.1:80; return 200;")
	}
	awaitOnScreen(c.Network, c.W1, "if clients do not use port 80, remove try_vip")
	for _, node := range c.Nodes() {
		node.Shell("sed -i 's/ try_vip//' solovip.conf")
	}
	c.N1.Must("reload", "--all")
	c.AwaitReady()
}

// A rule gives dnsmasq's answers the host's own address. A server that listens on 0.0.0.0, and lets the kernel choose, does the same.
func TestAdviceForAUDPServiceThatAnswersFromTheHostsAddress(t *testing.T) {
	t.Parallel()
	c := checkedCluster(t, checkedDnsmasq, "nopreempt")
	for _, node := range c.Nodes() {
		node.Shell(fmt.Sprintf("nft 'table ip source { chain out { type filter hook output priority 0; "+
			"oifname eth0 udp sport 53 ip saddr set %s; }; }'", node.Addr))
	}
	awaitOnEachMember(c, health.Down, "answers from the host's own address")
	advised(t, c.N1.Solovip("status").Text, "bind it to the VIP instead")
	for _, node := range c.Nodes() {
		node.Shell("nft delete table ip source")
	}
	awaitCheckLine(c, "answers at "+cluster.VIP)
}

func TestAdviceForALinkWithoutMulticast(t *testing.T) {
	t.Parallel()
	c := cluster.New(t, cluster.Config{Mode: arbiter.ModeLease})
	c.Start()
	for _, node := range c.Nodes() {
		node.Shell("nft 'table ip tunnel { chain in { type filter hook input priority 0; ip daddr 224.0.0.0/4 drop; }; }'")
	}
	awaitOnScreen(c.Network, c.N1, "list the other nodes in unicast_peer")
	for node, peer := range map[*cluster.Host]*cluster.Host{c.N1: c.N2, c.N2: c.N1} {
		node.Shell(`sed -i '/virtual_router_id/a unicast_peer {\n` + peer.Addr + `\n}' solovip.conf`)
	}
	c.N1.Must("reload", "--all")
	c.AwaitReady()
}

// A pair gets a witness, and the holder loses power after the backup has joined.
func TestAdviceForAHolderThatDiesBetweenTheJoins(t *testing.T) {
	t.Parallel()
	s := vetoSite(t, false, true)
	s.addClient()
	token := tokenIn(s.must("w1", "init", "n1="+s.addr("n1"), "n2="+s.addr("n2")))
	joined := s.must("n2", "join", "--yes", token)
	s.awaitSaying("n2", "stays in standby mode until n1 has joined")
	s.pullPlug("n1")
	s.awaitSaying("n2", "n1 has not joined the new cluster yet")
	screen := s.shell("n2", "solovip status || true")
	for _, command := range []string{"solovip standby off", "solovip take VI_1"} {
		advised(t, screen, command)
		s.shell("n2", advised(t, joined, command)+" --yes")
	}
	s.await("n2 holds the VIP", s.node("n2").holds)
}

// `solovip join` is typed on both nodes of a pair, and the holder's question is answered only after the backup has joined.
func TestTwoOpenJoinsLeaveAHolder(t *testing.T) {
	t.Parallel()
	s := vetoSite(t, false, true)
	s.addClient()
	token := tokenIn(s.must("w1", "init", "n1="+s.addr("n1"), "n2="+s.addr("n2")))
	s.shell("n1", "mkfifo /run/answer; systemd-run -q sh -c 'solovip join "+token+" <>/run/answer >/srv/said 2>&1; touch /srv/ended'")
	s.await("n1 asks", func() bool { return strings.Contains(s.shell("n1", "cat /srv/said || true"), "[y/N]") })
	s.must("n2", "join", "--yes", token)
	s.shell("n1", "echo y >/run/answer")
	s.await("n1's join has ended", func() bool { return s.shell("n1", "ls /srv/ended 2>/dev/null || true") != "" })
	t.Log(s.written("n1", "/srv/said"))
	s.awaitReady()
}

// `init` is given a wrong address for n2, and that is noticed only after n1 has joined. Later both nodes get new addresses at once,
// as from a DHCP server after a power cut.
func TestAdviceForWrongAndChangedAddresses(t *testing.T) {
	t.Parallel()
	s := bootSite(t, siteNet, siteVIP)
	for name := range siteOctets {
		s.shell(name, "dpkg --force-unsafe-io -i /srv/1.1.0.deb")
	}
	s.addClient()
	token := tokenIn(s.must("w1", "init", "--vip", siteVIP, "n1="+s.addr("n1"), "n2="+siteNet+".99"))
	s.must("n1", "join", "--yes", token)
	refusal := s.shell("n2", "! solovip join --yes "+token+" 2>&1")
	s.shell("n1", strings.ReplaceAll(advised(t, refusal, `solovip member replace NAME NAME [\d.]+`), "NAME", "n2")+" --yes")
	s.must("n2", "join", "--yes", tokenIn(s.shell("w1", advised(t, refusal, "solovip invite"))))
	s.awaitReady()

	moved := map[string]string{"n1": siteNet + ".21", "n2": siteNet + ".22"}
	edit := fmt.Sprintf("sed -i 's/%s$/%s/; s/%s$/%s/' ", s.addr("n1"), moved["n1"], s.addr("n2"), moved["n2"])
	for _, name := range siteNodes {
		s.shell(name, "systemctl stop solovip")
	}
	for _, name := range siteNodes {
		s.shell(name, fmt.Sprintf("ip address flush dev eth0; ip address add %s/24 dev eth0; systemctl start solovip", moved[name]))
		advised(t, s.shell(name, "solovip status 2>&1 || true"), "All nodes have new addresses")
		s.shell(name, edit+"/etc/solovip/cluster.conf; systemctl restart solovip")
	}
	s.await("n1 says DOWN", func() bool { return s.snapshot("n1").Verdict == health.Down })
	advised(t, s.shell("n1", "solovip status || true"), "All nodes have new addresses")

	// The steps of that section of docs/tasks/cluster.md.
	s.shell("n2", "systemctl stop solovip")
	s.shell("w1", "systemctl stop solovip-witness; rm /var/lib/solovip/node.json*; "+edit+"/etc/solovip/solovip.conf")
	s.must("n1", "member", "reset", "--yes")
	s.shell("w1", "systemctl start solovip-witness")
	s.shell("n2", "systemctl start solovip")
	s.awaitReady()
}
