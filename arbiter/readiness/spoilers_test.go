package readiness

import (
	"fmt"
	"strings"
	"testing"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/health"
)

func TestSpoilersStaySmall(t *testing.T) {
	var problems []health.Problem
	for i := range 1000 {
		shared := health.Problem{Text: fmt.Sprint("pool ", i), Takeover: health.SpoilsUnlessShared}
		script := health.Problem{Claim: fmt.Sprint("VI_", i), Text: strings.Repeat("x", 999), Takeover: health.SpoilsTakeover}
		problems = append(problems, shared, script)
	}
	backup := arbiter.Report{Spoilers: Spoilers(problems)}
	if size := len(fmt.Sprint(backup.Spoilers)); size > 400 {
		t.Errorf("the spoilers take %d bytes", size)
	}
	if why := Spoiled("VI_999", &backup, &backup); !strings.HasPrefix(why, "x") {
		t.Errorf("the last claim is spoiled by %q, want the script", why)
	}
}

func TestHolderSharesAProblemThatIsNotAmongItsSpoilers(t *testing.T) {
	pool := health.Problem{Text: "virtual server web cannot serve clients", Takeover: health.SpoilsUnlessShared}
	backup := arbiter.Report{Spoilers: Spoilers([]health.Problem{pool})}
	if why := Spoiled("VI_1", &backup, &arbiter.Report{Problems: []health.Problem{{Text: pool.Text}}}); why != "" {
		t.Errorf("a problem that the holder has too spoils the takeover: %s", why)
	}
}

func TestSharedProblemsDoNotHideABrokenFenceAgent(t *testing.T) {
	var problems []health.Problem
	for i := range maxSpoilers {
		problems = append(problems, health.Problem{Text: fmt.Sprint("pool ", i), Takeover: health.SpoilsUnlessShared})
	}
	agent := health.Problem{Text: "this node cannot switch n1 off", Takeover: health.BlocksFailover}
	backup := arbiter.Report{Spoilers: Spoilers(problems, []health.Problem{agent})}
	if why := CannotFence(&backup); why != agent.Text {
		t.Errorf("the report says %q about fencing, want %q", why, agent.Text)
	}
}

// One deleted script can be a guard's start, status and test command, and then fills the report by itself.
func TestProblemsOfOneClaimDoNotMakeAnotherLookReady(t *testing.T) {
	var problems []health.Problem
	for i := range maxSpoilers {
		problems = append(problems, health.Problem{Claim: "web", Text: fmt.Sprint("command ", i), Takeover: health.SpoilsTakeover})
	}
	agent := health.Problem{Text: "this node cannot switch n1 off", Takeover: health.BlocksFailover}
	problems = append(problems, health.Problem{Claim: "db", Text: "the test fails", Takeover: health.SpoilsTakeover}, agent)
	backup, holder := &arbiter.Report{Spoilers: Spoilers(problems)}, &arbiter.Report{}
	for claim, want := range map[string]bool{"web": true, "db": true, "dns": false} {
		if why := Spoiled(claim, backup, holder); (why != "") != want {
			t.Errorf("the takeover of %s is spoiled by %q, want a reason: %t", claim, why, want)
		}
	}
	if why := CannotFence(backup); why != agent.Text {
		t.Errorf("the report says %q about fencing, want %q", why, agent.Text)
	}
}
