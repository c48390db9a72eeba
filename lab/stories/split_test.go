package stories_test

import (
	"strings"
	"testing"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/testing/cluster"
)

// TestSplitOnARealNode cuts the holder off from the two other voters, as an operator does who wants to see the effect.
// The status shows what happens, the VIP moves, and it returns when the time is over.
func TestSplitOnARealNode(t *testing.T) {
	t.Parallel()
	c := cluster.New(t, cluster.Config{Mode: arbiter.ModeQuorum, Instance: "version 3", Blocks: "fencing {\nclear_after 1\n}"})
	c.Start()
	c.Await("n1 is safe", func() bool { return c.N1.Solovip("fence", "status").Code == 0 })

	said := make(chan cluster.Answer, 1)
	go func() {
		said <- c.N1.Solovip("split", "--yes", "--block", "vrrp,mesh,witness",
			"--peer", "n2", "--peer", "w1", "--for", "15s", "-f", c.N1.Path(cluster.ConfFile))
	}()
	c.AwaitHolder(c.N2)
	answer := <-said
	if answer.Code != 0 {
		t.Errorf("split exits with %d", answer.Code)
	}
	c.AwaitHolder(c.N1)
	out := answer.Text
	t.Log(out)
	rest := out
	inOrder := []string{"--- before\nOK", "\ncut off; the kernel ends it at ", "held by NOBODY", "\nover after 15", "\n--- after\n"}
	for _, want := range inOrder {
		at := strings.Index(rest, want)
		if at < 0 {
			t.Fatalf("%q does not come, or not in its place, in\n%s", want, out)
		}
		rest = rest[at:]
	}
}
