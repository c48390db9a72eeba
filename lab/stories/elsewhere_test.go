package stories_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/solovip/solovip/internal/testing/await"
)

// elsewhereConf has an address on an interface that sends no adverts.
const elsewhereConf = `vrrp_instance VI_1 {
    interface eth0
    virtual_router_id %d
    priority 150
    version 3
    advert_int 0.2
    virtual_ipaddress {
        192.168.65.%[1]d
        10.65.0.%[1]d/24 dev eth1
    }
}
`

// TestAddressElsewhereAsKeepalived: if the interface of one address is down, nobody reaches that address. Then
// keepalived and solovip leave all of them to another node.
func TestAddressElsewhereAsKeepalived(t *testing.T) {
	t.Parallel()
	b := newBench(t, "192.168.65")
	for i, name := range []string{"keepalived", "solovip"} {
		m, id := b.machine(name[:1], 11+i), 101+i
		link := func(state string) { b.run("ip", "-n", b.ns(m.name), "link", "set", "eth1", state) }
		b.run("ip", "-n", b.ns(m.name), "link", "add", "eth1", "type", "veth", "peer", "name", "eth2")
		b.run("ip", "-n", b.ns(m.name), "link", "set", "eth2", "up")
		link("up")
		conf := m.write("a.conf", fmt.Sprintf(elsewhereConf, id), 0o644)
		if name == "solovip" {
			m.solovip(conf)
		} else {
			m.keepalived(conf)
		}
		holds := func() bool { return m.has(fmt.Sprintf("192.168.65.%d", id), "") }
		b.await(20*time.Second, name+" holds the addresses", holds, m)
		link("down")
		b.await(await.Patience, name+" lets go while eth1 is down", func() bool { return !holds() }, m)
		link("up")
		b.await(await.Patience, name+" holds them again", holds, m)
		m.stop()
	}
}
