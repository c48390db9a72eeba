package readiness

import "testing"

// A reload that breaks a check is excused only by an outage that the holder's own guards have seen.
func TestOnlyTheHoldersOwnGuardsShowThatItsServiceIsDown(t *testing.T) {
	t.Parallel()
	allFail := Results("").With("web", Down)
	for _, c := range []struct {
		code   Code
		checks Results
		want   bool
	}{
		{ServiceFails, "", true},
		{HealthFails, allFail, true},
		{HealthFails, allFail.With("dns", Passes), false},
		{VIPFails, "", false},
		{DeadLink, "", false},
	} {
		holder := Node{Checks: c.checks, Findings: []Finding{Found(c.code)}}
		if got := holder.ServiceIsDown(); got != c.want {
			t.Errorf("a holder with %s and the checks %q: got %t, want %t", c.code, c.checks, got, c.want)
		}
	}
}
