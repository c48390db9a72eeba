package metrics

import (
	"slices"

	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/status"
)

// judgements returns a function that writes how a cluster stands, with the values of these labels.
func (s scrape) judgements(labels ...string) func(j status.Judgement, values ...string) {
	verdict := s.gauge("solovip_verdict", "The state of the cluster: 1 for the current verdict, 0 for the others.",
		append(slices.Clip(labels), "verdict")...)
	problem := s.gauge("solovip_problem", "Something that is wrong in the cluster. Always 1. The kinds are in docs/reference/problems.md.", append(slices.Clip(labels), "kind", "level", "claim", "member", "about")...)
	return func(j status.Judgement, values ...string) {
		choice(verdict, j.Verdict.String(), []string{
			health.OK.String(), health.Degraded.String(), health.Unsafe.String(), health.Down.String(), health.TwoHolders.String(),
		}, values...)
		known := map[health.Problem]bool{}
		for _, p := range j.Problems {
			p = health.Problem{Kind: p.Kind, Level: p.Level, Claim: p.Claim, Member: p.Member, About: p.About} // only its labels
			if !known[p] {
				problem(1, append(slices.Clip(values), string(p.Kind), p.Level.String(), p.Claim, p.Member, p.About)...)
			}
			known[p] = true
		}
	}
}
