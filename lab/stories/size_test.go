package stories_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/internal/testing/tooltest"
)

// BenchmarkAddresses measures the processor time of a master with many addresses in one instance, in percent of a core.
//
//	go test ./lab/stories -run - -bench Addresses -benchtime 1x
func BenchmarkAddresses(b *testing.B) {
	for _, count := range []int{1000, 10000} {
		conf := oneInstance("10.94.0.100", 100, time.Second)
		conf = conf[:strings.LastIndex(conf, "}")] + "virtual_ipaddress_excluded {\n"
		for i := range count {
			conf += fmt.Sprintf("10.%d.1.%d\n", 100+i/250, i%250+1)
		}
		for _, system := range []string{"keepalived", "solovip"} {
			b.Run(fmt.Sprintf("%d/%s", count, system), func(b *testing.B) {
				m, start := newBench(b, "10.94.0").machine("n1", 11), (*machine).solovip
				if system == "keepalived" {
					start = (*machine).keepalived
				}
				start(m, m.write("a.conf", conf+"}\n}\n", 0o644))
				m.holdsAll(count)
				<-time.After(8 * time.Second) // until the addresses have been announced again
				before, at := m.processorTime(), time.Now()
				<-time.After(20 * time.Second) // one turn of all addresses
				b.ReportMetric(100*(m.processorTime()-before).Seconds()/time.Since(at).Seconds(), "cpu-%")
				b.ReportMetric(float64(count-m.virtual()), "lost")
				b.ReportMetric(0, "ns/op")
			})
		}
	}
}

// BenchmarkCheck measures the processor time in which each program checks a file with many instances.
//
//	go test ./lab/stories -run - -bench 'Check$' -benchtime 1x
func BenchmarkCheck(b *testing.B) {
	bin, err := binary()
	if err != nil {
		b.Fatal(err)
	}
	for _, count := range []int{2000, 20000} {
		m, _, _, _ := manyPair(b, count, "vrrp") //nolint:dogsled // only its interfaces are needed
		conf := m.write("a.conf", manyInstances(count, 100), 0o644)
		for name, check := range map[string][]string{"keepalived": {"keepalived", "-t", "-f", conf}, "solovip": {bin, "config", "check", conf}} {
			b.Run(fmt.Sprintf("%d/%s", count, name), func(b *testing.B) {
				const timeout = 10 * time.Minute // keepalived needs half a minute for the larger file on an idle machine
				answer := tooltest.RunWithin(b, timeout, append([]string{"ip", "netns", "exec", m.b.ns(m.name)}, check...)...)
				if answer.Code != 0 {
					b.Fatalf("exit code %d: %.1000s", answer.Code, answer.Output())
				}
				b.ReportMetric(answer.CPU.Seconds(), "cpu-s")
				b.ReportMetric(0, "ns/op")
			})
		}
	}
}
