package report

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/solovip/solovip/lab/scenario"
	"github.com/solovip/solovip/lab/verify"
)

// costing returns a run in which, after it was ready, the client got no answer for one time, and two nodes answered for another.
func costing(name string, system scenario.System, unserved, two time.Duration) *Run {
	const ready, end = 5 * time.Second, time.Minute
	h := verify.History{
		Nodes: []string{"n1", "n2"}, End: end, Marks: []verify.Mark{{At: ready, Kind: verify.Ready}},
		Spans: []verify.Span{{Source: verify.ARP, Node: "n1", From: ready, To: end}},
		Gaps:  []verify.Gap{{Source: verify.UDP, To: ready + unserved}}, // the start does not count
	}
	if system.Solovip() {
		h.Told.Readings = []verify.Reading{{Node: "n1", At: ready, OK: unserved == 0}}
	}
	if two > 0 {
		h.Spans = append(h.Spans, verify.Span{Source: verify.ARP, Node: "n2", From: end / 2, To: end/2 + two - ms})
	}
	s, _ := scenario.Find("everyday-calm")
	r := &Run{Scenario: name, System: system, Verdict: verify.Judge(h, s.Expect[system])}
	r.Result.History = h
	return r
}

func TestCosts(t *testing.T) {
	const keepalived, lease = scenario.Keepalived, scenario.Lease
	var b strings.Builder
	Printer{Out: &b}.Costs([]*Run{
		costing("just", keepalived, 2800*ms, 0), costing("just", lease, 5800*ms, 0),
		costing("once", keepalived, 0, 0), costing("once", lease, 0, 0), costing("once", lease, 3100*ms, 0), costing("once", lease, 0, 0),
		costing("split", keepalived, 0, 17000*ms), costing("split", lease, 0, 2*ms),
		costing("never-ready", keepalived, 0, 0), costing("never-ready", lease, 0, 0),
		{Scenario: "never-ready", System: lease},
		{Scenario: "no-measure", System: keepalived, Error: "find keepalived"},
		costing("no-measure", lease, 9000*ms, 0),
	})
	want := `
seconds of outage / seconds with two holders    keepalived  solovip lease
just                                            2.8 / 0.0   5.8 / 0.0
once                                            0.0 / 0.0   3.1 / 0.0 *
split                                           0.0 / 17.0  0.0 / 0.1 FAIL
never-ready                                     0.0 / 0.0   not run
no-measure                                      not run     9.0 / 0.0
* outage exceeds keepalived's by more than 3 s  0           1
scenarios with two holders                      1           1
status OK before any fault                      -           4 of 7
failover time predicted to within 1 s           -           -
`
	if diff := cmp.Diff(want, b.String()); diff != "" {
		t.Error(diff)
	}
}
