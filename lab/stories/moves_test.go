package stories_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/lab/cluster"
	"github.com/solovip/solovip/status"
)

// longerThanAFailback is twice VRRP's wait.
const longerThanAFailback = 7 * time.Second

// staysOut waits until status and explain give a reason, and shows that the node does not take the VIP.
func staysOut(c *cluster.Cluster, node *cluster.Host, reason string) {
	for _, command := range []string{"status", "explain VI_1"} {
		c.Await(command+" says: "+reason, func() bool {
			said := node.Solovip(strings.Fields(command)...).Text
			return strings.Contains(strings.Join(strings.Fields(said), " "), reason)
		})
	}
	c.Never(longerThanAFailback, node.Name+" takes the VIP back", func() bool { return node.Has(cluster.VIP) })
}

// TestSecondFailbackWaits lets nginx crash twice on the preferred node. Its wait does not keep that node from a rescue.
func TestSecondFailbackWaits(t *testing.T) {
	t.Parallel()
	nginx := checkedNginx
	c := checkedCluster(t, nginx, "")
	for range 2 {
		c.Await("n1 has the VIP", func() bool { return c.N1.Has(cluster.VIP) })
		killChecked(c, c.N1)
		c.Await("n2 has the VIP", func() bool { return c.N2.Has(cluster.VIP) })
		nginx.restart(c, c.N1, nginx.well)
	}
	staysOut(c, c.N1, "`solovip handover VI_1 --to n1` ends the wait")
	killChecked(c, c.N2)
	c.Await("n2 hands over", func() bool { return c.N1.Has(cluster.VIP) && strings.Contains(c.N2.Log(), "n1 would serve better") })
}

// TestSickServiceFailsItsTrial starts the preferred node with an nginx that answers 503. The node remembers that over a live upgrade.
func TestSickServiceFailsItsTrial(t *testing.T) {
	t.Parallel()
	const guard = `guard web {
    protects VI_1
    start "/usr/sbin/nginx -e nginx.log -p @DIR@ -c server.conf"
    pid_file @DIR@/server.pid
    health http://127.0.0.1/
}
`
	c := cluster.New(t, cluster.Config{Mode: arbiter.ModeLease, Blocks: guard})
	configure := func(node *cluster.Host, settings string) {
		node.Write("server.conf", fmt.Sprintf(checkedNginx.conf, settings), 0o644)
	}
	serves := func(node *cluster.Host) {
		c.Await(node.Name+" serves", func() bool {
			is, answers := node.Status()
			return answers && len(is.Claims) > 0 && is.Claims[0].Guards == status.GuardsRunning
		})
	}
	c.W1.StartWitness()
	for _, node := range c.Nodes() {
		configure(node, checkedNginx.well)
		node.StartNode()
	}
	serves(c.N1)
	c.AwaitReady()
	c.N1.Stop()
	serves(c.N2)

	configure(c.N1, checkedNginx.sick)
	c.N1.StartNode()
	c.Await("the status names the error", func() bool { return strings.Contains(c.N2.Solovip("status", "--json").Text, "status 503") })
	serves(c.N2)
	c.N1.Must("node", "--take-over")
	staysOut(c, c.N1, "tries once more")

	configure(c.N1, checkedNginx.well)
	if said := c.N2.Solovip("guard", "resume", "VI_1"); said.Code == 0 || !strings.Contains(said.Text, "have failed on n1") {
		t.Errorf("on the wrong node the command says %+v", said)
	}
	c.N1.Must("guard", "resume", "VI_1")
	serves(c.N1)
}
