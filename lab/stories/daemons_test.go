package stories_test

import (
	"fmt"
	"testing"
	"time"
)

// BenchmarkDaemons measures what one more daemon on a host costs, as where Neutron runs one for each router: the step from ten
// daemons with one instance each to twenty.
//
//	go test ./lab/stories -run - -bench Daemons -benchtime 1x
func BenchmarkDaemons(b *testing.B) {
	b.Run("keepalived", func(b *testing.B) { measureDaemons(b, (*machine).keepalived) })
	b.Run("solovip", func(b *testing.B) { measureDaemons(b, (*machine).solovip) })
}

func measureDaemons(b *testing.B, start func(*machine, string)) {
	b.Helper()
	const step, window = 10, 10 * time.Second
	lan := newBench(b, "10.2.0")
	var all []*machine
	grow := func() (mib float64) {
		for range step {
			n := len(all) + 1
			m, vip := lan.machine(fmt.Sprint("r", n), n), fmt.Sprint("10.2.0.", 100+n)
			start(m, m.write("a.conf", fmt.Sprintf("vrrp_instance VR {\ninterface eth0\nvirtual_router_id %d\nadvert_int 2\nvirtual_ipaddress {\n%s\n}\n}\n", n, vip), 0o644))
			all = append(all, m)
		}
		<-time.After(20 * time.Second) // until the memory of the start is returned
		for i, m := range all {
			if !m.has(fmt.Sprint("10.2.0.", 101+i), "") {
				b.Fatalf("%s does not have its VIP\n%s", m.name, m.tail())
			}
			mib += m.memory()
		}
		return mib
	}
	few := grow()
	b.ReportMetric((grow()-few)/step, "MiB")
	used := func() (sum time.Duration) {
		for _, m := range all {
			sum += m.processorTime()
		}
		return sum
	}
	before, at := used(), time.Now()
	<-time.After(window)
	b.ReportMetric(100*(used()-before).Seconds()/time.Since(at).Seconds()/float64(len(all)), "cpu-%")
	b.ReportMetric(0, "ns/op")
}
