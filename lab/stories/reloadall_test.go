package stories_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/lab/cluster"
)

// Each node holds a VIP. A VIP, a check and a guard are added, each by one command, and nothing moves.
func TestReloadAll(t *testing.T) {
	t.Parallel()
	network := strings.TrimSuffix(cluster.VIP, "100")
	c := cluster.New(t, cluster.Config{Mode: arbiter.ModeLease})
	add := func(h *cluster.Host, text string) {
		h.Write(cluster.ConfFile, h.Shell("cat "+cluster.ConfFile)+"\n"+text, 0o644)
	}
	for i, node := range c.Nodes() {
		const second = "vrrp_instance VI_2 {\ninterface eth0\nvirtual_router_id 52\npriority %d\nvirtual_ipaddress {\n%s102/24\n}\n}\n"
		add(node, fmt.Sprintf(second, 100+50*i, network))
		checkedNginx.restart(c, node, checkedNginx.well)
	}
	c.Start()
	c.Await("n2 has its VIP", func() bool { return c.N2.Has(network + "102") })
	c.AwaitReady()
	before, _ := c.N1.Status()
	expectAnswer(t, c.W1, "reload --all", 1, "is a witness")
	expectAnswer(t, c.N1, "reload --all", 0, "n1 was skipped", "n2 was skipped")

	const guard = `guard job {
    protects VI_2
    start "/usr/bin/touch @DIR@/job"
    stop "/usr/bin/rm -f @DIR@/job"
    status "/usr/bin/test -e @DIR@/job"
}
`
	for _, edit := range []func(*cluster.Host){
		func(h *cluster.Host) { h.Shell("sed -i '/102.24/a " + network + "103/24' " + cluster.ConfFile) },
		func(h *cluster.Host) {
			add(h, "guard web {\nhealth "+checkedNginx.url+" try_vip\nhealth_timeout 5\n}\n")
		},
		func(h *cluster.Host) { add(h, guard) },
	} {
		edit(c.N1)
		expectAnswer(t, c.N2, "reload --all --yes", 1, "would differ", "n1 was not reloaded")
		edit(c.N2)
		expectAnswer(t, c.N2, "reload --all", 0, "n1 was reloaded", "n2 was reloaded")
	}
	c.AwaitReady()
	after, _ := c.N1.Status()
	for i, claim := range after.Claims {
		if claim.Token != before.Claims[i].Token {
			t.Errorf("%s has moved", claim.Name)
		}
	}

	for _, node := range c.Nodes() {
		node.Shell("sed -i /103.24/d " + cluster.ConfFile)
	}
	add(c.N2, urlSecret+"\n") // a warning quotes it, but not to another node
	expectAnswer(t, c.N1, "reload --all", 1, "STOPS SERVING "+network+"103", "--yes")
	expectAnswer(t, c.N1, "reload --all --yes", 0, "n2 was reloaded")

	for _, node := range c.Nodes() {
		add(node, "virtual_server "+cluster.VIP+" 81 {\nlb_kind NAT\nreal_server "+c.N2.Addr+" 80 {\nTCP_CHECK {\n}\n}\n}\n")
	}
	expectAnswer(t, c.N1, "reload --all", 0)
	c.N1.Shell("sed -i '/real_server/s/ 80 / 88 /' " + cluster.ConfFile)
	expectAnswer(t, c.N1, "reload --all", 1, "none of its real servers passes")

	c.N2.PowerOff()
	expectAnswer(t, c.N1, "reload --all", 1, "n2 does not answer", "`solovip reload` on each node")
}
