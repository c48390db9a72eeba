package stories_test

import (
	"flag"
	"fmt"
	"net"
	"net/netip"
	"os/exec"
	"runtime"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/mdlayher/packet"
	"golang.org/x/sys/unix"
)

var (
	steadyFor = flag.Duration("steady", 10*time.Minute, "for how long BenchmarkSteady watches")
	burn      = flag.String("burn", "sha256sum /dev/zero", "the `command` by which BenchmarkSteady keeps each processor busy")
)

// BenchmarkSteady watches pairs of balancers while all processors and the disk are busy. It counts from outside how often the
// standby took over or the holder fell silent, though nothing had failed, and measures how late adverts are. All pairs run at
// the same time:
//
//	busy      advert_int 0.1
//	fast      advert_int 0.02
//	realtime  as busy, with vrrp_rt_priority and vrrp_no_swap
//	lossy     advert_int 1, and each host loses a fifth of the IP packets that come to it
//
//	go test ./lab/stories -run - -bench Steady -steady 5m
func BenchmarkSteady(b *testing.B) {
	var pairs []*steadyPair
	for _, p := range []steadyPair{
		{name: "busy", advert: 100 * time.Millisecond},
		{name: "fast", advert: 20 * time.Millisecond},
		{name: "realtime", advert: 100 * time.Millisecond, global: "vrrp_rt_priority 50\nvrrp_no_swap"},
		{name: "lossy", advert: time.Second, loses: 20},
	} {
		for _, p.system = range []string{"keepalived", "vrrp", "lease"} {
			own := p // each system has a pair of its own
			pairs = append(pairs, own.start(b))
		}
	}
	<-time.After(5 * time.Second) // until each standby has heard its holder
	loadMachine(b)
	for _, p := range pairs {
		p.watch()
	}
	<-time.After(*steadyFor)
	for _, p := range pairs {
		p.heard.stop()
	}
	for _, p := range pairs {
		b.Run(p.name+"/"+p.system, p.report)
	}
}

// steadyPair is a holder and its standby.
type steadyPair struct {
	name, system string
	advert       time.Duration
	global       string // more lines for global_defs
	loses        int    // in percent

	n1, n2, w1, c1 *machine
	heard          *capture
}

// start starts the pair, and waits until n1 holds.
func (p *steadyPair) start(b *testing.B) *steadyPair {
	b.Helper()
	lan := newBench(b, "10.96.0")
	p.n1, p.n2, p.w1, p.c1 = lan.machine("n1", 11), lan.machine("n2", 12), lan.machine("w1", 13), lan.machine("c1", 50)
	conf := func(m *machine) string {
		priority := map[*machine]int{p.n1: 150, p.n2: 100}[m]
		return fmt.Sprintf("global_defs {\nvrrp_version 3\n%s\n}\n%s", p.global, oneInstance(lan.net+".100", priority, p.advert))
	}
	startAll(p.system, p.w1, []*machine{p.n1, p.n2}, conf)
	lan.await(time.Minute, "n1 holds alone", func() bool { return p.n1.has(lan.net+".100", "") && !p.n2.has(lan.net+".100", "") }, p.n1, p.n2)
	return p
}

// oneInstance returns an instance on eth0 with one address.
func oneInstance(vip string, priority int, advert time.Duration) string {
	return fmt.Sprintf("vrrp_instance VI_1 {\ninterface eth0\nvirtual_router_id 7\npriority %d\nadvert_int %v\nvirtual_ipaddress {\n%s/24\n}\n}\n",
		priority, advert.Seconds(), vip)
}

// startAll starts keepalived, or solovip in mode vrrp or lease, on the nodes. Only mode lease uses the witness.
func startAll(system string, witness *machine, nodes []*machine, conf func(*machine) string) {
	cluster := ""
	if system == "lease" {
		cluster = "cluster edge {\n"
		for _, m := range nodes {
			cluster += fmt.Sprintf("node %s %s\n", m.name, m.addr)
		}
		cluster += fmt.Sprintf("witness %s %s\ninsecure on\n}\nwitness {\nendpoints http://%[2]s:2379\n}\n", witness.name, witness.addr)
		witness.witness(witness.write("a.conf", cluster, 0o644))
	}
	for _, m := range nodes {
		if file := m.write("a.conf", cluster+conf(m), 0o644); system == "keepalived" {
			m.keepalived(file)
		} else {
			m.solovip(file)
		}
	}
}

