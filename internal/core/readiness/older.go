package readiness

import (
	"slices"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/internal/format"
)

// olderFindings reads the fields by which releases without a ranking report their trouble. What they do not report is no finding.
func olderFindings(r *arbiter.Report, reported arbiter.ClaimReport) (all []Finding) {
	if reported.Services == arbiter.Failing {
		all = append(all, Found(ServiceFails))
	}
	if r.Rehearsal.Failed != "" {
		all = append(all, Found(RehearsalFails, r.Rehearsal.Failed))
	}
	if reported.Lacks {
		all = append(all, Found(MissingPart, "an address, route or rule"))
	}
	if reported.Lowered {
		all = append(all, olderCheck(r.Problems))
	}
	return all
}

// olderCheck finds the check that lowers the priority among the problems. One with a positive weight is there at the level OK.
func olderCheck(problems []health.Problem) Finding {
	i := slices.IndexFunc(problems, func(p health.Problem) bool { return p.Kind == health.Check })
	switch {
	case i < 0: // a report has only the worst problems
		return Found(BonusMissing, "a check fails")
	case problems[i].Level == health.OK:
		return Found(BonusMissing, problems[i].Text)
	}
	return Found(TrackerLowers, problems[i].Text)
}

func saysWhatItLacks(r *arbiter.Report) bool { return r.Format > format.Unnumbered }
