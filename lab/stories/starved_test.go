package stories_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/internal/testing/needs"
)

// fencedLine is in the log once for each fencing.
const fencedLine = "fenced: this node stays out"

// comparedPair is manyPair for a system such as "lease-released". run starts a node with its priority.
func comparedPair(b *testing.B, instances int, system string) (n1, n2 *machine, run func(m *machine, priority int)) {
	b.Helper()
	mode, released := strings.CutSuffix(system, "-released")
	n1, n2, start, extra := manyPair(b, instances, mode)
	if _, err := binary(); err != nil { // it is built before anything is timed
		b.Fatal(err)
	}
	if released {
		n1.program = newestRelease(b).path
		n2.program = n1.program
	}
	return n1, n2, func(m *machine, priority int) {
		start(m, m.write("a.conf", extra+manyInstances(instances, priority), 0o644))
	}
}

// unplug ends a machine of manyPair without a word to the other one.
func (m *machine) unplug() {
	m.b.run("ip", "-n", m.b.ns("sw"), "link", "set", "p"+m.name, "down")
	const silence = "table ip off { chain out { type filter hook output priority 0; policy drop; }; }"
	m.b.run("ip", "netns", "exec", m.b.ns(m.name), "nft", silence)
	m.kill()
}

// starve gives the daemon's processes a share of one core, until they end.
func (m *machine) starve(b *testing.B, percent int) {
	b.Helper()
	top, file := "/sys/fs/cgroup/cpu", "cpu.cfs_quota_us"
	if _, err := os.Stat(filepath.Join(top, file)); err != nil {
		top, file = "/sys/fs/cgroup", "cpu.max"
	}
	group := filepath.Join(top, m.b.ns(m.name))
	m.b.run("sh", "-ec", fmt.Sprintf("mkdir %s; echo %d000 >%[1]s/%[3]s", group, percent, file)) // of 100 ms
	for _, pid := range m.processes() {
		_ = os.WriteFile(filepath.Join(group, "cgroup.procs"), []byte(pid), 0o600) // it may have ended
	}
	b.Cleanup(func() {
		m.b.run("sh", "-c", "xargs -r kill -KILL <"+group+"/cgroup.procs; true")
		m.b.await(time.Minute, "the control group is empty", func() bool { return os.Remove(group) == nil })
	})
}

// watchArrivals reports how many addresses the taker has when it has all, or after a limit. It returns the most that were on no host.
func watchArrivals(b *testing.B, from, to *machine, instances int) (mostOff int) {
	b.Helper()
	const limit = 40 * time.Second
	began := time.Now()
	arrived := 0
	for tick := time.Tick(250 * time.Millisecond); arrived < instances && time.Since(began) < limit; <-tick {
		left := from.virtual()
		arrived = to.virtual()
		mostOff = max(mostOff, instances-left-arrived)
	}
	b.ReportMetric(time.Since(began).Seconds(), "s")
	b.ReportMetric(float64(arrived), "arrived")
	b.ReportMetric(float64(from.told(fencedLine)+to.told(fencedLine)), "fenced")
	b.ReportMetric(0, "ns/op")
	return mostOff
}

// BenchmarkStarved moves 250 instances between nodes that have 7 % of a core each.
//
//	go test ./lab/stories -run - -bench Starved -benchtime 1x
func BenchmarkStarved(b *testing.B) {
	const instances, percent = 250, 7
	for _, system := range []string{"lease", "lease-released", "keepalived"} {
		begin := func(b *testing.B, priority int, startsFor time.Duration) (holder, other *machine) {
			b.Helper()
			other, holder, run := comparedPair(b, instances, system)
			run(holder, 100)
			holder.holdsAll(instances)
			<-time.After(6 * time.Second) // until it has announced the addresses again
			run(other, priority)
			<-time.After(startsFor)
			holder.starve(b, percent)
			other.starve(b, percent)
			return holder, other
		}
		b.Run("failback/"+system, func(b *testing.B) {
			holder, other := begin(b, 200, 2*time.Second)
			b.ReportMetric(float64(watchArrivals(b, holder, other, instances)), "most-off")
		})
		b.Run("power/"+system, func(b *testing.B) {
			holder, other := begin(b, 50, 7*time.Second)
			holder.unplug()
			watchArrivals(b, holder, other, instances)
		})
	}
}

// BenchmarkSlowVoter lets the holder of 100 instances lose power, in mode quorum. Each sync of the witness takes 25 ms.
//
//	go test ./lab/stories -run - -bench SlowVoter -benchtime 1x
func BenchmarkSlowVoter(b *testing.B) {
	const instances = 100
	needs.Programs(b, "strace")
	present, err := binary()
	if err != nil {
		b.Fatal(err)
	}
	for name, program := range map[string]string{"quorum": present, "quorum-released": newestRelease(b).path} {
		b.Run(name, func(b *testing.B) {
			n1, n2, _, _ := manyPair(b, instances, "quorum")
			w1 := n1.b.machine("w1", 13)
			blocks := fmt.Sprintf("cluster edge {\n node n1 %s\n node n2 %s\n witness w1 %s\n insecure on\n}\n", n1.addr, n2.addr, w1.addr)
			w1.under = strings.Fields("strace -f --seccomp-bpf -qq -o /dev/null -e signal=none -e trace=fsync,fdatasync " +
				"-e inject=fsync,fdatasync:delay_enter=25ms")
			conf := w1.write("a.conf", blocks, 0o644)
			w1.start(program, "witness", "-f", conf, "--run-dir", w1.dir+"/run", "--state-dir", w1.dir+"/state")
			for i, m := range []*machine{n1, n2} {
				m.program = program
				m.solovip(m.write("a.conf", blocks+manyInstances(instances, 200-100*i), 0o644))
			}
			n1.holdsAll(instances)
			<-time.After(8 * time.Second) // until the witness has stored the tokens of the start
			n1.unplug()
			watchArrivals(b, n1, n2, instances)
		})
	}
}
