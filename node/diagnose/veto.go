package diagnose

import (
	"slices"

	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/status"
)

// Mode veto is for two nodes without a witness. A complete network split can then leave a VIP on both, so the status normally says UNSAFE
// all the time, which would hide every other problem from monitoring. This file handles an operator who has accepted that risk.

// AcceptVeto returns the judgement without the problem that the node's own mode is unsafe, so that the verdict distinguishes a healthy pair
// from a degraded one. f is the failover forecast, and may be nil. Safety and SafetyWhy are kept, because two holders are still possible.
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
