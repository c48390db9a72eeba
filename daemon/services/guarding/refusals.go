package guarding

import (
	"github.com/solovip/solovip/daemon/settings"
	"github.com/solovip/solovip/internal/host/ocf"
	"github.com/solovip/solovip/internal/host/script"
	"github.com/solovip/solovip/node/diagnose"
)

// This file finds the OCF agents that would fail at a takeover, from what they answer while their services are stopped.

// StartsFirst reports whether no other guard of the claim is started before this one. Only then can the guard not depend on another.
func StartsFirst(set settings.Claim, guard string) bool {
	for _, everywhere := range set.Always {
		if everywhere.Name != guard {
			return false
		}
	}
	return len(set.Guards) == 0 || set.Guards[0].Name == guard
}

// Refusals returns the OCF agents whose monitor action says that their stopped resource cannot work on this host.
//
// An agent may need a disk that an earlier guard mounts, and then refuses on every healthy backup. So a refusal counts at once only if the
// agent's guard starts first, and the agent has not worked since the last stop. If the agent has worked since then, the mount cannot be the
// cause. The refusal then counts once it has lasted for script.Patience, which is enough for a package upgrade to finish.
func (gs *Guards) Refusals() (all []diagnose.RefusingAgent) {
	s := gs.claims.Settings()
	for _, cfg := range s.Config.Guards {
		if cfg.OCF.Type == "" || !gs.Phase(cfg.Protects).Stopped {
			continue
		}
		g := gs.byClaim[cfg.Protects].only.Named(cfg.Name)
		if g == nil {
			continue
		}
		r := g.Refusal()
		counts := StartsFirst(s.Claims[cfg.Protects], cfg.Name)
		if r.Answered {
			counts = r.Lasted >= script.Patience
		}
		if r.Err != nil && counts {
			all = append(all, diagnose.RefusingAgent{Claim: cfg.Protects, Guard: cfg.Name, Action: ocf.Monitor, Answer: r.Err.Error()})
		}
	}
	return all
}
