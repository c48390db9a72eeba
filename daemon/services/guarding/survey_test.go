package guarding

import (
	"log/slog"
	"slices"
	"testing"

	"github.com/solovip/solovip/daemon/background"
	"github.com/solovip/solovip/daemon/executor"
	"github.com/solovip/solovip/daemon/settings"
	"github.com/solovip/solovip/fencing/guard"
)

func TestGuardsBeginWithTheSurveyOfTheStart(t *testing.T) {
	gs := New(background.New(t.Context(), slog.New(slog.DiscardHandler), nil), executor.NewClaims(), t.TempDir(), nil)
	gs.AssumeEndingByKill([]string{"web", "php"})
	var set settings.Claim
	for _, name := range []string{"disk", "web", "php"} {
		set.Guards = append(set.Guards, guard.Config{Name: name, Systemd: "solovip-test-" + name + ".service"})
	}
	gs.Begin(executor.Scope{Claim: &executor.Claim{Name: "VI_1", Settings: set}, Whole: true})
	defer gs.Close()
	if got := gs.byClaim["VI_1"].only.EndingByKill(); !slices.Equal(got, []string{"web", "php"}) {
		t.Errorf("before the guards have asked systemd, SIGKILL ends %v", got)
	}
	if set.Guards[1].EndsByKill {
		t.Error("the claim's settings were changed, so a reload would see a different guard")
	}
}
