package text

import (
	"fmt"
	"strings"
	"testing"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/status"
)

// Claims whose VIPs answer are folded. No other result hides among them.
func TestFoldingKeepsFailedChecks(t *testing.T) {
	snap := load(t, "testdata/lease-holder.json")
	claim := snap.Claims[0]
	claim.Instances = nil
	snap.Claims = nil
	for i := range 20 {
		claim.Name = fmt.Sprint("VI_", i)
		claim.Checks = []status.Check{
			{Target: "http://127.0.0.1/", From: "lb01", Result: arbiter.Answers},
			{VIP: true, Target: fmt.Sprintf("10.0.0.%d:80", i), From: "lb02", Result: arbiter.Answers, AgeMS: int64(i) * 1000},
		}
		snap.Claims = append(snap.Claims, claim)
	}
	snap.Claims[3].Checks[0].Result = arbiter.Fails
	snap.Claims[5].Checks[1].Result = arbiter.Fails
	snap.Claims[6].Checks[1].Result = arbiter.Fails
	snap.Claims[7].Checks[1].Result = arbiter.Unsteady
	snap.Claims[8].Checks[1].Result = arbiter.NotChecked
	for _, text := range []string{Status(snap, night, 200), Summary(snap, night, 200)} {
		for _, want := range []string{
			"FAILS at http://127.0.0.1/", "FAILS at 10.0.0.5:80", "FAILS at 10.0.0.6:80", "failed at 10.0.0.7:80",
			"not checked at 10.0.0.8:80", "the same    VI_1 VI_2 VI_4 VI_9 ",
		} {
			if !strings.Contains(text, want) {
				t.Errorf("%q is not in\n%s", want, text)
			}
		}
	}
}

// A cause is named once, also if each claim has its own remedy. What follows from it is left to the verbose status.
func TestCauseIsNamedOnce(t *testing.T) {
	snap := load(t, "testdata/lease-holder.json")
	snap.Problems = []health.Problem{{Level: health.Degraded, Text: "a consequence", Secondary: true}}
	for _, claim := range []string{"a", "b", "c"} {
		snap.Problems = append(snap.Problems, health.Problem{Level: health.Degraded, Claim: claim, Text: "paused", Next: "resume " + claim})
	}
	const want = "DEGRADED: a and 2 more: paused\n  next  1. resume a\n        2. do the same for the other resource groups\n"
	if got := Summary(snap, night, 200); !strings.HasPrefix(got, want) {
		t.Errorf("the summary is\n%s", got)
	}
	if got := Status(snap, night, 200); !strings.Contains(got, "a consequence") {
		t.Errorf("the verbose status is\n%s", got)
	}
}
