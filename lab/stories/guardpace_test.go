package stories_test

import (
	"os/exec"
	"slices"
	"testing"
	"time"
)

// slowService writes down its process ID, and needs nearly a minute to stop.
const slowService = "trap 'sleep 55; exit' TERM\necho $$ >@DIR@/pid\nsleep 1000 &\nwait\n"

// BenchmarkServiceAfterPowerOff measures how long after the address the new holder starts a guarded service, when the former holder
// has lost power. That should be 3 s at most, however long an orderly stop may take. Each iteration is one power failure.
//
//	go test ./lab/stories -run - -bench ServiceAfterPowerOff -benchtime 5x
func BenchmarkServiceAfterPowerOff(b *testing.B) {
	for _, guard := range []struct{ name, timeouts string }{
		{"stop_timeout_60", " stop_timeout 60\n kill_timeout 2\n"},
		{"no_timeouts", ""},
	} {
		b.Run(guard.name, func(b *testing.B) {
			var took []time.Duration
			for b.Loop() {
				took = append(took, serviceAfterPowerOff(b, guard.timeouts))
			}
			slices.Sort(took)
			b.ReportMetric(milliseconds(quantile(took, 0.5)), "median-ms")
			b.ReportMetric(milliseconds(slices.Max(took)), "worst-ms")
			b.ReportMetric(0, "ns/op")
		})
	}
}

// serviceAfterPowerOff switches off the holder of a new pair. It returns the time from the address to the service on the other node.
func serviceAfterPowerOff(b *testing.B, timeouts string) time.Duration {
	b.Helper()
	lan := newBench(b, "10.97.0")
	n1, n2, w1, vip := lan.machine("n1", 11), lan.machine("n2", 12), lan.machine("w1", 13), lan.net+".100"
	startAll("lease", w1, []*machine{n1, n2}, func(m *machine) string {
		m.write("serve", slowService, 0o644)
		return oneInstance(vip, map[*machine]int{n1: 150, n2: 100}[m], time.Second) +
			"guard db {\n protects VI_1\n start \"/bin/sh @DIR@/serve\"\n pid_file @DIR@/pid\n" + timeouts + "}\n"
	})
	defer w1.kill()
	defer n2.powerOff()
	defer n1.powerOff()
	lan.await(2*time.Minute, "the service runs on n1", n1.serves, n1, n2, w1)
	lan.await(time.Minute, "n2 says that all is well", func() bool { _, code := n2.command("status"); return code == 0 }, n2)
	n1.powerOff()
	lan.await(time.Minute, "n2 has the address", func() bool { return n2.has(vip, "") }, n2)
	return lan.await(2*time.Minute, "the service runs on n2", n2.serves, n2)
}

// powerOff pulls the machine's cable, and kills its daemon and its guarded services.
func (m *machine) powerOff() {
	m.b.t.Helper()
	m.b.run("ip", "-n", m.b.ns("sw"), "link", "set", "p"+m.name, "down")
	m.kill()
	bin, err := binary()
	if err != nil {
		m.b.t.Fatal(err)
	}
	m.b.await(time.Minute, "nothing runs on "+m.name, func() bool { // it is refused until the worker has ended
		return exec.Command("ip", "netns", "exec", m.b.ns(m.name), bin, "node", "--clean-up", "--run-dir", m.dir+"/run").Run() == nil
	}, m)
}
