package stories_test

import (
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/lab/cluster"
)

// checkFailsWithin is how long a request to a VIP that nobody has needs to count as failed, with the default times.
const checkFailsWithin = 8 * time.Second

// mistypeVIP changes the VIP in the files of the nodes, and loads nothing.
func mistypeVIP(nodes ...*cluster.Host) {
	for _, node := range nodes {
		node.Shell(`cp solovip.conf correct.conf; sed -i 's|\.100/24|.10/24|' solovip.conf`)
	}
}

// awaitOnScreen waits until `solovip status` on a host contains the text, whatever its line breaks are, and returns the whole screen.
func awaitOnScreen(c *cluster.Network, host *cluster.Host, text string) (screen string) {
	c.Await(host.Name+" says: "+text, func() bool {
		screen = oneLine(host.Solovip("status").Text)
		return strings.Contains(screen, text)
	})
	return screen
}

// An edit that `reload --all` has refused stays on the disk. A live upgrade must not load it, not even on the backup.
func TestLiveUpgradeLoadsNoHarmfulEdit(t *testing.T) {
	t.Parallel()
	c := cluster.New(t, cluster.Config{Mode: arbiter.ModeLease})
	c.Start()
	mistypeVIP(c.Nodes()...)
	const harm = "STOPS SERVING " + cluster.VIP
	awaitOnScreen(c.Network, c.N2, harm)
	c.Await("ok-to-stop agrees, and warns of the edit", func() bool {
		answer := c.N2.Solovip("ok-to-stop")
		return answer.Code == 0 && strings.Contains(answer.Text, harm)
	})
	c.AwaitReady()
	for _, node := range []*cluster.Host{c.N2, c.N1} {
		if answer := node.Solovip("node", "--take-over"); answer.Code == 0 || !strings.Contains(answer.Text, harm) {
			t.Fatalf("the live upgrade of %s ends with %d:\n%s", node.Name, answer.Code, answer.Text)
		}
	}
	c.AwaitHolder(c.N1)

	c.N2.Shell("cp correct.conf solovip.conf; echo '# a harmless edit' >>solovip.conf")
	c.N2.Must("node", "--take-over")
}

// A backup that was restarted with a mistyped VIP gets no answer there. That is no outage, and no reason to skip the question.
func TestBackupWithAMistypedVIPReportsNoOutage(t *testing.T) {
	t.Parallel()
	c := checkedCluster(t, checkedNginx, "")
	c.AwaitHolder(c.N1)
	mistypeVIP(c.Nodes()...)
	c.N2.Stop()
	c.N2.StartNode()
	awaitOnScreen(c.Network, c.N2, "has "+cluster.VIP+", so no node is serving")
	c.Never(checkFailsWithin, "the verdict is DOWN", func() bool {
		s, _ := c.N1.Status()
		return s.Verdict == health.Down
	})
	if answer := c.N1.Solovip("reload", "--all"); answer.Code == 0 || !strings.Contains(answer.Text, "clients would lose service") {
		t.Errorf("reload --all ends with %d:\n%s", answer.Code, answer.Text)
	}
	c.AwaitHolder(c.N1)
}

func TestReloadAsksBeforeItTakesAnAddressThatIsInUse(t *testing.T) {
	t.Parallel()
	c := cluster.New(t, cluster.Config{Mode: arbiter.ModeLease})
	c.Start()
	addVIP := func(address string) {
		for _, node := range c.Nodes() {
			node.Shell("test -e correct.conf || cp solovip.conf correct.conf")
			node.Shell(`sed '\|\.100/24|a ` + address + `/24' correct.conf >solovip.conf`)
		}
	}
	addVIP(c.Client.Addr)
	if answer := c.N1.Solovip("reload", "--all"); answer.Code == 0 || !strings.Contains(answer.Text, c.Client.Addr+" is IN USE") {
		t.Errorf("reload --all ends with %d:\n%s", answer.Code, answer.Text)
	}
	if c.N1.Has(c.Client.Addr) {
		t.Fatal("n1 has taken the client's address")
	}

	// The holder already has this address when the backup is asked. It is a member, so that is no conflict.
	const routed = "192.0.2.7"
	addVIP(routed)
	if said := c.N1.Must("reload"); !strings.Contains(said, "is not in any network of eth0") {
		t.Errorf("an address outside the host's networks gets no warning:\n%s", said)
	}
	awaitOnScreen(c.Network, c.N2, "is missing "+routed)
	c.N2.Must("reload", "--all")
}

// The start command of a database has the server's own ID. The guards still run the same service.
func TestStartCommandsMayDifferBetweenNodes(t *testing.T) {
	t.Parallel()
	const guard = "guard db {\nprotects VI_1\nstart \"/bin/sh @DIR@/server\"\nstop /bin/true\nstop_timeout 1\n}\n"
	c := cluster.New(t, cluster.Config{Mode: arbiter.ModeLease, Blocks: guard})
	for i, node := range c.Nodes() {
		node.Write("server", "exec sleep 1000\n", 0o644)
		node.Shell(`sed -i 's|/server"|/server --server-id=` + strings.Repeat("1", i+1) + `"|' solovip.conf`)
	}
	c.Start()
	for _, node := range c.Nodes() {
		node.Shell(`sed -i '\|\.100/24|a 192.0.2.7/32' solovip.conf`)
	}
	c.N1.Must("reload", "--all")
	c.AwaitReady()

	c.N2.Shell(`sed -i '/^guard db/,/^}/d' solovip.conf`)
	c.N2.Must("reload")
	awaitOnScreen(c.Network, c.N1, "n2's configuration is missing db, which is configured on n1")
}
