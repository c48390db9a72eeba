package daemon

import (
	"context"
	"slices"
	"time"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/fencing/guard"
	"github.com/solovip/solovip/node/settings"
)

// checkGuards warns of services that start at boot, or that their guards would not see on this host.
func checkGuards(s *settings.Settings) []config.Finding {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	var found []config.Finding
	for _, g := range s.Config.Guards {
		set := s.Claims[g.Protects]
		for _, cfg := range slices.Concat(set.Guards, set.Always) {
			if cfg.Units = systemdUnits; cfg.Name != g.Name {
				continue
			}
			cfg.Always = g.Always || g.MayOverlap // then it may start at boot
			doubts, _ := guard.Inspect(ctx, cfg) // the file may be checked where no systemd runs, as in an image that is being built
			for _, b := range doubts {
				found = append(found, config.Finding{Pos: g.Pos, Severity: config.Warning, Text: "guard " + g.Name + ": " + b.Text, Remedy: b.Remedy})
			}
		}
	}
	return found
}
