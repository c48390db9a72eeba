package guarding

import (
	"cmp"
	"slices"

	"github.com/solovip/solovip/node/diagnose"
)

// Warnings returns, for the status, what is wrong with the services that have roles, such as databases. It covers only problems that a
// restart of the service would not solve, such as an OCF agent that needs a feature of Pacemaker.
func (gs *Guards) Warnings() (all []diagnose.Warning) {
	for _, g := range gs.claims.Settings().Config.Guards {
		if g.Stateful.Pacemaker != "" {
			all = append(all, diagnose.Warning{
				Claim: g.Protects, Guard: g.Name,
				Text: "the OCF agent needs Pacemaker's " + g.Stateful.Pacemaker +
					", which solovip does not provide, so a replica may be missing data",
				Remedy: "use promote and role commands of your own, or make the VIP follow the service's own failover: " +
					"see docs/tasks/data.md",
			})
		}
	}
	for claim, g := range gs.byClaim {
		for _, w := range g.only.Warnings() {
			all = append(all, diagnose.Warning{Claim: claim, Guard: w.Guard, Text: w.Text, Remedy: cmp.Or(w.Remedy, "see the log of the service")})
		}
	}
	slices.SortStableFunc(all, func(a, b diagnose.Warning) int { return cmp.Compare(a.Guard, b.Guard) })
	return all
}
