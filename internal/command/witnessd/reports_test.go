package witnessd

import (
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
)

func TestAnOldRelayDoesNotMakeANodeLookOld(t *testing.T) {
	t.Parallel()
	var heard reports
	for _, step := range []struct {
		what   string
		report arbiter.Report
		want   bool
	}{
		{"a direct report", arbiter.Report{Node: "n2", Incarnation: 1, Seq: 1, Ranks: true}, true},
		{"a report through an old relay", arbiter.Report{Node: "n2", Incarnation: 1, Seq: 2}, true},
		{"a restart with an old release", arbiter.Report{Node: "n2", Incarnation: 2, Seq: 1}, false},
		{"a late report of the previous start", arbiter.Report{Node: "n2", Incarnation: 1, Seq: 3, Ranks: true}, false},
		{"an upgrade, first heard through an old relay", arbiter.Report{Node: "n2", Incarnation: 3, Seq: 1}, false},
		{"the direct copy of that report", arbiter.Report{Node: "n2", Incarnation: 3, Seq: 1, Ranks: true}, true},
	} {
		heard.note(time.Time{}, step.report)
		if got := heard.canCall("n2"); got != step.want {
			t.Errorf("after %s, canCall says %v", step.what, got)
		}
	}
}
