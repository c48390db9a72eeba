package stories_test

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/testing/cluster"
	"github.com/solovip/solovip/internal/testing/load"
	"github.com/solovip/solovip/internal/testing/needs"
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

// lastWithoutRanking returns the program of the last release that has rules of its own for each move.
func lastWithoutRanking(tb testing.TB) string {
	tb.Helper()
	return releaseNumbered(tb, "0.4.0").path
}

// mixedPair is a cluster in which one node ranks, and the other one does not.
type mixedPair struct {
	*cluster.Cluster
	t      *testing.T
	client *cluster.Visitor
}

func startMixedPair(t *testing.T, older string) mixedPair {
	t.Helper()
	const route = "virtual_routes {\n198.51.100.0/24 dev uplink no_track\n}\n"
	c := cluster.New(t, cluster.Config{Mode: arbiter.ModeLease, Blocks: weightedCheck(-60), Instance: tracksWeb + route})
	for _, node := range c.Nodes() {
		node.Shell("ip link add uplink up type veth peer name far; ip link set far up")
		if node.Name == older {
			node.Program = lastWithoutRanking(t)
		}
	}
	c.Start()
	return mixedPair{Cluster: c, t: t, client: c.Client.Visit(cluster.VIP, c.Nodes()...)}
}

// restsOn waits until the node serves. It then has to go on for longer than an unfit holder or a preempting node waits.
func (p mixedPair) restsOn(node *cluster.Host, when string) {
	p.t.Helper()
	p.Await(node.Name+" serves when "+when, func() bool { return p.client.ServedBy(node) })
	since := p.client.Since()
	p.Never(8*time.Second, "the VIP leaves "+node.Name+" when "+when, func() bool { return !p.client.Since().Equal(since) })
}

func (p mixedPair) checkFails() {
	p.N1.Shell("touch ill")
	p.restsOn(p.N2, "the check fails on n1")
	p.N2.Shell("touch ill")
	p.restsOn(p.N1, "the check fails on both")
}

func (p mixedPair) routeIsMissing() {
	p.N1.Shell("ip link set uplink down")
	p.restsOn(p.N2, "n1 lacks the route")
	p.N2.Shell("touch ill")
	p.restsOn(p.N1, "n1 lacks the route, and the check fails on n2")
	p.N2.Shell("ip link set uplink down; rm ill")
	p.restsOn(p.N1, "both lack the route")
}

// advertsAreDropped shows that the VIP ends on the node that ranks, because only that one preempts without adverts.
func (p mixedPair) advertsAreDropped() {
	ranks := p.N1
	if p.N1.Program != "" {
		ranks = p.N2
	}
	allow := dropAdverts(p.t, p.Cluster)
	p.restsOn(p.N1, "adverts are dropped")
	p.N1.Shell("touch ill")
	p.restsOn(ranks, "the check fails on n1")
	p.N1.Shell("rm ill")
	p.restsOn(ranks, "the check passes again")
	allow()
	p.AwaitHolder(p.N1)
}

// TestVIPRestsWhileMixed shows that the rules of two releases do not hand a VIP back and forth, whichever node is preferred.
func TestVIPRestsWhileMixed(t *testing.T) {
	t.Parallel()
	stories := map[string]func(mixedPair){
		"check":   mixedPair.checkFails,
		"route":   mixedPair.routeIsMissing,
		"adverts": mixedPair.advertsAreDropped,
	}
	for name, story := range stories {
		for _, older := range load.Variants("n1", "n2") {
			t.Run(name+"-older-"+older, func(t *testing.T) {
				t.Parallel()
				story(startMixedPair(t, older))
			})
		}
	}
}

// TestCommonChecksOutlastADowngrade lets a release that does not know them open and rewrite the stored checks. They count afterwards.
func TestCommonChecksOutlastADowngrade(t *testing.T) {
	t.Parallel()
	older := lastWithoutRanking(t)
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
