package stories_test

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/testing/needs"
	"github.com/solovip/solovip/lab/cluster"
)

var idleFor = flag.Duration("idle", time.Minute, "how long BenchmarkIdle watches")

// BenchmarkIdle measures what a healthy pair with one VIP costs. All systems run side by side, so they meet the same machine.
// The witness has TLS, and its state on an ext4 of its own. Each host has a router, and its own copy of the program.
//
//	go test ./lab/stories -run - -bench Idle -benchtime 1x -timeout 1h -idle 20m
func BenchmarkIdle(b *testing.B) {
	needs.Programs(b, "mkfs.ext4", "keepalived")
	this := underTest(b).path
	sites := []*idleSite{
		startIdleKeepalived(b),
		startIdleCluster(b, "released", newestRelease(b).path, arbiter.ModeLease, ""),
		startIdleCluster(b, "lease", this, arbiter.ModeLease, ""),
		startIdleCluster(b, "fast", this, arbiter.ModeLease, "timing fast"),
		startIdleCluster(b, "quorum", this, arbiter.ModeQuorum, ""),
	}
	<-time.After(40 * time.Second) // the work after a start is not measured
	for _, s := range sites {
		s.first = s.read(b)
	}
	<-time.After(*idleFor)
	for _, s := range sites {
		last := s.read(b)
		seconds := last.at.Sub(s.first.at).Seconds()
		const gigabytesADay = 86400 / 1e9
		b.Run(s.name, func(b *testing.B) {
			b.ReportMetric(0, "ns/op")
			for role, host := range s.hosts {
				b.ReportMetric(100*(last.cpu[role]-s.first.cpu[role]).Seconds()/seconds, role+"-cpu-%")
				b.ReportMetric(host.Memory(), role+"-MiB")
				b.ReportMetric((last.network[role]-s.first.network[role])/seconds*gigabytesADay, role+"-net-GB/day")
			}
			b.ReportMetric((last.disk-s.first.disk)/seconds*gigabytesADay, "witness-disk-GB/day")
		})
	}
}

type idleSite struct {
	name  string
	hosts map[string]*cluster.Host // by role
	first idleReading
}

// idleReading has counters, by role.
type idleReading struct {
	at      time.Time
	cpu     map[string]time.Duration
	network map[string]float64 // bytes, both ways
	disk    float64            // bytes that the witness has written
}

func startIdleKeepalived(b *testing.B) *idleSite {
	b.Helper()
	network := cluster.NewNetwork(b, "10.95.0")
	s := &idleSite{name: "keepalived", hosts: map[string]*cluster.Host{}}
	const instance = "vrrp_instance VI_1 {\ninterface eth0\nvirtual_router_id 51\npriority %d\nvirtual_ipaddress {\n%s/24\n}\n}\n"
	for role, priority := range map[string]int{"holder": 150, "backup": 90} {
		host := network.Add(role, priority)
		host.Write(cluster.ConfFile, fmt.Sprintf(instance, priority, cluster.VIP), 0o644)
		host.StartKeepalived()
		s.hosts[role] = host
	}
	network.Await("keepalived has the VIP", func() bool { return s.hosts["holder"].Has(cluster.VIP) })
	return s
}

func startIdleCluster(b *testing.B, name, program string, mode arbiter.Mode, timing string) *idleSite {
	b.Helper()
	c := cluster.New(b, cluster.Config{Mode: mode, Quiet: true})
	s := &idleSite{name: name, hosts: map[string]*cluster.Host{"holder": c.N1, "backup": c.N2, "witness": c.W1}}
	for _, host := range s.hosts {
		host.Program = host.Path("solovip")
		host.Shell("dd status=none bs=32k of=solovip <" + program + "; chmod +x solovip; ip route add default via " + c.Client.Addr)
		if timing != "" {
			host.Shell("sed -i '/^witness {/a " + timing + "' " + cluster.ConfFile)
		}
	}
	c.W1.GiveDisk()
	c.Start()
	return s
}

func (s *idleSite) read(b *testing.B) idleReading {
	b.Helper()
	r := idleReading{at: time.Now(), cpu: map[string]time.Duration{}, network: map[string]float64{}}
	for role, host := range s.hosts {
		r.cpu[role] = host.ProcessorTime()
		for count := range strings.FieldsSeq(host.Shell("cat /sys/class/net/eth0/statistics/[rt]x_bytes")) {
			r.network[role] += counter(b, count)
		}
	}
	if witness := s.hosts["witness"]; witness != nil {
		device := filepath.Base(strings.TrimSpace(witness.Shell("sync -f state; findmnt -no SOURCE state")))
		stat, err := os.ReadFile("/sys/block/" + device + "/stat")
		if err != nil {
			b.Fatal(err)
		}
		const sectorsWritten = 6
		r.disk = 512 * counter(b, strings.Fields(string(stat))[sectorsWritten])
	}
	return r
}

func counter(b *testing.B, text string) float64 {
	b.Helper()
	number, err := strconv.ParseFloat(text, 64)
	if err != nil {
		b.Fatal(err)
	}
	return number
}