// watch begins to lose packets, and to note adverts.
func (p *steadyPair) watch() {
	for _, m := range []*machine{p.n1, p.n2, p.w1} {
		if p.loses > 0 {
			m.b.run("ip", "netns", "exec", m.b.ns(m.name), "nft", fmt.Sprintf(
				"add table ip lossy; add chain ip lossy in { type filter hook input priority 0; }; add rule ip lossy in numgen random mod 100 < %d drop", p.loses))
		}
	}
	p.heard = p.c1.capture(func(ip []byte) bool { return ip[9] == 112 })
}

// report reports what was heard.
func (p *steadyPair) report(b *testing.B) {
	late := p.heard.late(p.n1.addr, p.advert)
	if len(late) == 0 {
		b.Fatalf("no adverts were heard\n%s", p.n1.tail())
	}
	silences, _ := slices.BinarySearch(late, 2*p.advert)
	takes, last := 0, time.Time{}
	for _, at := range p.heard.from[p.n2.addr] {
		if at.Sub(last) > 2*p.advert {
			takes++
		}
		last = at
	}
	b.ReportMetric(float64(len(late)), "adverts")
	b.ReportMetric(milliseconds(quantile(late, 0.9999)), "late-p99.99-ms")
	b.ReportMetric(milliseconds(late[len(late)-1]), "late-max-ms")
	b.ReportMetric(float64(len(late)-silences), "silences")
	b.ReportMetric(float64(takes), "false-failovers")
	b.ReportMetric(0, "ns/op")
	if takes > 0 && p.system == "lease" {
		b.Logf("n1:\n%s", p.n1.tail())
	}
}

// quantile returns the smallest of the sorted times that is at least as long as this share of them.
func quantile(sorted []time.Duration, share float64) time.Duration {
	return sorted[min(len(sorted)-1, int(share*float64(len(sorted))))]
}

func milliseconds(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }

// loadMachine keeps all processors and the disk busy until the benchmark ends.
func loadMachine(b *testing.B) {
	b.Helper()
	commands := append(slices.Repeat([]string{*burn}, runtime.NumCPU()), "dd if=/dev/zero of="+b.TempDir()+"/load bs=1M count=64 conv=fsync")
	for _, command := range commands {
		cmd := exec.Command("sh", "-c", "while :; do "+command+"; done")
		cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
		if err := cmd.Start(); err != nil {
			b.Fatal(err)
		}
		b.Cleanup(func() {
			_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) // it runs until then
			_ = cmd.Wait()                                      // killed
		})
	}
}

// capture has the instants at which the kernel received packets.
type capture struct {
	stop func()                 // from must not be read before
	from map[string][]time.Time // by source address
}

// capture notes the IPv4 packets that come to the machine and are wanted.
func (m *machine) capture(wanted func(ip []byte) bool) *capture {
	m.b.t.Helper()
	var conn *packet.Conn
	var err error
	m.inside(func() {
		var eth0 *net.Interface
		if eth0, err = net.InterfaceByName("eth0"); err == nil {
			conn, err = packet.Listen(eth0, packet.Datagram, unix.ETH_P_IP, nil)
		}
	})
	if err != nil {
		m.b.t.Fatal(err)
	}
	_, _ = received(conn) // from now on the kernel notes when packets come
	c := &capture{from: map[string][]time.Time{}}
	var reader sync.WaitGroup
	reader.Go(func() {
		for ip := make([]byte, 2048); ; {
			n, _, err := conn.ReadFrom(ip)
			if err != nil {
				return // the socket is closed
			}
			if at, err := received(conn); err == nil && n >= 20 && wanted(ip[:n]) {
				source := netip.AddrFrom4([4]byte(ip[12:16])).String()
				c.from[source] = append(c.from[source], at)
			}
		}
	})
	c.stop = func() {
		_ = conn.Close() // it was only a capture
		reader.Wait()
	}
	m.b.t.Cleanup(c.stop)
	return c
}

// late returns by how much each packet from the source came later than an interval after the one before it, sorted.
func (c *capture) late(source string, interval time.Duration) (late []time.Duration) {
	for i, at := range c.from[source] {
		if i > 0 {
			late = append(late, max(0, at.Sub(c.from[source][i-1])-interval))
		}
	}
	slices.Sort(late)
	return late
}
