package netns_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/solovip/solovip/internal/testing/load"
	"github.com/solovip/solovip/lab/netns"
	"github.com/solovip/solovip/lab/planted"
	"github.com/solovip/solovip/lab/scenario"
	"github.com/solovip/solovip/lab/verify"
)

// TestPlantedLies plays a power failure on a solovip that does all as it should, but tells its operator something else.
func TestPlantedLies(t *testing.T) {
	load.Take(t, load.Scenario)
	liar, err := planted.Bug{Edits: []planted.Edit{
		{File: "status/judge.go", Old: "s.Verdict, s.Why = health.Worst(s.Problems), well", Planted: "s.Verdict, s.Why = health.OK, well"},
		{File: "node/history.go", Old: "e.Lost, e.Unsure, e.InOrder = !t.let, ", Planted: "e.Lost, e.InOrder, _ = !t.let, true || "},
	}}.Program(t.Context(), t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	s := shipped(t, "power-off")
	result, err := netns.Run(t.Context(), netns.Job{Scenario: s, System: scenario.Lease, Solovip: liar, Lab: liar}, func(verify.Mark) {})
	if err != nil {
		t.Fatal(err)
	}
	keepLogs(t, result)
	failures := verify.Judge(result.History, s.Expect[scenario.Lease]).Failures
	for _, lie := range []string{"n2 reported the status OK", "w1 reported the status OK", "n1 released the VIP cleanly"} {
		if !slices.ContainsFunc(failures, func(f string) bool { return strings.Contains(f, lie) }) {
			t.Errorf("the judge does not find that %s: %q", lie, failures)
		}
	}
}
