package node

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/solovip/solovip/health"
)

// While the old holder is stopping its service, the status must not say that it holds the claim, or that it refuses to take it.
func TestSlowHandoverIsExplained(t *testing.T) {
	c := scene(t, "node mode=lease peers=n2\n"+leasedScene+"\npeer n2 holds=no guards\nrun 1s").Claims[0]
	if c.LettingGo != "n2" || len(c.Next) != 1 || c.Next[0].Name != "n1" {
		t.Errorf("%q lets go, and next are %+v; want n2, and n1", c.LettingGo, c.Next)
	}
	for _, loss := range c.IfLost {
		if loss.Member == "n2" && !strings.HasPrefix(loss.Follows, "n1 takes the VIP after") {
			t.Errorf("if n2 is lost: %s", loss.Follows)
		}
	}
}

// A node that is cut off has to assume that the holder still runs. It must not advise switching off the node that serves the clients.
func TestCutOffNodeSuspectsTheHolder(t *testing.T) {
	c := scene(t, "node mode=lease peers=n2\nwitness down\npeer n2 silent\nstation 02:00:00:00:00:99\nstart\nrun 10s").Claims[0]
	switchOff := regexp.MustCompile(`\b(switch|power)(ed)? (\w+ )?off\b|solovip take`)
	if !strings.Contains(c.Needs, "restore the connection to n2") || switchOff.MatchString(c.Needs) {
		t.Error(c.Needs)
	}
}

// The status asks for an operator's help only if the fencing does not end by itself.
func TestFencedSaysWhatEndsIt(t *testing.T) {
	const cutOff = "\nwitness down\npeer n2 silent\nrun 10s"
	const back = "\npeer n2 state=MASTER holds token=2\nwitness up\nrun 5s"
	for story, want := range map[string]string{
		"\nfence VI_1\nrun 1s": "until an operator clears it",
		cutOff:                 "while it cannot get permission",
		cutOff + "\nlease n2 on\nlease n2 take VI_1\nrun 4s" + back: "waiting for the fencing to clear automatically",
	} {
		problems := scene(t, "node mode=lease peers=n2\n"+holderScene+story).Problems
		if !slices.ContainsFunc(problems, func(p health.Problem) bool { return p.Kind == health.Fenced && strings.Contains(p.Text, want) }) {
			t.Errorf("%q: want %q in %+v", story, want, problems)
		}
	}
}
