package loader

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/daemon/settings"
	"github.com/solovip/solovip/fencing/guard"
	"github.com/solovip/solovip/internal/host/ocf"
)

// This file refuses a reload that would give a guard an OCF agent that cannot work with the guard's parameters. The code calls that a
// "misfit".

// agentsAnswer is how long a reload waits for all OCF agents to describe themselves.
const agentsAnswer = 5 * time.Second

// misfitAgents returns, for each guard whose OCF agent cannot work, the first reason. It runs the agents, so the loop must not call it.
func misfitAgents(ctx context.Context, s *settings.Settings) map[string]guard.Doubt {
	ctx, cancel := context.WithTimeout(ctx, agentsAnswer)
	defer cancel()
	all := map[string]guard.Doubt{}
	for _, c := range s.Claims {
		for _, g := range slices.Concat(c.Guards, c.Always) {
			if !ocf.IsEnv(g.Env) {
				continue
			}
			if misfits := guard.Misfits(ctx, g); len(misfits) > 0 {
				all[g.Name] = misfits[0]
			}
		}
	}
	return all
}

// newMisfitAgent returns an error if the reload would give a guard an agent or parameters that cannot work. A typo would otherwise take the
// VIP down. A guard whose agent and parameters are unchanged is no reason to refuse the reload.
func (c Configuration) newMisfitAgent(running *config.Config) error {
	for _, g := range c.Config.Guards {
		had := func(old config.Guard) bool { return old.Name == g.Name && reflect.DeepEqual(old.OCF, g.OCF) }
		if d, misfit := c.misfits[g.Name]; misfit && !slices.ContainsFunc(running.Guards, had) {
			return fmt.Errorf("%v: guard %s: %s (%s); nothing was changed", g.Pos, g.Name, d.Text, d.Remedy)
		}
	}
	return nil
}
