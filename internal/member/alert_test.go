package member

import (
	"context"
	"log/slog"
	"path/filepath"
	"testing"

	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/internal/await"
	"github.com/solovip/solovip/internal/script"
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
