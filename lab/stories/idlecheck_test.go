package stories_test

import (
	"strings"
	"testing"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/lab/cluster"
)

// idleCheck passes, and so never comes to its last command. Its weight is too small as well.
const idleCheck = `vrrp_script web {
    script "/bin/sh @DIR@/web.sh"
    timeout 10
    weight -1
}
`

// TestChecksThatMoveNothing: the status names such checks until a reload accepts them. They do not keep the holder from being stopped.
func TestChecksThatMoveNothing(t *testing.T) {
	t.Parallel()
	c := cluster.New(t, cluster.Config{Mode: arbiter.ModeQuorum, Blocks: idleCheck, Instance: "track_script {\nweb\nmistyped\n}"})
	c.W1.StartWitness()
	for _, node := range c.Nodes() {
		node.Write("web.sh", "true || systemctl stop keepalived\n", 0o644)
		node.StartNode()
	}
	c.AwaitHolder(c.N1)
	for _, want := range []string{"script web stops keepalived", "script mistyped is tracked, but not defined", "the VIP would stay here"} {
		c.Await("the status says: "+want, func() bool { return strings.Contains(c.N1.Solovip("status").Text, want) })
	}
	c.Await("n1 may stop", func() bool { return c.N1.Solovip("ok-to-stop").Code == 0 })
	c.Await("n2 is ready", func() bool { return c.N2.Solovip("status", "--ready").Code == 0 })
	for _, node := range c.Nodes() {
		node.Shell("sed -i '/^cluster /a advisory_checks web mistyped' " + cluster.ConfFile)
		node.Must("node", "--reload")
	}
	c.AwaitReady()
}
