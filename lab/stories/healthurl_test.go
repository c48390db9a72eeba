package stories_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/lab/cluster"
)

// checkedProgram is a real server, and how to make it answer with an error.
type checkedProgram struct {
	url   string
	start string // it reads server.conf, and writes server.pid
	conf  string // with a verb for well or sick
	well  string
	sick  string
	error string // that the status gives then
}

const urlSecret = "hunter2"

var (
	checkedNginx = checkedProgram{
		url:   "http://me:" + urlSecret + "@127.0.0.1/up?x=" + urlSecret,
		start: `nginx -e nginx.log -p "$PWD" -c server.conf`,
		conf:  "master_process off; pid server.pid; events {} http { access_log off; server { %s } }\n",
		well:  "listen 80; return 200;", sick: "listen 80; return 503;", error: "status 503",
	}
	checkedHAProxy = checkedProgram{
		url:   "http://127.0.0.1/up",
		start: "haproxy -D -n 100 -p server.pid -f server.conf",
		conf:  "frontend f\n mode http\n timeout client 5s\n bind :80\n monitor-uri /up\n monitor fail if %s\n",
		well:  "FALSE", sick: "TRUE", error: "status 503",
	}
	checkedDnsmasq = checkedProgram{
		url:   "dns://127.0.0.1/www.example.test",
		start: `dnsmasq -C server.conf -x "$PWD/server.pid"`,
		conf:  "no-resolv\nno-hosts\n%s\n",
		well:  "address=/www.example.test/192.0.2.1", error: "REFUSED",
	}
)

// restart ends the program on a node if it runs, and starts it with these settings.
func (p checkedProgram) restart(c *cluster.Cluster, node *cluster.Host, settings string) {
	killChecked(c, node)
	node.Write("server.conf", fmt.Sprintf(p.conf, settings), 0o644)
	node.Shell(p.start + " >server.log 2>&1 || { cat server.log; exit 1; }")
	c.Await("the server has written its ID", func() bool { return node.Shell("cat server.pid || true") != "" })
}

func killChecked(c *cluster.Cluster, node *cluster.Host) {
	node.Shell("if [ -e server.pid ]; then kill -KILL $(cat server.pid); rm server.pid; fi")
	c.Await("its port is free", func() bool { return node.Shell("ss -Htuln sport = :80 or sport = :53") == "" })
}

// checkedCluster starts a cluster whose nodes both run the program.
func checkedCluster(t *testing.T, p checkedProgram, instance string) *cluster.Cluster {
	t.Helper()
	guard := "guard service {\nhealth " + p.url + " try_vip\n}\n"
	c := cluster.New(t, cluster.Config{Mode: arbiter.ModeLease, Blocks: guard, Instance: instance})
	for _, node := range c.Nodes() {
		p.restart(c, node, p.well)
	}
	c.W1.StartWitness()
	c.N1.StartNode()
	c.N2.StartNode()
	c.AwaitReady()
	return c
}

// awaitOnEachMember waits until the status of each member has this verdict and this text.
func awaitOnEachMember(c *cluster.Cluster, verdict health.Verdict, text string) {
	for _, member := range []*cluster.Host{c.N1, c.N2, c.W1} {
		c.Await(fmt.Sprintf("%s says %v: %s", member.Name, verdict, text), func() bool {
			said := strings.Join(strings.Fields(member.Solovip("status").Text), " ")
			return strings.HasPrefix(said, strings.ToUpper(verdict.String())) && strings.Contains(said, text)
		})
	}
}

func awaitCheckLine(c *cluster.Cluster, line string) {
	for _, node := range c.Nodes() {
		c.Await(node.Name+" shows: "+line, func() bool { return strings.Contains(node.Solovip("status").Text, line) })
	}
}

