package diagnose

import (
	"strings"
	"testing"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/status"
)

func TestCommandsAreRefusedBesideATooOldMember(t *testing.T) {
	var fromSource status.Snapshot
	fromSource.Problems = status.Meet([]status.Heard{{Fresh: true, Report: arbiter.Report{Node: "n2", Version: "905f750c"}}})
	for name, c := range map[string]struct {
		status status.Snapshot
		named  string // empty: nothing is refused
	}{
		"the local daemon":         {status.Snapshot{Node: "n1", Version: "0.7.0"}, "n1"},
		"a peer":                   {status.Snapshot{Peers: []status.Peer{{Name: "n2", Version: "0.7.0", Heard: true}}}, "n2"},
		"a peer built from source": {fromSource, "n2"},
		"a peer that has stopped":  {status.Snapshot{Peers: []status.Peer{{Name: "n2", Version: "0.7.0"}}}, ""},
		"the last release":         {status.Snapshot{Node: "n1", Version: arbiter.OldestRelease}, ""},
	} {
		err := RefuseTooOld(c.status)
		if (err != nil) != (c.named != "") || (err != nil && !strings.Contains(err.Error(), "because "+c.named+" is running")) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
