package stories_test

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/internal/testing/needs"
)

// perLink is how many virtual routers one link can have.
const perLink = 255

// BenchmarkInstances measures what instances cost, in comparison with keepalived and the same configuration: processor
// time in percent of a core, memory of all processes, the time until all addresses are there, and the time of an
// orderly stop. The other node of the pair runs keepalived, or in mode lease solovip. In the role "alone" it was never started, so
// the master cannot know whether it holds addresses in another cluster.
//
//	go test ./lab/stories -run - -bench Instances/master/1020
func BenchmarkInstances(b *testing.B) {
	for _, role := range []string{"master", "backup", "alone"} {
		for _, instances := range []int{1, perLink, 4 * perLink} {
			for _, system := range []string{"keepalived", "vrrp", "lease"} {
				if role != "master" && instances < 4*perLink {
					continue
				}
				b.Run(fmt.Sprintf("%s/%d/%s", role, instances, system), func(b *testing.B) {
					for b.Loop() {
						measureInstances(b, instances, system, role)
					}
					b.ReportMetric(0, "ns/op")
				})
			}
		}
	}
}

func measureInstances(b *testing.B, instances int, system, role string) {
	b.Helper()
	const window = 20 * time.Second
	n1, n2, start, extra := manyPair(b, instances, system)
	bin, err := binary()
	if err != nil {
		b.Fatal(err)
	}
	n2.program = filepath.Join(n2.dir, "solovip") // on real hosts the nodes share no pages
	n2.b.run("cp", bin, n2.program)
	giveRouter(n1, n2)
	startOther := func(priority int) {
		conf := n2.write("a.conf", extra+manyInstances(instances, priority), 0o644)
		if system == "lease" {
			n2.solovip(conf)
		} else {
			n2.keepalived(conf)
		}
	}
	backup := role == "backup"
	if backup {
		startOther(200)
		n2.holdsAll(instances)
	}
	begin := time.Now()
	start(n1, n1.write("a.conf", extra+manyInstances(instances, 100), 0o644))
	if !backup {
		n1.holdsAll(instances)
		b.ReportMetric(time.Since(begin).Seconds(), "start-s")
	}
	if role == "master" {
		startOther(50)
	}
	<-time.After(12 * time.Second) // until the work after the start is done: all systems announce their addresses again after 5 s
	before, at := n1.processorTime(), time.Now()
	<-time.After(window)
	b.ReportMetric(100*(n1.processorTime()-before).Seconds()/time.Since(at).Seconds(), "cpu-%")
	b.ReportMetric(n1.memory(), "MiB")
	if has := n1.virtual(); has > 0 == backup || !backup && has < instances {
		b.Errorf("n1 has %d addresses\n%s", has, n1.tail())
	}
	begin = time.Now()
	n1.stop()
	b.ReportMetric(time.Since(begin).Seconds(), "stop-s")
	if left := n1.virtual(); left > 0 {
		b.Errorf("the stopped node still has %d addresses\n%s", left, n1.tail())
	}
}

// giveRouter gives n1 a default router on the first link of manyPair. A node of a cluster keeps asking it.
func giveRouter(n1, n2 *machine) {
	net := n1.b
	router := net.ns(net.machine("router", 1).name)
	net.run("ip", "-n", net.ns(n2.name), "link", "add", "link", "v0", "name", "lan", "netns", router, "type", "macvlan", "mode", "bridge")
	net.run("ip", "-n", router, "addr", "add", "10.100.0.1/16", "dev", "lan")
	net.run("ip", "-n", router, "link", "set", "lan", "up")
	net.run("ip", "-n", net.ns(n1.name), "route", "add", "default", "via", "10.100.0.1")
}

// manyPair returns two machines with the links for so many instances, how the system is started on them, and the blocks that it needs
// beside the instances.
func manyPair(b *testing.B, instances int, system string) (n1, n2 *machine, start func(*machine, string), extra string) {
	b.Helper()
	net := newBench(b, "10.95.0")
	n1, n2 = net.machine("n1", 11), net.machine("n2", 12)
	for link := range (instances + perLink - 1) / perLink {
		name := fmt.Sprintf("v%d", link)
		net.run("ip", "-n", net.ns(n1.name), "link", "add", name, "type", "veth", "peer", "name", name, "netns", net.ns(n2.name))
		for i, m := range []*machine{n1, n2} {
			net.run("ip", "-n", net.ns(m.name), "addr", "add", fmt.Sprintf("10.%d.0.%d/16", 100+link, 11+i), "dev", name)
			net.run("ip", "-n", net.ns(m.name), "link", "set", name, "up")
		}
	}
	start = (*machine).solovip
	switch system {
	case "keepalived":
		start = (*machine).keepalived
	case "lease":
		extra = leaseBlocks(net, n1, n2)
	case "quorum":
		extra = fmt.Sprintf("cluster edge {\n node n1 %s\n node n2 %s\n mode quorum\n insecure on\n}\n", n1.addr, n2.addr)
	}
	return n1, n2, start, extra
}

// leaseBlocks starts an etcd on a third machine, and returns the blocks that put two nodes into mode lease with it.
func leaseBlocks(net *bench, n1, n2 *machine) string {
	net.t.Helper()
	w := net.machine("w1", 13)
	needs.Programs(net.t, "etcd")
	url := "http://" + w.addr + ":2379"
	w.start("etcd", "--max-txn-ops", "10000", "--data-dir", filepath.Join(w.dir, "etcd"), "--listen-client-urls", url, "--advertise-client-urls", url)
	return fmt.Sprintf("cluster edge {\n node n1 %s\n node n2 %s\n insecure on\n}\nwitness {\n endpoints %s\n}\n", n1.addr, n2.addr, url)
}

