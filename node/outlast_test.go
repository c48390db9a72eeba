package node

import (
	"testing"

	"github.com/solovip/solovip/witness"
)

// TestOutlastIsToldOnceStored: a holder with a slower timing relies on this node to wait for it after a restart, too. So the record
// of this node must not say that it would while its disk refuses to note that.
func TestOutlastIsToldOnceStored(t *testing.T) {
	var s scriptRun
	told := func(commands ...string) int64 {
		t.Helper()
		for _, line := range commands {
			if err := s.command(line); err != nil {
				t.Fatalf("%s: %v", line, err)
			}
		}
		return s.w.store.observe().Nodes["n1"].Record.OutlastMS
	}
	before := told("node mode=lease peers=n2", "start", "lease n2 on", "lease n2 take VI_1", "run 2s", "fail store full")
	slow := witness.WAN()
	s.w.peers["n2"].lease.Retime(s.w.now, slow)
	if got := told("run 5s"); got != before {
		t.Errorf("the disk is full, and the record says %d ms instead of %d", got, before)
	}
	if got, want := told("works store", "run 5s"), witness.WaitFor(slow.Hold, slow.Late).Milliseconds(); got != want || got <= before {
		t.Errorf("the disk works again, and the record says %d ms, want %d", got, want)
	}
}
