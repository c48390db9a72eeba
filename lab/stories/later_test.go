package stories_test

import (
	"strings"
	"testing"

	"github.com/solovip/solovip/internal/testing/await"
)

const laterConf = `vrrp_instance VI_1 {
    interface eth0
    virtual_router_id 51
    advert_int 0.3
    version 3
    virtual_ipaddress {
        10.92.0.100/24
    }
}
vrrp_instance VI_2 {
    interface eth9
    virtual_router_id 52
    advert_int 0.3
    version 3
    virtual_ipaddress {
        10.91.0.100/24
    }
}
`

// TestInterfaceComesLater starts a node while the interface of one of its instances does not exist. That instance is in FAULT and
// says why, and the other one works. When the interface comes, and then its address, the instance takes part by itself.
func TestInterfaceComesLater(t *testing.T) {
	t.Parallel()
	b := newBench(t, "10.92.0")
	m := b.machine("n1", 11)
	m.solovip(m.write("a.conf", laterConf, 0o644))
	b.await(await.Patience, "VI_1 is held", func() bool { return m.has("10.92.0.100", "") }, m)
	states := func() string {
		s, _ := m.status()
		var all []string
		for _, c := range s.Claims {
			all = append(all, c.State)
		}
		return strings.Join(all, " ")
	}
	if is, says := states(), m.says(); is != "MASTER FAULT" || !strings.Contains(says, "eth9 does not exist") {
		t.Errorf("they are %s, want VI_2 in FAULT because of eth9:\n%s", is, says)
	}
	b.run("ip", "-n", b.ns("n1"), "link", "add", "eth9", "type", "veth", "peer", "name", "far")
	b.run("ip", "-n", b.ns("n1"), "link", "set", "far", "up")
	b.run("ip", "-n", b.ns("n1"), "link", "set", "eth9", "up")
	b.run("ip", "-n", b.ns("n1"), "addr", "add", "10.91.0.11/24", "dev", "eth9")
	b.await(await.Patience, "VI_2 is held, too", func() bool { return states() == "MASTER MASTER" }, m)
	if m.told("MASTER -> ") > 0 {
		t.Errorf("VI_1 has let go meanwhile\n%s", m.tail())
	}
}
