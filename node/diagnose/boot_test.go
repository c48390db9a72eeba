package diagnose

import (
	"testing"

	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/status"
)

// Scripts start the unit without enabling it, and then wait for the exit status 0.
func TestADisabledUnitKeepsTheVerdict(t *testing.T) {
	for _, off := range []Disabled{{Daemon: "solovip.service"}, {Timer: "solovip-renew.timer"}} {
		var j status.Judgement
		j.Judge(off.Problems("n1"), "all is well")
		j.Judge(off.Problems("n1"), j.Why)
		if j.Verdict != health.OK || len(j.Problems) != 0 || len(j.Warnings) != 1 {
			t.Errorf("%+v: got %+v, want OK with one warning", off, j)
		}
	}
}
