package stories_test

import (
	"fmt"
	"net"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/solovip/solovip/internal/testing/await"
)

const vmacConf = `
vrrp_instance VI_1 {
    interface eth0
    use_vmac
    %s
    virtual_router_id 51
    priority %d
    version 3
    advert_int 1
    virtual_ipaddress {
        192.168.64.100/24
    }
}
`

// unheard is longer than the 3.6 s after which a backup that hears no adverts takes over.
const unheard = 5 * time.Second

// onVMAC reports whether the machine has the virtual address on the interface with the virtual MAC address.
func (m *machine) onVMAC() bool {
	out, _ := exec.Command("ip", "-n", m.b.ns(m.name), "-o", "addr", "show", "dev", "vrrp.51").Output()
	return strings.Contains(string(out), " 192.168.64.100/24 ")
}

// TestVirtualMAC pairs solovip with keepalived, both with use_vmac. Each hears the other, whatever MAC address the
// adverts come from. A client finds the address at the same hardware address, whoever holds it. If the interface
// disappears, solovip creates it again, even after a crash.
func TestVirtualMAC(t *testing.T) {
	t.Parallel()
	for _, base := range []string{"", "vmac_xmit_base"} {
		t.Run(base, func(t *testing.T) {
			t.Parallel()
			b := newBench(t, "192.168.64")
			ours, theirs, client := b.machine("n1", 11), b.machine("n2", 12), b.machine("c1", 50)
			theirs.keepalived(theirs.write("a.conf", fmt.Sprintf(vmacConf, base, 100), 0o644))
			b.await(20*time.Second, "keepalived holds it alone", theirs.onVMAC, theirs)
			finds := func() bool {
				b.run("ip", "-n", b.ns("c1"), "neigh", "flush", "all")
				client.inside(func() {
					if conn, err := net.Dial("udp4", "192.168.64.100:9"); err == nil {
						_, _ = conn.Write([]byte("x")) // only the ARP request before it matters
						_ = conn.Close()
					}
				})
				out, _ := exec.Command("ip", "-n", b.ns("c1"), "neigh").Output()
				return strings.Contains(string(out), "192.168.64.100 dev eth0 lladdr 00:00:5e:00:01:33")
			}
			b.await(await.Patience, "the client finds it", finds, theirs)
			conf := ours.write("a.conf", fmt.Sprintf(vmacConf, base, 150), 0o644)
			ours.solovip(conf)
			b.await(20*time.Second, "solovip takes it over", func() bool { return ours.onVMAC() && !theirs.onVMAC() }, ours, theirs)
			b.never(unheard, "keepalived does not hear the adverts", theirs.onVMAC, ours, theirs)
			b.await(await.Patience, "the client finds it", finds, ours)

			worker := ours.number("run/control.lock")
			if err := syscall.Kill(worker, syscall.SIGKILL); err != nil {
				t.Fatal(err)
			}
			b.await(20*time.Second, "it has it again after a crash", func() bool {
				return ours.number("run/control.lock") != worker && ours.onVMAC() && !theirs.onVMAC()
			}, ours, theirs)
			b.run("ip", "-n", b.ns("n1"), "link", "del", "vrrp.51")
			b.await(20*time.Second, "it has it again on an interface that was made anew", func() bool { return ours.onVMAC() && !theirs.onVMAC() }, ours, theirs)

			ours.stop()
			b.await(20*time.Second, "keepalived takes it over", theirs.onVMAC, ours, theirs)
			if out, _ := exec.Command("ip", "-n", b.ns("n1"), "link").Output(); strings.Contains(string(out), "vrrp.51") {
				t.Errorf("the interface is left:\n%s", out)
			}
		})
	}
}

const vmac6Conf = `
vrrp_instance VI_1 {
    interface eth0
    use_vmac
    %s
    virtual_router_id 51
    priority %d
    advert_int 1
    virtual_ipaddress {
        fe80::64:100/64
        fd64::100/64
    }
}
`

// TestVirtualMAC6 checks the same for IPv6: each hears the other, and a client finds the address at the virtual MAC
// address as soon as it is there.
func TestVirtualMAC6(t *testing.T) {
	t.Parallel()
	for _, base := range []string{"", "vmac_xmit_base"} {
		t.Run(base, func(t *testing.T) {
			t.Parallel()
			b := newBench(t, "192.168.67")
			ours, theirs, client := b.machine("n1", 11), b.machine("n2", 12), b.machine("c1", 50)
			has := func(m *machine) func() bool {
				return func() bool {
					out, _ := exec.Command("ip", "-n", b.ns(m.name), "-o", "addr", "show", "dev", "vrrp.51").Output()
					return strings.Contains(string(out), " fd64::100/64 ") && strings.Contains(string(out), " fe80::64:100/64 ")
				}
			}
			settled := func() bool {
				for _, m := range []*machine{ours, theirs, client} {
					out, _ := exec.Command("ip", "-n", b.ns(m.name), "-o", "addr", "show", "dev", "eth0", "scope", "link").Output()
					if !strings.Contains(string(out), "fe80::") || strings.Contains(string(out), "tentative") {
						return false
					}
				}
				return true
			}
			b.await(20*time.Second, "link-local addresses", settled)
			theirs.keepalived(theirs.write("a.conf", fmt.Sprintf(vmac6Conf, base, 100), 0o644))
			b.await(20*time.Second, "keepalived holds them", has(theirs), theirs)
			ours.solovip(ours.write("a.conf", fmt.Sprintf(vmac6Conf, base, 150), 0o644))
			b.await(20*time.Second, "solovip takes them over", func() bool { return has(ours)() && !has(theirs)() }, ours, theirs)
			b.await(await.Patience, "the client finds it", func() bool {
				client.inside(func() {
					if conn, err := net.Dial("udp6", "[fe80::64:100%eth0]:9"); err == nil {
						_, _ = conn.Write([]byte("x")) // only the neighbour solicitation before it matters
						_ = conn.Close()
					}
				})
				out, _ := exec.Command("ip", "-n", b.ns("c1"), "neigh").Output()
				return strings.Contains(string(out), "fe80::64:100 dev eth0 lladdr 00:00:5e:00:02:33")
			}, ours)
			b.never(unheard, "keepalived does not hear the adverts", has(theirs), ours, theirs)
			ours.stop()
			b.await(20*time.Second, "keepalived takes them over", has(theirs), ours, theirs)
		})
	}
}
