package provision

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/solovip/solovip/checks/trial"
)

// TestJoinAsksBeforeItDrops: only a real server that is down and gets traffic now is worth a question, and --yes does not answer it.
func TestJoinAsksBeforeItDrops(t *testing.T) {
	for _, row := range []struct {
		name                 string
		verdict              trial.Verdict
		weight               int
		answer, asks, goesOn bool
	}{
		{"up", trial.Up, 1, false, false, true},
		{"not checked", trial.Unchecked, 1, false, false, true},
		{"down for keepalived, too", trial.Down, 0, false, false, true},
		{"dropped, no", trial.Down, 1, false, true, false},
		{"dropped, yes", trial.Down, 1, true, true, true},
	} {
		var out strings.Builder
		asked := false
		j := joiner{Host: Host{Out: &out}, opt: JoinOptions{
			Confirm: func(string) bool { return true },
			Insist:  func(string) bool { asked = true; return row.answer },
		}}
		server := trial.Server{Addr: netip.MustParseAddrPort("10.9.0.1:443"), Verdict: row.verdict, InTable: true, Weight: row.weight}
		err := j.confirmDrops(trial.Report{HasTable: true, Pools: []trial.Pool{{Name: "web", Servers: []trial.Server{server}}}})
		if asked != row.asks || (err == nil) != row.goesOn || strings.Contains(out.String(), "10.9.0.1:443") != row.asks {
			t.Errorf("%s: asked %t, %v:\n%s", row.name, asked, err, &out)
		}
	}
}
