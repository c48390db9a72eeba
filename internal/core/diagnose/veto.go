package diagnose

import (
	"slices"

	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/status"
)

// AcceptVeto returns the judgement of a node whose operator has accepted mode veto. The mode is no problem then, so the verdict tells
// a healthy pair from a degraded one. The safety stays as it is: two holders are still possible.
func AcceptVeto(j status.Judgement, f *status.Failover) status.Judgement {
	isOwnMode := func(p health.Problem) bool { return p.Kind == health.Mode && p.Member == "" && p.Claim == "" }
	if !slices.ContainsFunc(j.Problems, isOwnMode) {
		return j
	}
	accepted := status.Judgement{Warnings: j.Warnings}
	others := slices.DeleteFunc(slices.Clone(j.Problems), isOwnMode)
	accepted.Judge(others, "both nodes are reachable; without a witness, a complete network split can leave a VIP on both")
	accepted = WithFailover(accepted, f)
	accepted.Safety = j.Safety
	accepted.SafetyWhy = j.SafetyWhy
	return accepted
}
