package guarding

import (
	"context"
	"log/slog"
	"slices"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/daemon/settings"
	"github.com/solovip/solovip/fencing/guard"
	"github.com/solovip/solovip/node"
)

// When a holder fails, the next holder waits for as long as the old holder may need to stop its services. That "stop time" is shorter for a
// systemd unit that SIGKILL alone ends, because the unit's stop commands need not run. This file "surveys" the units, which means that it
// asks systemd which of them end that way, and tells the node.

// UnitEndsByKill asks this host's systemd whether SIGKILL alone ends a unit, and all units that are part of it. After an error the result
// is false.
func UnitEndsByKill(ctx context.Context, name string) (bool, error) {
	return guard.UnitEndsByKill(ctx, SystemdUnits, name)
}

// SurveyAtStart calls [NameUnits], and returns the names of the guards whose units SIGKILL alone ends. The node needs those names before
// its first report to the other members. Otherwise the node would report the longer stop time until its guards have asked systemd, and the
// members could keep passing that time to each other afterwards.
func SurveyAtStart(ctx context.Context, cfg *config.Config, log *slog.Logger) (endingByKill []string) {
	ctx, cancel := queryLimit().Within(ctx)
	defer cancel()
	NameUnits(ctx, cfg, log)
	for _, g := range cfg.Guards {
		if g.Systemd == "" {
			continue
		}
		if ends, _ := UnitEndsByKill(ctx, g.Systemd); ends { // without an answer, the longer stop time is the safe one
			endingByKill = append(endingByKill, g.Name)
		}
	}
	return endingByKill
}

// AssumeEndingByKill passes the result of [SurveyAtStart] to the guards of the claims that begin next. The guards of a claim ask systemd
// one after the other, so the first answer would otherwise bring back the longer stop time for the other units.
func (gs *Guards) AssumeEndingByKill(guards []string) { gs.endingByKill = guards }

// withKnownEnds returns a copy of a claim's settings, in which EndsByKill is set for the guards that were passed to AssumeEndingByKill.
func (gs *Guards) withKnownEnds(set settings.Claim) settings.Claim {
	set.Guards = slices.Clone(set.Guards)
	set.Always = slices.Clone(set.Always)
	for _, configs := range [][]guard.Config{set.Guards, set.Always} {
		for i := range configs {
			configs[i].EndsByKill = slices.Contains(gs.endingByKill, configs[i].Name)
		}
	}
	return set
}

// reportSurveys tells the node which of a claim's units SIGKILL ends, whenever that changes, until ctx ends. It has a goroutine of its
// own, because a guard also surveys its unit during a kill, and must not wait for the loop then.
func (gs *Guards) reportSurveys(ctx context.Context, claim string, g *services) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-g.surveyed:
			// The unit of a service with roles belongs to the guard of the same name that runs on every node.
			names := slices.Concat(g.only.EndingByKill(), g.always.EndingByKill())
			gs.bg.PostResult(g.generation, node.UnitsSurveyed{Claim: claim, EndingByKill: names})
		}
	}
}
