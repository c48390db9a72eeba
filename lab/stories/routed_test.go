package stories_test

import (
	"errors"
	"net"
	"os/exec"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/solovip/solovip/internal/testing/await"
)

const routedConf = `
global_defs {
    nftables
    nftables_priority -7
    nftables_counters
}
vrrp_instance ROUTER {
    interface eth0
    virtual_router_id 51
    no_accept
    version 3
    advert_int 0.2
    virtual_ipaddress {
        192.168.66.100/24
    }
}
vrrp_instance SERVER {
    interface eth0
    virtual_router_id 52
    version 3
    advert_int 0.2
    virtual_ipaddress {
        192.168.66.101/24
    }
}
`

// TestAddressForRoutingAlone checks no_accept: clients find the address, but get no answer from it, with solovip as
// with keepalived. Another address of the host answers. At the end no rules are left.
func TestAddressForRoutingAlone(t *testing.T) {
	t.Parallel()
	eachDaemon(t, func(t *testing.T, start starter) {
		b := newBench(t, "192.168.66")
		n1, client := b.machine("n1", 11), b.machine("c1", 50)
		start(n1, n1.write("a.conf", routedConf, 0o644))
		b.await(20*time.Second, "it holds both", func() bool { return n1.has("192.168.66.100", "") && n1.has("192.168.66.101", "") }, n1)
		refused := func(addr string) (is bool) {
			client.inside(func() {
				conn, err := net.DialTimeout("tcp", addr+":9", 500*time.Millisecond)
				if err == nil {
					_ = conn.Close()
				}
				is = errors.Is(err, syscall.ECONNREFUSED)
			})
			return is
		}
		b.await(await.Patience, "the other address answers", func() bool { return refused("192.168.66.101") }, n1)
		if refused("192.168.66.100") {
			t.Error("the address with no_accept answers")
		}
		out, _ := exec.Command("ip", "-n", b.ns("c1"), "neigh").Output()
		if !strings.Contains(string(out), "192.168.66.100 dev eth0 lladdr") {
			t.Errorf("the client does not find it:\n%s", out)
		}
		rules, _ := exec.Command("ip", "netns", "exec", b.ns("n1"), "nft", "list", "ruleset").Output()
		if !regexp.MustCompile(`priority (filter )?- ?7;`).Match(rules) || !strings.Contains(string(rules), "counter packets") {
			t.Errorf("the rules have not the priority -7, or do not count\n%s", rules)
		}
		n1.stop()
		if out, err := exec.Command("ip", "netns", "exec", b.ns("n1"), "nft", "list", "ruleset").CombinedOutput(); err != nil || len(out) > 0 {
			t.Errorf("rules are left: %v\n%s", err, out)
		}
	})
}
