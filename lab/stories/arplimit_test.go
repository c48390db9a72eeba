package stories_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/lab/cluster"
)

// TestRouterLimitsARP: the router drops the holder's requests, while the nodes reach each other on that link. Nothing moves, and
// both the node that gets answers and the one that gets none ask once in 5 s.
func TestRouterLimitsARP(t *testing.T) {
	t.Parallel()
	c := cluster.New(t, cluster.Config{Mode: arbiter.ModeQuorum})
	router := c.Add("r1", 1)
	for _, node := range c.Nodes() {
		node.Shell("ip route add default via " + router.Addr)
	}
	c.Start()
	router.Shell(fmt.Sprintf(`nft 'table arp limits { counter n1 {}; counter n2 {}; chain in { type filter hook input priority 0;
		arp daddr ip != %s accept; arp saddr ip %s counter name n1 drop; arp saddr ip %s counter name n2; }; }'`,
		router.Addr, c.N1.Addr, c.N2.Addr))
	began := time.Now()
	c.Never(22*time.Second, "the VIP moves", func() bool { return !c.N1.Has(cluster.VIP) })
	c.AwaitReady()
	for _, node := range c.Nodes() {
		var sent int
		counter := router.Shell("nft list counter arp limits " + node.Name + " | grep -o 'packets.*'")
		if _, err := fmt.Sscanf(counter, "packets %d", &sent); err != nil {
			t.Fatal(err)
		}
		const burst = 3 // of the start, or because a busy machine has held up the peer
		took := time.Since(began)
		t.Logf("%s has sent %d requests in %v", node.Name, sent, took)
		if most := int(took/(5*time.Second)) + 1 + burst; sent == 0 || sent > most {
			t.Errorf("%s should have sent 1 to %d", node.Name, most)
		}
	}
}
