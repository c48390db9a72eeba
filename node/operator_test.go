package node

import (
	"strings"
	"testing"
	"time"
)

// A handover command from another node has waited in the queue of a frozen holder. It is refused when the holder wakes up.
func TestLateHandoverIsRefused(t *testing.T) {
	for left, want := range map[time.Duration]bool{time.Millisecond: false, -time.Millisecond: true} {
		var s scriptRun
		for line := range strings.SplitSeq("node mode=lease peers=n2\n"+spareScene, "\n") {
			if err := s.command(line); err != nil {
				t.Fatal(err)
			}
		}
		s.w.node.Step(s.w.now, Handover{Claim: "VI_1", To: "n2", Until: s.w.now.Add(left)})
		if held := s.w.node.claims["VI_1"].is(Held); held != want {
			t.Errorf("with %v left: held is %v, want %v", left, held, want)
		}
	}
}
