package track

import (
	"testing"

	"github.com/solovip/solovip/health/healthcheck"
)

func TestAFailureByADetourCountsOnlyAfterAnAnswer(t *testing.T) {
	var d detours
	direct := func(healthcheck.Check) bool { return true }
	indirect := func(healthcheck.Check) bool { return false }
	silence := healthcheck.TimedOut()
	if got := d.judge(healthcheck.Check{}, silence, direct); got != silence {
		t.Errorf("a failure on the VIP's own network counts as %+v", got)
	}
	if got := d.judge(healthcheck.Check{}, silence, indirect); got.Cause != healthcheck.NotAsked {
		t.Errorf("the first failure by a detour counts as %+v", got)
	}
	if got := d.judge(healthcheck.Check{}, healthcheck.Failure{}, indirect); got != (healthcheck.Failure{}) {
		t.Errorf("an answer by a detour counts as %+v", got)
	}
	if got := d.judge(healthcheck.Check{}, silence, indirect); got != silence {
		t.Errorf("a failure after an answer counts as %+v", got)
	}
}
