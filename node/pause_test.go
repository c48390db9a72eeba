package node

import (
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/health/healthcheck"
)

func TestPauseOfAGuardThatOnlyChecksNamesStandby(t *testing.T) {
	for name, tc := range map[string]struct{ node, paused string }{
		"by its name":              {"", "web"},
		"by its claim":             {"", "VI_1"},
		"beside a guarded service": {"guarded", "web"},
	} {
		w := played(t, tc.node, "start", "run 7s").w
		w.node.claims["VI_1"].cfg.Checks = []healthcheck.Check{{Name: "web"}}
		_, err := order{n: w.node, now: w.now}.pause(PauseGuards{Name: tc.paused, For: time.Minute})
		if err == nil || !strings.Contains(err.Error(), "solovip standby on") {
			t.Errorf("%s: the answer is %v", name, err)
		}
	}
}
