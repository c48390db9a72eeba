package metrics

import (
	"net/netip"
	"regexp"
	"testing"
	"time"

	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/internal/testing/release"
	"github.com/solovip/solovip/status"
)

// TestOffersMetrics scrapes a node and a witness that have something to say for every metric.
func TestOffersMetrics(t *testing.T) {
	family := regexp.MustCompile(`(?m)^# TYPE (\S+) (\S+)\n((?:[^#].*\n)*)`)
	label := regexp.MustCompile(`[{,](\w+)="`)
	o := release.Offers{}
	for who, from := range map[string]Source{
		"node": {Cluster: "edge", Node: everything, RunDir: balancer(t, balanced), Gate: func() (map[netip.Addr]time.Duration, error) {
			return map[netip.Addr]time.Duration{netip.MustParseAddr("10.0.0.100"): time.Millisecond}, nil
		}},
		"witness": {Witness: func() control.WitnessSnapshot {
			return control.WitnessSnapshot{Problems: []string{"one"}, Certificates: everything().Certificates, Clusters: []control.WitnessCluster{
				{Name: "edge", ID: "1f", Members: []control.WitnessMember{{Name: "lb01", Alive: true}}},
				{Name: "core", ID: "2e", Trouble: "the port is in use"},
			}}
		}},
	} {
		from.Identity = func() (string, []status.Member) { return "1f", nil }
		_, at := serve(t, from)
		for _, f := range family.FindAllStringSubmatch(firstScrape(t, at), -1) {
			o.Add(who+" "+f[1], f[2])
			for _, l := range label.FindAllStringSubmatch(f[3], -1) {
				o.Add(who+" "+f[1], "label "+l[1])
			}
		}
	}
	o.Check(t, "metrics")
}
