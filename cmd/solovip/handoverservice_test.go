package main

import (
	"testing"

	"github.com/solovip/solovip/status"
)

// During an upgrade the command is newer than the daemon, whose status does not have the condition of its services.
func TestHandoverToADaemonOfAnEarlierReleaseEnds(t *testing.T) {
	for guards, ends := range map[string]bool{"starting": false, status.GuardsRunning: true} {
		claim := status.Claim{Name: "VI_1", Holder: "lb01", Services: status.Services{Guards: guards}}
		m := move{claim: "VI_1", startsOn: "lb01"}
		if _, over := m.followService(status.Snapshot{Node: "lb01", Version: "0.6.0"}, claim); over != ends || m.err != nil {
			t.Errorf("with services that are %s, the wait is over: %t, %v", guards, over, m.err)
		}
	}
}
