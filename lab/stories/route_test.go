package stories_test

import (
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// routesConf has routes, rules and addresses, both with and without a virtual address, as far as both programs support
// them.
const routesConf = `
static_ipaddress {
    10.5.0.1/24 dev eth1
}
static_routes {
    10.6.0.0/16 via 10.5.0.9 dev eth1
}
static_rules {
    from 10.6.0.0/16 table 7 preference 500
}
vrrp_instance VI_1 {
    interface eth0
    virtual_router_id 51
    priority 150
    version 3
    advert_int 0.2
    virtual_ipaddress {
        192.168.63.100/24
    }
    virtual_routes {
        10.20.0.0/16 via 192.168.63.2
        10.21.0.0/16 via 192.168.63.2 dev eth0 src 192.168.63.100
        10.22.0.0/16 dev eth0
        src 192.168.63.100 to 10.23.0.0/16 via 192.168.63.2 dev eth0 metric 5 table 100
        blackhole 10.24.0.0/16
        default via 192.168.63.2 table 100
        0.0.0.0/0 gw 192.168.63.2
        10.25.0.0/16 nexthop via 192.168.63.2 weight 2 nexthop via 192.168.63.3 weight 1
        10.27.0.0/16 via 192.168.63.2 mtu 1400 advmss 1300 tos 4 rtt 500ms rttvar 1s hoplimit 9 window 1000 rto_min 700ms initcwnd 10 ssthresh 12
        10.28.0.0/16 via 10.77.0.2 dev eth0 onlink
        fd20::/32 via fd00::2
        fd21::/32 via fd00::2 dev eth0 metric 30
        unreachable fd22::/32
    }
    virtual_rules {
        from 192.168.63.100 table 100
        from 192.168.63.101 lookup main priority 300
        to 10.30.0.0/16 table 100 preference 301
        fwmark 0x8/0xff table 100 preference 303
        iif eth0 table 100 preference 304
        from 192.168.63.100 blackhole preference 305
        not from 192.168.63.0/24 table 100 preference 306
        from fd00::100 table 100 preference 307
        table 100 preference 309 suppress_prefixlength 0
        to 10.31.0.0/16 ipproto tcp dport 80-80 sport 10-20 table 100 preference 310
    }
}
`

// routing returns the machine's routes and rules of both families, except those that the kernel adds.
func (m *machine) routing() []string {
	m.b.t.Helper()
	var all []string
	for _, what := range []string{"-4 -d route show table all", "-6 -d route show table all", "-4 rule", "-6 rule", "-4 -o address show dev eth1"} {
		out, err := exec.Command("ip", append([]string{"-n", m.b.ns(m.name)}, strings.Fields(what)...)...).Output()
		if err != nil {
			m.b.t.Fatal(err)
		}
		for line := range strings.Lines(string(out)) {
			if !strings.Contains(line, "proto kernel") && !strings.Contains(line, "table local") {
				all = append(all, strings.Join(strings.Fields(line), " "))
			}
		}
	}
	return all
}

// TestRoutesAsKeepalived checks that both programs add the same routes and rules with an address, next to the host's
// own routes to the same networks, and remove all of them at the end. solovip also restores them after a crash, and a
// reload changes only what differs.
func TestRoutesAsKeepalived(t *testing.T) {
	t.Parallel()
	b := newBench(t, "192.168.63")
	var without, with []string
	for i, name := range []string{"keepalived", "solovip"} {
		m := b.machine("n"+name[:1], 11+i)
		for _, command := range []string{
			"address add fd00::1/64 dev eth0 nodad", "link add eth1 type veth peer name x1", "link set x1 up", "link set eth1 up",
			"route add default via 192.168.63.3", "route add 10.20.0.0/16 via 192.168.63.3",
		} {
			b.run(append([]string{"ip", "-n", b.ns(m.name)}, strings.Fields(command)...)...)
		}
		before := m.routing()
		conf := m.write("a.conf", routesConf, 0o644)
		if name == "keepalived" {
			m.keepalived(conf)
		} else {
			m.solovip(conf)
		}
		var all []string
		has := func(part string) bool {
			return slices.ContainsFunc(all, func(s string) bool { return strings.Contains(s, part) })
		}
		b.await(20*time.Second, "all routes and rules are there", func() bool {
			all = m.routing()
			return m.has("192.168.63.100", "") && has("310:") && has("10.28.0.0/16") && has("fd21::/32") && has("10.23.0.0/16") && has("10.24.0.0/16") && has("10.25.0.0/16") && has("10.27.0.0/16") && has("weight 1")
		}, m)
		all = m.routing() // the routes were listed before the last rule was seen, and one may have come in between
		if name == "keepalived" {
			without, with = before, all
		} else {
			if d := cmp.Diff(with, all); d != "" {
				t.Errorf("while the address is held (-keepalived +solovip):\n%s\n%s", d, m.tail())
			}
			routesOverAReload(m, all)
		}
		m.stop()
		if d := cmp.Diff(without, m.routing()); d != "" {
			t.Errorf("%s leaves behind (-before +after):\n%s", name, d)
		}
	}
}

// routesOverAReload kills the worker, then reloads a file with another route and rule.
func routesOverAReload(m *machine, all []string) {
	worker := m.number("run/control.lock")
	if err := syscall.Kill(worker, syscall.SIGKILL); err != nil {
		m.b.t.Fatal(err)
	}
	m.b.await(20*time.Second, "all is there again after a crash", func() bool {
		return m.number("run/control.lock") != worker && cmp.Equal(all, m.routing())
	}, m)
	text := strings.NewReplacer("10.20.0.0/16 via 192.168.63.2", "10.20.0.0/16 via 192.168.63.4", "preference 310", "preference 311").Replace(routesConf)
	if err := os.WriteFile(m.dir+"/a.conf", []byte(text), 0o600); err != nil {
		m.b.t.Fatal(err)
	}
	want := strings.NewReplacer("10.20.0.0/16 via 192.168.63.2 ", "10.20.0.0/16 via 192.168.63.4 ", "310: ", "311: ").Replace(strings.Join(all, "\n"))
	m.signal(syscall.SIGHUP)
	m.b.await(20*time.Second, "the reload changes a route and a rule", func() bool { return want == strings.Join(m.routing(), "\n") }, m)
	if m.told(`msg="releasing the VIP"`) > 0 {
		m.b.t.Errorf("the claim was let go for a route\n%s", m.tail())
	}
}