// BenchmarkMoves moves 1020 instances at once: one node starts alone, the preferred one starts beside it, and then loses power. It reports
// how long it takes until all have moved, and how many claims were fenced, which should be none. keepalived is left out: on two cores
// its nodes took the instances from each other for minutes.
//
//	go test ./lab/stories -run - -bench Moves -benchtime 1x
func BenchmarkMoves(b *testing.B) {
	const instances = 4 * perLink
	for _, system := range []string{"vrrp", "lease", "lease-released"} {
		b.Run(system, func(b *testing.B) {
			n1, n2, run := comparedPair(b, instances, system)
			move := func(unit string, to *machine, cause func()) {
				begin := time.Now()
				cause()
				to.holdsAll(instances)
				b.ReportMetric(time.Since(begin).Seconds(), unit)
				<-time.After(6 * time.Second) // until the work after the move is done
			}
			move("start-s", n2, func() { run(n2, 100) })
			move("failback-s", n1, func() { run(n1, 200) })
			move("failover-s", n2, n1.unplug)
			b.ReportMetric(float64(n1.told(fencedLine)+n2.told(fencedLine)), "fenced")
			b.ReportMetric(0, "ns/op")
		})
	}
}

// BenchmarkPromises measures the processor time of a node that holds 1020 claims by the promises of one other node, in percent of a core,
// and how many addresses it has lost meanwhile. In mode lease the witness has fallen silent.
//
//	go test ./lab/stories -run - -bench Promises -benchtime 1x
func BenchmarkPromises(b *testing.B) {
	const instances = 4 * perLink
	for _, system := range []string{"lease", "quorum"} {
		b.Run(system, func(b *testing.B) {
			n1, n2, start, extra := manyPair(b, instances, system)
			start(n1, n1.write("a.conf", extra+manyInstances(instances, 200), 0o644))
			start(n2, n2.write("a.conf", extra+manyInstances(instances, 100), 0o644))
			<-time.After(20 * time.Second) // it may never have all of them
			if system == "lease" {
				n1.b.run("ip", "-n", n1.b.ns("w1"), "link", "set", "eth0", "down")
			}
			before, at, lost := n1.processorTime(), time.Now(), 0
			for range 30 {
				<-time.After(time.Second)
				lost = max(lost, instances-n1.virtual())
			}
			b.ReportMetric(100*(n1.processorTime()-before).Seconds()/time.Since(at).Seconds(), "cpu-%")
			b.ReportMetric(float64(lost), "lost")
			b.ReportMetric(0, "ns/op")
		})
	}
}

// manyInstances returns the configuration of n instances, each with one address.
func manyInstances(n, priority int) string {
	var b strings.Builder
	b.WriteString("global_defs {\n vrrp_version 3\n}\n")
	for i := range n {
		link, vrid := i/perLink, i%perLink+1
		fmt.Fprintf(&b, "vrrp_instance VI_%d {\n interface v%d\n virtual_router_id %d\n priority %d\n advert_int 1\n virtual_ipaddress {\n 10.%d.1.%d/16\n }\n}\n",
			i, link, vrid, priority, 100+link, vrid)
	}
	return b.String()
}

// virtual returns how many virtual addresses from manyInstances the machine has.
func (m *machine) virtual() int {
	out, err := exec.Command("ip", "-n", m.b.ns(m.name), "-o", "-4", "addr").Output()
	if err != nil {
		m.b.t.Errorf("addresses of %s: %v", m.name, err)
	}
	n := 0
	for line := range bytes.Lines(out) {
		if f := bytes.Fields(line); len(f) > 3 && bytes.Count(f[3], []byte(".1.")) > 0 {
			n++
		}
	}
	return n
}

// holdsAll waits until the machine has n virtual addresses. It polls seldom, because each look costs the daemon time.
func (m *machine) holdsAll(n int) {
	tick := time.NewTicker(100 * time.Millisecond)
	defer tick.Stop()
	for end := time.Now().Add(time.Minute); m.virtual() < n; <-tick.C {
		if time.Now().After(end) {
			m.b.t.Fatalf("%s has %d addresses of %d after a minute\n%s", m.name, m.virtual(), n, m.tail())
		}
	}
}

// processes returns the process IDs of the daemon and all its descendants.
func (m *machine) processes() []string {
	all := []string{strconv.Itoa(m.cmd.Process.Pid)}
	for i := 0; i < len(all); i++ {
		lists, _ := filepath.Glob("/proc/" + all[i] + "/task/*/children")
		for _, list := range lists {
			text, _ := os.ReadFile(list) // a thread that has ended has no list
			all = append(all, strings.Fields(string(text))...)
		}
	}
	return all
}

// processorTime returns the processor time that the daemon has used. The ticks in /proc would be too coarse for an idle one.
func (m *machine) processorTime() (used time.Duration) {
	for _, pid := range m.processes() {
		id, _ := strconv.Atoi(pid)
		var ts unix.Timespec
		if err := unix.ClockGettime(int32(^id<<3|2), &ts); err != nil { // the clock that clock_getcpuclockid(3) returns
			m.b.t.Fatal(err)
		}
		used += time.Duration(ts.Nano())
	}
	return used
}

// memory returns the daemon's memory in MiB. Memory that several processes share counts once.
func (m *machine) memory() float64 {
	var kib int
	for _, pid := range m.processes() {
		text, err := os.ReadFile("/proc/" + pid + "/smaps_rollup")
		if err != nil {
			m.b.t.Fatal(err)
		}
		_, pss, _ := strings.Cut(string(text), "\nPss:")
		n, _ := strconv.Atoi(strings.Fields(pss)[0])
		kib += n
	}
	return float64(kib) / 1024
}
