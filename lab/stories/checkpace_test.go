package stories_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/lab/cluster"
)

const (
	timedCheckBlock = "vrrp_script web {\nscript \"/bin/sh @DIR@/check\"\ninterval 1\ntimeout 3\nfall 2\nweight -60\n}\n"

	// timedCheck fails after as many seconds as the file ill says, and notes when. That shifts the failure against the adverts, and
	// against the runs on the other node.
	timedCheck = `test -e @DIR@/ill || exit 0
sleep "$(cat @DIR@/ill)"
date -u +%FT%T.%NZ >>@DIR@/failures
exit 1
`
)

// checkedPair is two nodes with timedCheck, of which n1 is preferred, and their client.
type checkedPair struct {
	*cluster.Network
	n1, n2 *cluster.Host
	client *cluster.Visitor
}

func checkedKeepalived(b *testing.B) checkedPair {
	b.Helper()
	lan := cluster.NewNetwork(b, siteNet)
	p := checkedPair{Network: lan, n1: lan.Add("n1", 11), n2: lan.Add("n2", 12)}
	for node, priority := range map[*cluster.Host]int{p.n1: 150, p.n2: 100} {
		instance := strings.Replace(siteInstance("VI_1", 100, priority), " priority", tracksWeb+" priority", 1)
		node.Write("check", timedCheck, 0o644)
		node.Write(cluster.ConfFile, "global_defs {\nscript_user root\n}\n"+timedCheckBlock+instance, 0o644)
		node.StartKeepalived()
	}
	p.client = lan.Add("c1", 200).Visit(siteVIP, p.n1, p.n2)
	return p
}

func checkedSolovip(b *testing.B, adverts bool) checkedPair {
	b.Helper()
	c := cluster.New(b, cluster.Config{Mode: arbiter.ModeLease, Blocks: timedCheckBlock, Instance: tracksWeb})
	for _, node := range c.Nodes() {
		node.Write("check", timedCheck, 0o644)
	}
	c.Start()
	if !adverts {
		dropAdverts(b, c)
		membersSay(b, c, "receives no VRRP adverts from n1")
	}
	return checkedPair{Network: c.Network, n1: c.N1, n2: c.N2, client: c.Client.Visit(cluster.VIP, c.Nodes()...)}
}

// fail lets the check fail on n1, once that node has served for an advert interval.
func (p checkedPair) fail() {
	p.Await("n1 serves", func() bool { return p.client.ServedBy(p.n1) && time.Since(p.client.Since()) > time.Second })
	delay := rand.N(time.Second)
	p.n1.Shell(fmt.Sprintf(": >failures; echo %.3f >delay; mv delay ill", delay.Seconds()))
}

// awaitMove returns the time from the second failed run until n2 has served the client. It then repairs n1.
func (p checkedPair) awaitMove(b *testing.B) time.Duration {
	b.Helper()
	p.Await("n2 serves", func() bool { return p.client.ServedBy(p.n2) })
	confirmed, err := time.Parse(time.RFC3339Nano, strings.TrimSpace(p.n1.Shell("sed -n 2p failures; rm ill")))
	if err != nil {
		b.Fatalf("the VIP has moved without two failed runs: %v", err)
	}
	return p.client.Since().Sub(confirmed)
}

// BenchmarkFailedCheck measures the time from the confirmed failure of a check with a weight until the other node serves a client.
// The three pairs run side by side. Each iteration has eleven failures on each of them.
//
//	go test ./lab/stories -run - -bench FailedCheck -benchtime 1x
func BenchmarkFailedCheck(b *testing.B) {
	const failures = 11
	pairs := map[string]checkedPair{
		"keepalived": checkedKeepalived(b),
		"solovip":    checkedSolovip(b, true),
		"no-adverts": checkedSolovip(b, false),
	}
	took := map[string][]time.Duration{}
	for b.Loop() {
		for range failures {
			for _, pair := range pairs {
				pair.fail()
			}
			for name, pair := range pairs {
				took[name] = append(took[name], pair.awaitMove(b))
			}
		}
	}
	for name, times := range took {
		slices.Sort(times)
		b.ReportMetric(milliseconds(quantile(times, 0.5)), name+"-median-ms")
		b.ReportMetric(milliseconds(slices.Max(times)), name+"-worst-ms")
	}
	b.ReportMetric(0, "ns/op")
}