func TestHealthURLMovesTheVIP(t *testing.T) {
	t.Parallel()
	for name, p := range map[string]checkedProgram{"nginx": checkedNginx, "haproxy": checkedHAProxy, "dnsmasq": checkedDnsmasq} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := checkedCluster(t, p, "nopreempt")
			for _, fault := range []struct {
				stage func(*cluster.Host)
				error string
			}{
				{func(h *cluster.Host) { killChecked(c, h) }, "connection refused"},
				{func(h *cluster.Host) { h.Shell("kill -STOP $(cat server.pid)") }, "no answer in time"},
				{func(h *cluster.Host) { p.restart(c, h, p.sick) }, p.error},
			} {
				holder, backup := c.N1, c.N2
				if backup.Has(cluster.VIP) {
					holder, backup = backup, holder
				}
				fault.stage(holder)
				c.AwaitHolder(backup)
				awaitOnEachMember(c, health.Degraded, "("+fault.error+")")
				awaitCheckLine(c, "answers at "+cluster.VIP)
				told := holder.Solovip("status", "--json").Text + holder.Shell("cat state/events/*") + holder.Log()
				if strings.Contains(told, urlSecret) {
					t.Fatalf("the password is in:\n%s", told)
				}
				p.restart(c, holder, p.well)
				c.AwaitReady()
			}
		})
	}
}

func TestBackupTriesTheVIP(t *testing.T) {
	t.Parallel()
	c := checkedCluster(t, checkedNginx, "")
	answers := "answers at " + cluster.VIP + ":80 (tested from n2, "
	awaitCheckLine(c, answers)

	c.N1.Shell("nft 'table ip wall { chain in { type filter hook input priority 0; iifname eth0 tcp dport 80 drop; }; }'")
	// If one of n2's requests was lost while the cluster started, n2 suspects packet loss for this long before it calls the VIP down.
	const suspectsLoss = 30 * time.Second
	cluster.Happens(suspectsLoss, func() bool {
		s, _ := c.N2.Status()
		return s.Verdict == health.Down
	})
	awaitOnEachMember(c, health.Down, "A firewall probably blocks the port")
	if !c.N1.Has(cluster.VIP) {
		t.Error("what the backup has found has moved the VIP")
	}
	c.N1.Shell("nft delete table ip wall")
	awaitCheckLine(c, answers)

	// As on a real server of direct routing. The backup's own nginx would answer.
	c.N2.Shell("echo 1 >/proc/sys/net/ipv4/conf/all/arp_ignore; ip addr add " + cluster.VIP + "/32 dev lo")
	awaitCheckLine(c, "not checked at "+cluster.VIP+":80 from n2")
	c.N2.Shell("ip addr del " + cluster.VIP + "/32 dev lo")
	awaitCheckLine(c, answers)

	// The VIP now answers nobody, so n2 gets a try although it has never held the VIP.
	checkedNginx.restart(c, c.N1, "listen 127.0.0.1:80; return 200;")
	awaitOnEachMember(c, health.Down, "probably does not listen on the VIP")
	c.AwaitHolder(c.N2)
}

// The service does not run on the backup, which is ready all the same.
func TestHealthURLOfAGuardedService(t *testing.T) {
	t.Parallel()
	const guard = `guard web {
    protects VI_1
    start "/usr/sbin/nginx -e nginx.log -p @DIR@ -c server.conf"
    pid_file @DIR@/server.pid
    health http://127.0.0.1/ try_vip
    restart 0
}
`
	c := cluster.New(t, cluster.Config{Mode: arbiter.ModeLease, Blocks: guard})
	for _, node := range c.Nodes() {
		node.Write("server.conf", fmt.Sprintf(checkedNginx.conf, "listen 80; if (-f @DIR@/sick) { return 503; } return 200;"), 0o644)
	}
	c.Start()
	awaitCheckLine(c, "answers at "+cluster.VIP+":80 (tested from n2, ")
	c.N1.Write("sick", "", 0o644)
	c.AwaitHolder(c.N2)
	awaitOnEachMember(c, health.Degraded, "http://127.0.0.1/ fails (status 503)")
}
