package stories_test

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/testing/needs"
	"github.com/solovip/solovip/lab/cluster"
)

const tracksWeb = "track_script {\nweb\n}\n"

// weightedCheck returns the script web, which fails while the node has the file ill.
func weightedCheck(weight int) string {
	return fmt.Sprintf("vrrp_script web {\nscript \"/usr/bin/test ! -e @DIR@/ill\"\ninterval 1\ntimeout 2\nfall 2\nweight %d\n}\n", weight)
}

// dropAdverts gives both nodes a firewall that drops VRRP, until the returned function is called.
func dropAdverts(tb testing.TB, c *cluster.Cluster) (allow func()) {
	tb.Helper()
	needs.Programs(tb, "nft")
	for _, node := range c.Nodes() {
		node.Shell("nft 'table ip wall { chain in { type filter hook input priority 0; ip protocol 112 drop; }; }'")
	}
	return func() {
		for _, node := range c.Nodes() {
			node.Shell("nft delete table ip wall")
		}
	}
}

// membersSay waits until the status of each member has the text, however its lines are broken.
func membersSay(tb testing.TB, c *cluster.Cluster, text string) {
	tb.Helper()
	for _, member := range append(c.Nodes(), c.W1) {
		c.Await(member.Name+" says: "+text, func() bool { return strings.Contains(oneLine(member.Solovip("status").Text), text) })
	}
}

// TestCheckFailsWithoutAdverts moves a VIP by a weight, and back, while a firewall drops VRRP. All members give the same answers.
func TestCheckFailsWithoutAdverts(t *testing.T) {
	t.Parallel()
	eachMode(t, func(t *testing.T, mode arbiter.Mode) {
		t.Helper()
		c := cluster.New(t, cluster.Config{Mode: mode, Blocks: weightedCheck(-60), Instance: tracksWeb})
		client := c.Client.Visit(cluster.VIP, c.Nodes()...)
		c.Start()
		allow := dropAdverts(t, c)
		membersSay(t, c, "receives no VRRP adverts from n1")
		membersSay(t, c, "failover ready: n2 would serve")

		c.N1.Shell("touch ill")
		c.Await("n2 serves", func() bool { return client.ServedBy(c.N2) })
		const why = "on n1 script web is down (-60)"
		membersSay(t, c, "failover NOT ready: "+why)
		for _, command := range [][]string{{"ok-to-stop"}, {"standby", "on"}, {"handover", "VI_1"}} {
			if answer := c.N2.Solovip(command...); answer.Code == 0 || !strings.Contains(oneLine(answer.Text), why) {
				t.Errorf("%v does not warn: %+v", command, answer)
			}
		}
		if answer := c.N1.Solovip("status", "--ready"); answer.Code == 0 {
			t.Errorf("n1 is ready although its check fails: %s", answer.Text)
		}

		c.N1.Shell("rm ill")
		c.Await("n1 serves again", func() bool { return client.ServedBy(c.N1) })
		membersSay(t, c, "failover ready: n2 would serve")
		allow()
		c.AwaitReady()
	})
}

// TestCommonChecksOutlastADowngrade lets the last release open and rewrite the stored checks. They count afterwards.
func TestCommonChecksOutlastADowngrade(t *testing.T) {
	t.Parallel()
	older := newestRelease(t).path
	c := cluster.New(t, cluster.Config{Mode: arbiter.ModeLease, Blocks: weightedCheck(60), Instance: tracksWeb})
	c.Start()
	c.Await("n1 has stored that the check passes on both", func() bool {
		stored, err := os.ReadFile(c.N1.Path("state/node.json"))
		return err == nil && strings.Contains(string(stored), "common_checks")
	})
	c.N1.Stop()
	c.AwaitHolder(c.N2)
	c.N1.Program = older
	c.N1.StartNode()
	c.AwaitHolder(c.N1) // it has stored a new token
	c.AwaitReady()

	c.N1.Stop()
	c.N1.Shell("touch ill")
	c.N1.Program = ""
	c.N1.StartNode()
	membersSay(t, c, "failover NOT ready: on n1 script web is down")
}
