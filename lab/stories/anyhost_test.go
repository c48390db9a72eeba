package stories_test

import (
	"strings"
	"testing"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/lab/cluster"
)

// expectAnswer types a command, and checks its exit code and parts of what it prints. No command may print the password hunter2.
func expectAnswer(t *testing.T, h *cluster.Host, command string, code int, parts ...string) {
	t.Helper()
	answer := h.Solovip(strings.Fields(command)...)
	t.Logf("%s$ solovip %s\n%s", h.Name, command, answer.Text)
	if answer.Code != code || strings.Contains(answer.Text, "hunter") {
		t.Fatalf("exit code %d, want %d and no password", answer.Code, code)
	}
	for _, part := range parts {
		if !strings.Contains(strings.Join(strings.Fields(answer.Text), " "), part) {
			t.Fatalf("that lacks %q", part)
		}
	}
}

// awaitStatusText waits until the host's status has the text, wherever its lines are broken.
func awaitStatusText(c *cluster.Cluster, h *cluster.Host, text string) {
	c.Await("the status of "+h.Name+" has "+text, func() bool {
		return strings.Contains(strings.Join(strings.Fields(h.Solovip("status").Text), " "), text)
	})
}

// TestAnyHostWillDo operates a cluster from its backup, and asks its witness.
func TestAnyHostWillDo(t *testing.T) {
	t.Parallel()
	c := cluster.New(t, cluster.Config{Mode: arbiter.ModeLease})
	c.Start()
	awaitStatusText(c, c.W1, "VI_1 n1 "+cluster.VIP)
	expectAnswer(t, c.W1, "explain", 0, "n1 holds VI_1", "n2 is next in line")
	expectAnswer(t, c.W1, "explain VI_1 --if-lost n1 --json", 0, `"holder": "n2"`)
	expectAnswer(t, c.W1, "explain VI_9", 2, "VI_1")
	expectAnswer(t, c.W1, "fence why", 0, "held by n1")
	expectAnswer(t, c.W1, "member list", 0, "mode lease", c.N2.Addr+" reachable", "this witness")
	expectAnswer(t, c.W1, "handover --to n2 --yes", 1, "runs a witness")

	expectAnswer(t, c.N2, "handover --yes", 1, "this node does not hold VI_1")
	expectAnswer(t, c.N2, "handover --to w1", 1, "the nodes are: n1, n2")
	expectAnswer(t, c.N2, "handover --to n1 --yes", 0, "n1 already holds VI_1")
	expectAnswer(t, c.N2, "handover --to n2", 2, "VI_1 will move from n1 to n2")
	expectAnswer(t, c.N2, "handover --to n2 --yes", 0, "VI_1 is held by n2")
	c.AwaitHolder(c.N2)
	c.AwaitReady()
	for _, node := range c.Nodes() {
		expectAnswer(t, node, "handover --to n2", 0, "n2 already holds VI_1")
	}
	c.N2.PowerOff()
	expectAnswer(t, c.N1, "handover --to n2 --yes", 1) // a silent holder is no success
}

// TestReloadCommand edits the file of the holder in ways that are broken, need a restart, are mistaken, and are right.
func TestReloadCommand(t *testing.T) {
	t.Parallel()
	c := cluster.New(t, cluster.Config{Mode: arbiter.ModeQuorum, Instance: "authentication {\nauth_type PASS\nauth_pass hunter2\n}"})
	c.Start()
	original := c.N1.Shell("cat " + cluster.ConfFile)
	edit := func(pairs ...string) {
		c.N1.Write(cluster.ConfFile, strings.NewReplacer(pairs...).Replace(original), 0o644)
	}

	edit("key_file", "keyfile")
	for _, h := range []*cluster.Host{c.N1, c.W1} {
		awaitStatusText(c, h, "At its next start, solovip would reject the file")
	}
	expectAnswer(t, c.N1, "status", 3)
	expectAnswer(t, c.N1, "reload", 1, cluster.ConfFile+":5:")
	edit("cluster edge", "cluster other")
	expectAnswer(t, c.N1, "reload --dry-run", 1, "systemctl restart solovip")
	edit("interface eth0", "interface eht0")
	expectAnswer(t, c.N1, "reload --dry-run", 0, "has no interface eht0")
	edit(cluster.VIP, cluster.VIP+"0", "vrrp_instance", "guard web {\nhealth http://127.0.0.1/ try_vip\n}\nvrrp_instance")
	expectAnswer(t, c.N1, "reload --dry-run", 1, cluster.VIP+"0")

	second := strings.TrimSuffix(cluster.VIP, "0")
	edit(cluster.VIP, second, "hunter2", "hunter3")
	expectAnswer(t, c.N1, "reload --dry-run", 0,
		"authentication changes", "STOPS SERVING "+cluster.VIP, "releases VI_1", "VI_1 on n2 is missing the VIP "+second)
	c.AwaitReady()
	expectAnswer(t, c.N1, "status", 0, "was edited and is not loaded")
	c.AwaitHolder(c.N1)

	add := "sed -i '/\\/24/a " + second + "' " + cluster.ConfFile
	edit()
	c.N1.Shell(add)
	c.N2.Shell(add)
	expectAnswer(t, c.N2, "reload", 0, second+" is added", "VI_1 on n1 is missing the VIP "+second)
	expectAnswer(t, c.N1, "reload", 0, "n2 has the same", "configuration reloaded")
	expectAnswer(t, c.N1, "reload --dry-run", 0, "no configuration statement is added")
	awaitStatusText(c, c.W1, cluster.VIP+", "+second)
	c.Await("the new VIP is served", func() bool { return c.N1.Has(second) })
	if s, _ := c.N1.Status(); s.EditedFile != "" {
		t.Errorf("after the reload %s still counts as edited", s.EditedFile)
	}
}
