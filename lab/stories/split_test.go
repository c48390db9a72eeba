package stories_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/testing/load"
	"github.com/solovip/solovip/lab/cluster"
	"github.com/solovip/solovip/status"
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
	inOrder := []string{
		"--- before\nOK", "\ntraffic is now blocked; the kernel will restore it at ", "NO KNOWN HOLDER",
		"\nover after 15", "\n--- after\n",
	}
	for _, want := range inOrder {
		at := strings.Index(rest, want)
		if at < 0 {
			t.Fatalf("%q does not come, or not in its place, in\n%s", want, out)
		}
		rest = rest[at:]
	}
}

const drilledPair = `cluster edge {
    node n1 10.0.0.11
    node n2 10.0.0.12
    insecure on
}
vrrp_instance VI_1 {
    interface eth0
    virtual_router_id 51
    priority %d
    %s
    virtual_ipaddress {
        %s
    }
}
`

// TestTotalSplitInModeVeto: the drill ends as a cut at the switch does, with two holders, and says so first.
func TestTotalSplitInModeVeto(t *testing.T) {
	t.Parallel()
	load.Heavy(t, load.Cluster)
	type variant struct{ on, vip, line string }
	for _, v := range load.Variants(
		variant{"n2", "10.0.0.100/24", "use_vmac"}, variant{"n1", "10.0.0.100/24", "use_vmac"},
		variant{"n2", "10.0.0.100/24", ""}, variant{"n1", "10.0.0.100/24", ""},
		variant{"n2", "fd00::100/64", "use_vmac"}, variant{"n1", "fd00::100/64", "use_vmac"},
		variant{"n2", "fd00::100/64", ""}, variant{"n1", "fd00::100/64", ""},
	) {
		t.Run(v.on+" "+v.line+" "+strings.Split(v.vip, "/")[0], func(t *testing.T) {
			t.Parallel()
			lan := cluster.NewNetwork(t, "10.0.0")
			n1, n2 := lan.Add("n1", 11), lan.Add("n2", 12)
			for h, priority := range map[*cluster.Host]int{n1: 150, n2: 100} {
				h.Write(cluster.ConfFile, fmt.Sprintf(drilledPair, priority, v.line, v.vip), 0o644)
				h.StartNode()
			}
			holds := func(h *cluster.Host) bool { return strings.Contains(h.Shell("ip -o address"), v.vip) }
			settled := func() bool {
				snap, answers := n2.Status()
				return answers && snap.Claims[0].Holder == "n1" && snap.Claims[0].Phase == status.Idle && holds(n1)
			}
			lan.Await("n1 alone holds the VIP", settled)
			here, peer := n1, n2
			if v.on == n2.Name {
				here, peer = n2, n1
			}
			said := make(chan cluster.Answer, 1)
			go func() {
				said <- here.Solovip("split", "--yes", "--block", "all", "--peer", peer.Name, "--for", "20s",
					"-f", here.Path(cluster.ConfFile))
			}()
			lan.Await("both hold it", func() bool { return holds(n1) && holds(n2) })
			lan.Never(4*time.Second, "one gives way", func() bool { return !holds(n1) || !holds(n2) })
			answer := <-said
			t.Log(answer.Text)
			before, _, cut := strings.Cut(answer.Text, "\ntraffic is now blocked")
			if answer.Code != 0 || !cut || !strings.Contains(before, "a real split brain") {
				t.Errorf("exit code %d, or no warning before the cut", answer.Code)
			}
			lan.Await("one holds it again", func() bool { return holds(n1) != holds(n2) })
		})
	}
}
