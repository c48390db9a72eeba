package stories_test

import (
	"testing"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/lab/cluster"
)

const checkAndGuard = `vrrp_script well {
    script "/usr/bin/test ! -e @DIR@/ill"
    interval 1
    timeout 10
}
guard writer {
    protects VI_1
    start "/bin/sh @DIR@/writer"
    pid_file @DIR@/pid
}
`

// soleWriter is a service that notes each of its starts in a file that the nodes share, and also if it still runs elsewhere.
const soleWriter = `exec >>@DIR@/../starts
flock -n 1 || echo "it runs twice"
echo $$ >@DIR@/pid
basename @DIR@
exec sleep 1000
`

// TestServiceFollowsTheVIP moves a VIP and its guarded service by a check that fails, by its recovery, and by a power failure.
// The service starts once for each move, and never runs twice.
func TestServiceFollowsTheVIP(t *testing.T) {
	t.Parallel()
	c := cluster.New(t, cluster.Config{Mode: arbiter.ModeLease, Blocks: checkAndGuard, Instance: "track_script {\nwell\n}"})
	for _, node := range c.Nodes() {
		node.Write("writer", soleWriter, 0o644)
	}
	c.Start()
	c.Await("the service starts", func() bool { return c.Client.Shell("touch ../starts; tail -n 1 ../starts") == "n1\n" })
	starts := c.Client.Shell("grep -v twice ../starts") // n2 may have been up first
	awaitMove := func(to *cluster.Host) {
		t.Helper()
		c.AwaitHolder(to)
		c.Await("the service starts on "+to.Name, func() bool { return c.Client.Shell("tail -n 1 ../starts") == to.Name+"\n" })
		starts += to.Name + "\n"
		if got := c.Client.Shell("cat ../starts"); got != starts {
			t.Fatalf("the service has noted %q, want %q", got, starts)
		}
	}

	c.N1.Shell("touch ill")
	awaitMove(c.N2)
	c.N1.Shell("rm ill")
	awaitMove(c.N1)
	c.AwaitReady()
	c.N1.PowerOff()
	awaitMove(c.N2)
}
