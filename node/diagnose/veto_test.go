package diagnose

import (
	"testing"

	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/status"
)

func TestAcceptVetoHidesOnlyTheMode(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		more     []health.Problem
		failover *status.Failover
		want     health.Verdict
	}{
		"healthy":            {nil, &status.Failover{Ready: true}, health.OK},
		"no failover":        {nil, &status.Failover{Why: "why"}, health.Degraded},
		"the peer is off":    {problems{status.Absent("lb02", false, false, false)}, nil, health.Degraded},
		"the peer is unsafe": {problems{unsafePeer.of(subject{member: "lb02"}, "vrrp")}, nil, health.Unsafe},
	} {
		var j status.Judgement
		j.Judge(append(tt.more, unsafeMode.of(subject{}, "a total cut")), "")
		if got := AcceptVeto(j, tt.failover); got.Verdict != tt.want || got.Safety != "unsafe" {
			t.Errorf("%s: got %v and %s, want %v and unsafe", name, got.Verdict, got.Safety, tt.want)
		}
	}
}
