package stories_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/lab/cluster"
)

func TestSilentIPv6VIPGoesBack(t *testing.T) {
	t.Parallel()
	c := cluster.New(t, cluster.Config{
		Mode:     arbiter.ModeLease,
		Instance: "virtual_ipaddress_excluded {\nfd00::100/64\n}",
		Blocks:   "guard web {\nhealth http://[::1]/ try_vip fd00::100\n}\n",
	})
	for i, node := range c.Nodes() {
		node.Shell(fmt.Sprintf("sysctl -q net.ipv6.conf.all.disable_ipv6=0; ip addr add fd00::%d/64 dev eth0 nodad", i+1))
	}
	checkedNginx.restart(c, c.N1, "listen [::]:80; return 200;")
	checkedNginx.restart(c, c.N2, "listen [::1]:80; return 200;")
	c.Start()
	awaitStatusText(c, c.N1, "answers at [fd00::100]:80 (tested from n1, ")
	awaitStatusText(c, c.N1, "answers at [fd00::100]:80 (tested from n2, ")

	c.N1.Solovip("handover", "VI_1", "--yes")
	awaitOnEachMember(c, health.Down, "probably does not listen on the VIP")
	c.AwaitHolder(c.N1)
	awaitOnEachMember(c, health.Degraded, "solovip guard resume VI_1")
	c.N2.Solovip("guard", "resume", "web") // the name of the guard counts, too
	c.AwaitReady()
}

func TestHolderWithNATDoesNotJudgeItsVIP(t *testing.T) {
	t.Parallel()
	c := checkedCluster(t, checkedNginx, "")
	c.AwaitHolder(c.N1)
	c.N1.Shell("nft 'table ip site { chain in { type nat hook prerouting priority -100; tcp dport 80 redirect to :8080; }; }'")
	awaitStatusText(c, c.N1, "not checked at "+cluster.VIP+":80 from n1: a NAT rule may apply")
	c.N1.Shell("nft 'flush chain ip site in; add rule ip site in tcp dport 81 redirect to :8080; " +
		"add rule ip site in ip daddr 192.0.2.1 dnat to 192.0.2.2'")
	awaitStatusText(c, c.N1, "answers at "+cluster.VIP+":80 (tested from n1, ")
}

// One pair has a check of each kind, and one that fails everywhere. Each of the others moves the VIP all the same.
func TestEachKindOfCheckMovesTheVIP(t *testing.T) {
	t.Parallel()
	const (
		guards = "guard away {\nhealth tcp://127.0.0.1:9\n}\n" +
			"guard moved {\nhealth http://127.0.0.1/\n}\n" +
			"guard tls {\nhealth https://127.0.0.1/\n}\n" +
			"guard port {\nhealth tcp://127.0.0.1:25\n}\n" +
			"guard command {\nhealth \"/usr/bin/curl -fs --noproxy * http://127.0.0.1:81/\"\nhealth_timeout 10\n}\n"
		well = "listen 80; return 301 https://$host/; } server { listen 25; } server { listen 81; return 204; } " +
			"server { listen 443 ssl; ssl_certificate cert; ssl_certificate_key key; return 200;"
	)
	c := cluster.New(t, cluster.Config{Mode: arbiter.ModeLease, Blocks: guards})
	server := checkedNginx
	server.conf = strings.Replace(server.conf, "master_process off;", "", 1) // so that it reloads without a gap
	for _, node := range c.Nodes() {
		node.Shell("openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=web -keyout key -out cert")
		server.restart(c, node, well)
	}
	c.W1.StartWitness()
	c.N1.StartNode()
	c.N2.StartNode()
	c.Await("a node holds", func() bool { return c.N1.Has(cluster.VIP) || c.N2.Has(cluster.VIP) })
	awaitStatusText(c, c.N1, "only a redirect (status 301), which does not test the site. Use: health https://127.0.0.1/;")
	reconfigure := func(node *cluster.Host, settings string) {
		node.Write("server.conf", fmt.Sprintf(server.conf, settings), 0o644)
		node.Shell("kill -HUP $(cat server.pid)")
	}
	for _, fault := range []struct{ from, to, told string }{
		{"return 200", "ssl_reject_handshake on", "probably needs a host name: add virtualhost NAME"},
		{"listen 25", "listen 26", "FAILS at tcp://127.0.0.1:25"},
		{"return 204", "return 503", "FAILS at /usr/bin/curl: exit status 22"},
	} {
		holder, backup := c.N1, c.N2
		if backup.Has(cluster.VIP) {
			holder, backup = backup, holder
		}
		reconfigure(holder, strings.Replace(well, fault.from, fault.to, 1))
		c.AwaitHolder(backup)
		awaitStatusText(c, holder, fault.told)
		reconfigure(holder, well)
	}
}
