package stories_test

import (
	"strings"
	"testing"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/testing/needs"
	"github.com/solovip/solovip/lab/cluster"
)

// Clients get nothing from a VIP until its service runs, so that is what `handover` has to report.
func TestHandoverReportsTheService(t *testing.T) {
	t.Parallel()
	const guard = "guard web {\nprotects VI_1\nstart \"/bin/sh @DIR@/server\"\npid_file @DIR@/pid\n" +
		"health \"/usr/bin/test -e @DIR@/healthy\"\n}\n"
	const server = "test ! -e @DIR@/broken || exit 1\necho $$ >@DIR@/pid\nsleep 1\ntouch @DIR@/healthy\nexec sleep 1000\n"
	c := cluster.New(t, cluster.Config{Mode: arbiter.ModeLease, Blocks: guard})
	for _, node := range c.Nodes() {
		node.Write("server", server, 0o644)
	}
	c.Start()

	c.N2.Shell("rm -f healthy")
	c.N1.Must("handover", "--yes")
	if c.N2.Shell("ls healthy || true") == "" {
		t.Error("the command has succeeded before the service was healthy")
	}
	c.AwaitReady()

	c.N1.Shell("touch broken; rm healthy")
	if answer := c.N1.Solovip("handover", "--to", "n1", "--yes"); answer.Code == 0 || !strings.Contains(answer.Text, "did not start") {
		t.Errorf("a handover to a node whose service fails ends with %d:\n%s", answer.Code, answer.Text)
	}
}

// A keepalived that no unit runs is left over from before the join. It needs no permission to take the VIP.
func TestStatusNamesAKeepalivedBesideTheDaemon(t *testing.T) {
	t.Parallel()
	needs.Programs(t, "keepalived")
	c := cluster.New(t, cluster.Config{Mode: arbiter.ModeLease})
	c.Start()
	c.N2.Write("left.conf", "vrrp_instance VI_1 {\ninterface eth0\nvirtual_router_id 51\npriority 1\nvirtual_ipaddress {\n"+
		cluster.VIP+"/24\n}\n}\n", 0o644)
	c.N2.Shell(`keepalived -P -f "$PWD/left.conf" -p "$PWD/main.pid" -r "$PWD/vrrp.pid" >/dev/null 2>&1`)
	screen := awaitOnScreen(c.Network, c.N1, "DEGRADED: n2: keepalived is running alongside solovip")
	c.N2.Shell(advised(t, screen, `kill \d+`))
	c.AwaitReady()
}

func TestStatusNamesARunningDrill(t *testing.T) {
	t.Parallel()
	c := cluster.New(t, cluster.Config{Mode: arbiter.ModeLease})
	c.Start()
	drill := make(chan cluster.Answer, 1)
	go func() {
		drill <- c.N2.Solovip("split", "--yes", "--block", "vrrp", "--peer", c.N1.Addr, "--for", "20s", "-f", c.N2.Path(cluster.ConfFile))
	}()
	screen := awaitOnScreen(c.Network, c.N2, "a split-brain drill is dropping traffic")
	c.N2.Must(strings.Fields(advised(t, screen, `solovip split --end`))[1:]...)
	t.Log((<-drill).Text)
	if said := c.N2.Solovip("status").Text; strings.Contains(said, "drill") {
		t.Errorf("the drill has ended, and the status says:\n%s", said)
	}
}
