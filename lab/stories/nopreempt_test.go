package stories_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/solovip/solovip/internal/testing/await"
)

// TestNoPreemptLateAdverts has a pair with nopreempt. The preferred node crashes and returns, but its firewall blocks
// adverts for longer than a backup waits for them. keepalived then takes the address. solovip leaves it to the other
// node.
func TestNoPreemptLateAdverts(t *testing.T) {
	t.Parallel()
	b := newBench(t, "10.99.0")
	n1, n2 := b.machine("n1", 11), b.machine("n2", 12)
	holds := func(m *machine) func() bool { return func() bool { return m.has("10.99.0.3", "") } }
	conf := map[*machine]string{}
	for m, priority := range map[*machine]int{n1: 150, n2: 100} {
		conf[m] = m.write("solovip.conf", fmt.Sprintf(plainNode, priority, "nopreempt"), 0o644)
	}
	n2.solovip(conf[n2])
	b.await(20*time.Second, "n2 has the address", holds(n2), n2)

	b.run("ip", "netns", "exec", b.ns("n1"), "nft", "add table inet late { chain in { type filter hook input priority 0; ip protocol vrrp drop; }; }")
	n1.solovip(conf[n1])
	taken := func() bool { return holds(n1)() || !holds(n2)() }
	b.never(7*time.Second, "n1 takes the address while adverts do not reach it", taken, n1, n2)
	b.run("ip", "netns", "exec", b.ns("n1"), "nft", "delete table inet late")
	b.never(4*time.Second, "n1 takes the address once they do", taken, n1, n2)
	n2.kill()
	b.run("ip", "-n", b.ns("n2"), "link", "set", "eth0", "down")
	b.await(await.Patience, "n1 takes over when n2 is dead", holds(n1), n1, n2)
}
