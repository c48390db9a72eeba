package stories_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/lab/cluster"
)

// dropPackets has a host lose a share of the packets that it receives.
func dropPackets(h *cluster.Host, percent int) {
	const rule = "nft 'table inet cable { chain in { type filter hook input priority -50; iif != lo numgen random mod 100 < %d drop; }; }'"
	h.Shell(fmt.Sprintf(rule, percent))
}

// blamedPorts returns the members whose port the host's status says to lose packets.
func blamedPorts(h *cluster.Host) (members []string) {
	is, _ := h.Status()
	for _, p := range slices.Concat(is.Problems, is.Warnings) {
		if p.Kind == health.Loss {
			members = append(members, p.Member)
		}
	}
	return members
}

func TestLossyPortIsNamedAndGetsNoFailback(t *testing.T) {
	t.Parallel()
	c := cluster.New(t, cluster.Config{Mode: arbiter.ModeLease})
	c.Start()
	c.N1.Must("standby", "on", "--yes")
	c.AwaitHolder(c.N2)
	dropPackets(c.N1, 15)
	c.Await("n2 names n1's port", func() bool { return slices.Equal(blamedPorts(c.N2), []string{"n1"}) })
	c.N1.Must("standby", "off")
	c.Never(6*time.Second, "the VIP fails back", func() bool { return c.N1.Has(cluster.VIP) })
	if answer := c.N2.Solovip("ok-to-stop"); answer.Code == 0 {
		t.Errorf("ok-to-stop on the holder says: %s", answer.Text)
	}
	c.N2.PowerOff()
	c.AwaitHolder(c.N1)
}

func TestRestartsNameNoLossyPort(t *testing.T) {
	t.Parallel()
	c := cluster.New(t, cluster.Config{Mode: arbiter.ModeLease})
	c.Start()
	for _, node := range c.Nodes() {
		node.Must("node", "--take-over")
		c.AwaitReady()
	}
	c.N2.Stop()
	c.N2.StartNode()
	c.AwaitReady()
	c.Never(2*time.Second, "a port is blamed", func() bool { return len(blamedPorts(c.N1)) > 0 })
}
