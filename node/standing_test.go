package node

import (
	"testing"

	"github.com/solovip/solovip/internal/core/readiness"
)

// A VIP keeps its last result while it is not tried. That must not hide a dead service from a reload.
func TestAVIPThatPassedDoesNotHideAnOutage(t *testing.T) {
	vips := readiness.Results("").With("a", readiness.Down).With("b", readiness.Passes)
	for code, want := range map[readiness.Code]bool{
		readiness.VIPFails:       true,
		readiness.HealthRecovers: true,
		readiness.DeadLink:       false,
		readiness.DeafLink:       false,
		readiness.HealthFails:    false,
		readiness.ServiceFails:   false,
	} {
		holder := readiness.Node{VIPs: vips, Findings: []readiness.Finding{readiness.Found(code)}}
		if got := servesInPart(holder); got != want {
			t.Errorf("a holder with %s serves in part: %t, want %t", code, got, want)
		}
	}
}
