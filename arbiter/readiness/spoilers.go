package readiness

import (
	"cmp"
	"slices"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/health"
)

// Some problems of a backup's host would spoil a takeover, such as a notify_master script that has been deleted. The status must not say
// "failover ready" then. But these problems are no findings, and enter no ranking. Suppose that the holder lacks a route. It hands over
// only to a node without findings, so a finding about a script that may only send mail would keep the VIP on a node that is known to be
// worse.

// The limits for the spoilers in a report.
const (
	maxSpoilers      = 3
	maxSpoiledClaims = 16 // a spoiler with more claims counts for all of them
)

// furtherSpoilers stands for the reasons for which a report has no room.
const furtherSpoilers = "its host has a further problem that would spoil a takeover"

// Spoilers returns those of a host's problems that would spoil a takeover, for its report.
func Spoilers(problems ...[]health.Problem) (all []arbiter.Spoiler) {
	spoiling := slices.DeleteFunc(slices.Concat(problems...), func(p health.Problem) bool { return p.Takeover == health.SparesTakeover })
	// A problem that is mild, or that the holder may share, goes last,
	// so that it never takes the place of one that certainly counts.
	slices.SortStableFunc(spoiling, func(a, b health.Problem) int { return cmp.Compare(a.Takeover, b.Takeover) })
	for _, p := range spoiling {
		why := sanitize(p.Text)
		sameReason := func(s arbiter.Spoiler) bool { return s.Why == why }
		// A full report must not make a takeover look ready. So it still names the other spoiled claims, and one failure to fence.
		if len(all) >= maxSpoilers && !slices.ContainsFunc(all, sameReason) {
			hasFencing := slices.ContainsFunc(all, func(s arbiter.Spoiler) bool { return s.Fencing })
			switch {
			case p.Takeover == health.SpoilsTakeover:
				why = furtherSpoilers
			case p.Takeover != health.BlocksFailover, hasFencing:
				continue
			}
		}
		i := slices.IndexFunc(all, sameReason)
		if i < 0 {
			i = len(all)
			all = append(all, arbiter.Spoiler{
				Why: why, UnlessShared: p.Takeover == health.SpoilsUnlessShared, Mild: p.Takeover == health.WorsensTakeover,
				Fencing: p.Takeover == health.BlocksFailover,
			})
		}
		all[i].Claims = append(all[i].Claims, p.Claim)
	}
	for i, s := range all {
		if slices.Contains(s.Claims, "") || len(s.Claims) > maxSpoiledClaims {
			all[i].Claims = nil
		}
	}
	return all
}

// Spoiled returns why the backup would not serve the claim after taking it over from the holder, or "" if its host has no such problem.
func Spoiled(claim string, backup, holder *arbiter.Report) string {
	for _, s := range backup.Spoilers {
		concernsClaim := len(s.Claims) == 0 || slices.Contains(s.Claims, claim)
		shared := s.UnlessShared && hasProblem(holder, s.Why)
		if concernsClaim && !shared && !s.Mild && !s.Fencing {
			return sanitize(s.Why)
		}
	}
	return ""
}

// Worsened returns why a node would serve worse than a healthy one, or "" if its host has no such problem.
func Worsened(r *arbiter.Report) string {
	return firstSpoiler(r, func(s arbiter.Spoiler) bool { return s.Mild })
}

// CannotFence returns why a node could not switch the holder off, or "" if nothing is known against that.
func CannotFence(r *arbiter.Report) string {
	return firstSpoiler(r, func(s arbiter.Spoiler) bool { return s.Fencing })
}

func firstSpoiler(r *arbiter.Report, matches func(arbiter.Spoiler) bool) string {
	if i := slices.IndexFunc(r.Spoilers, matches); i >= 0 {
		return sanitize(r.Spoilers[i].Why)
	}
	return ""
}

// hasProblem looks at the report's problems too, because a report has room for only a few spoilers.
func hasProblem(r *arbiter.Report, why string) bool {
	return slices.ContainsFunc(r.Spoilers, func(s arbiter.Spoiler) bool { return s.Why == why }) ||
		slices.ContainsFunc(r.Problems, func(p health.Problem) bool { return sanitize(p.Text) == why })
}
