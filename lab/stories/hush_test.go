package stories_test

import (
	"fmt"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/solovip/solovip/internal/testing/await"
)

const hushedConf = `cluster edge {
    node n1 10.97.0.11
    node n2 10.97.0.12
    witness w1 10.97.0.13
    key_file %s
}
`

// TestHushFollowsTheConfiguration checks that this node does not answer ARP for the addresses of its claims while it
// does not hold them. This begins with the start, follows each reload, and ends with the stop. The other members are
// off, so the node holds nothing.
func TestHushFollowsTheConfiguration(t *testing.T) {
	t.Parallel()
	b := newBench(t, "10.97.0")
	key := b.meshKey()
	n1 := b.machine("n1", 11)
	write := func(vips ...string) string {
		text := fmt.Sprintf(hushedConf, key)
		for i, vip := range vips {
			text += fmt.Sprintf("vrrp_instance VI_%d {\n interface eth0\n virtual_router_id %d\n virtual_ipaddress {\n %s\n }\n}\n", i, 50+i, vip)
		}
		return n1.write("a.conf", text, 0o644)
	}
	hushed := func(vips ...string) func() bool {
		return func() bool {
			out, err := exec.Command("ip", "netns", "exec", b.ns("n1"), "nft", "list", "table", "arp", "solovip").CombinedOutput()
			there := err == nil
			for _, vip := range []string{"10.97.0.101", "10.97.0.102"} {
				there = there && strings.Contains(string(out), vip) == strings.Contains(strings.Join(vips, " "), vip)
			}
			return there
		}
	}
	n1.solovip(write("10.97.0.101/24"))
	b.await(await.Patience, "the address is hushed", hushed("10.97.0.101"), n1)
	write("10.97.0.101/24", "10.97.0.102/24")
	n1.signal(syscall.SIGHUP)
	b.await(await.Patience, "that of a claim more is too", hushed("10.97.0.101", "10.97.0.102"), n1)
	write("10.97.0.102/24")
	n1.signal(syscall.SIGHUP)
	b.await(await.Patience, "that of the claim that went is not", hushed("10.97.0.102"), n1)
	n1.stop()
	if out, err := exec.Command("ip", "netns", "exec", b.ns("n1"), "nft", "list", "ruleset").CombinedOutput(); err != nil || strings.Contains(string(out), "solovip") {
		t.Errorf("after the stop: %v\n%s", err, out)
	}
}

// TestSecondDaemonIsRefused starts a second daemon by hand with the same file and another run directory. It would shut
// the gate of the first one. So it names the first one and exits, and the address stays.
func TestSecondDaemonIsRefused(t *testing.T) {
	t.Parallel()
	b := newBench(t, "10.98.0")
	n1 := b.machine("n1", 11)
	conf := n1.write("a.conf", fmt.Sprintf(`cluster edge {
    node n1 10.98.0.11
    mode quorum
    key_file %s
}
vrrp_instance VI_1 {
    interface eth0
    virtual_router_id 51
    version 3
    advert_int 0.3
    virtual_ipaddress {
        10.98.0.100/24
    }
}
`, b.meshKey()), 0o644)
	n1.solovip(conf)
	b.await(20*time.Second, "a node alone waits for a word", func() bool {
		_, code := n1.command("member", "reset", "--yes")
		return code == 0
	}, n1)
	b.await(20*time.Second, "n1 holds the address", func() bool { return n1.has("10.98.0.100", "") }, n1)
	bin, err := binary()
	if err != nil {
		t.Fatal(err)
	}
	second := exec.Command("ip", "netns", "exec", b.ns("n1"), bin, "node", "--use-file", conf, "--run-dir", t.TempDir(), "--state-dir", t.TempDir())
	out, err := second.CombinedOutput()
	if err == nil || !strings.Contains(string(out), fmt.Sprintf("another solovip (process %d)", n1.number("run/control.lock"))) {
		t.Errorf("the second daemon: %v\n%s", err, out)
	}
	if !n1.has("10.98.0.100", "") || strings.Contains(n1.tail(), "releasing the VIP") {
		t.Errorf("the first one lost the address:\n%s", n1.tail())
	}
}
