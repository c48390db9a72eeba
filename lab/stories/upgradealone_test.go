package stories_test

import (
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/testing/load"
	"github.com/solovip/solovip/lab/cluster"
)

// The holder lives by the vote of the backup. A live upgrade of the holder keeps its VIPs in both directions, including one with
// preferred_lft. The backup can be upgraded only once the witness is back.
func TestUpgradeWhileTheWitnessIsAway(t *testing.T) {
	t.Parallel()
	load.Take(t, load.Exclusive)
	old := newestRelease(t)
	next := underTest(t)
	eachMode(t, func(t *testing.T, mode arbiter.Mode) {
		c := cluster.New(t, cluster.Config{Mode: mode, Blocks: "fencing {\nclear_after 1\n}\n", Instance: preferredVIP})
		install := func(h *cluster.Host, p program) {
			h.Program = h.Path("solovip")
			h.Shell("cp " + p.path + " next; mv next solovip")
		}
		change := func(node *cluster.Host, p program) {
			t.Helper()
			install(node, p)
			said := node.Must("node", "--take-over")
			if strings.Contains(said, "this node lost") {
				t.Errorf("%s changes to %v: %s", node.Name, p, said)
			}
			c.Never(4*time.Second, node.Name+" runs "+p.String()+", and the VIP is off", func() bool { return !c.N1.Has(cluster.VIP) })
		}
		for _, h := range append(c.Nodes(), c.W1) {
			install(h, old)
		}
		c.Start()
		c.W1.Stop()
		c.Never(4*time.Second, "the VIP is off without the witness", func() bool { return !c.N1.Has(cluster.VIP) })
		change(c.N1, next)
		change(c.N1, old)
		change(c.N1, next)
		install(c.N2, next)
		c.Await("n2 knows that it is needed", func() bool { return c.N2.Solovip("ok-to-stop").Code != 0 })
		if answer := c.N2.Solovip("node", "--take-over"); !strings.Contains(answer.Text, "n1 needs this node's vote") {
			t.Errorf("the upgrade of the last voter is not refused: %s", answer.Text)
		}
		install(c.W1, next)
		c.W1.StartWitness()
		c.Await("n2 is upgraded", func() bool { return c.N2.Solovip("node", "--take-over").Code == 0 })
		c.AwaitReady()
	})
}
