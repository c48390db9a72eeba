package member

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/internal/host/script"
	"github.com/solovip/solovip/internal/testing/await"
	"github.com/solovip/solovip/status"
)

// TestAlertFails: whoever looks at the status has to learn that nobody was called.
func TestAlertFails(t *testing.T) {
	t.Parallel()
	a := Alerts{File: filepath.Join(t.TempDir(), "incident.json"), Log: slog.New(slog.DiscardHandler)}
	a.command.Store(&pager{Script: script.Script{Args: []string{"/bin/false"}}, cluster: "edge"})
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		a.Run(ctx, func() Surroundings {
			return Surroundings{Member: "n1", Judgement: status.Judgement{Problems: []health.Problem{{Kind: health.NoHolder, Level: health.Down}}}}
		})
	}()
	await.That(t, "the failure is known", a.fails.Load)
	cancel()
	<-ended
}

// TestAlertQuotesAnyOutput: a problem may quote what a service has printed.
func TestAlertQuotesAnyOutput(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "told")
	a := Alerts{Log: slog.New(slog.DiscardHandler)}
	command := pager{Script: script.Script{Args: []string{"/bin/sh", "-c", `printf %s "$SOLOVIP_TEXT" >"$0"`, file}}}
	var now Surroundings
	now.Judge([]health.Problem{{Kind: health.Service, Level: health.Down, Claim: "a\x00b", Text: "db says:\x00\x1b[2Jfull\nagain"}}, "")
	if err := a.tell(t.Context(), command, now, health.Down, now.describe("edge", health.Down)); err != nil {
		t.Fatal(err)
	}
	const want = "edge: DOWN\na b: db says:  [2Jfull; again"
	if got, err := os.ReadFile(file); err != nil || string(got) != want {
		t.Errorf("the command got %q (%v), want %q", got, err, want)
	}
}
