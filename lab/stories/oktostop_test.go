package stories_test

import (
	"strings"
	"testing"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/lab/cluster"
)

// TestOKToStop asks each member, as a patch script does.
func TestOKToStop(t *testing.T) {
	t.Parallel()
	c := cluster.New(t, cluster.Config{Mode: arbiter.ModeLease})
	c.Start()
	for _, h := range []*cluster.Host{c.N1, c.N2, c.W1} {
		h.Must("ok-to-stop", "--wait", "30s")
	}
	c.N2.Stop()
	for h, why := range map[*cluster.Host]string{
		c.N1: "NO: no other node would serve VI_1",
		c.W1: "NO: cluster edge: n1 would lose its permission",
	} {
		if answer := h.Solovip("ok-to-stop"); answer.Code != 3 || !strings.HasPrefix(answer.Text, why) { // a script does not wait either
			t.Errorf("%s: %+v", h.Name, answer)
		}
	}
	if answer := c.N2.Solovip("ok-to-stop"); answer.Code != 1 {
		t.Errorf("without a daemon: %+v", answer)
	}
	c.N2.StartNode()
	c.W1.Must("ok-to-stop", "--wait", "30s")
}
