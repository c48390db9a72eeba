package verify_test

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/solovip/solovip/lab/verify"
)

func TestReadiness(t *testing.T) {
	const s = time.Second
	loss := verify.Mark{At: 10 * s, Kind: verify.Fault, Node: "n1", Kills: true}
	for name, c := range map[string]struct {
		marks   []verify.Mark
		n2Holds time.Duration // from when on; 0: never
		want    verify.Readiness
	}{
		"calm":               {want: verify.Readiness{Calm: 4, OK: 3}},
		"a late failover":    {[]verify.Mark{loss}, 15 * s, verify.Readiness{Calm: 3, OK: 2, Misses: []time.Duration{2 * s}}},
		"an early failover":  {[]verify.Mark{loss}, 12 * s, verify.Readiness{Calm: 3, OK: 2, Misses: []time.Duration{s}}},
		"no failover":        {[]verify.Mark{loss}, 0, verify.Readiness{Calm: 3, OK: 2, Misses: []time.Duration{17 * s}}},
		"the backup is lost": {[]verify.Mark{{At: 10 * s, Kind: verify.Fault, Node: "n2", Kills: true}}, 0, verify.Readiness{Calm: 3, OK: 2}},
		"two faults at once": {[]verify.Mark{loss, {At: 10*s + 1, Kind: verify.Fault, Node: "w1"}}, 0, verify.Readiness{Calm: 3, OK: 2}},
	} {
		h := verify.History{
			Nodes: []string{"n1", "n2"}, End: 30 * s, Marks: append([]verify.Mark{{At: 5 * s, Kind: verify.Ready}}, c.marks...),
			Spans: []verify.Span{{Source: verify.ARP, Node: "n1", To: 10 * s}},
			Told: verify.Told{Readings: []verify.Reading{
				{Node: "n1", At: s},
				{Node: "n1", At: 6 * s, OK: true, Failover: 9 * s},
				{Node: "n1", At: 9 * s, Failover: 9 * s},
				{Node: "n2", At: 9 * s, OK: true, Failover: 3 * s},
				{Node: "n2", At: 11 * s, OK: true, Failover: 5 * s},
			}},
		}
		if c.n2Holds > 0 {
			h.Spans = append(h.Spans, verify.Span{Source: verify.ARP, Node: "n2", From: c.n2Holds, To: h.End})
		}
		if diff := cmp.Diff(c.want, verify.ReadinessOf(h)); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
	}
}
