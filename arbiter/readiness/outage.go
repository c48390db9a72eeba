package readiness

import (
	"strings"

	"github.com/solovip/solovip/health"
)

// WatchesService reports whether the problem is a tracked script or process that fails. Other trackers, such as an interface or a file,
// may be down while clients are served. About has the form "KIND NAME".
func WatchesService(p health.Problem) bool {
	kind, _, _ := strings.Cut(p.About, " ")
	return p.Kind == health.Check && (kind == "script" || kind == "process")
}

// OutageBy reports whether the failure of the named script or process on this holder means that clients are not served. upNowhere says
// that the check fails on all nodes. A check with a positive weight may be meant to pass on one node only, but if it passes nowhere, the
// service is down.
func (n Node) OutageBy(check string, upNowhere bool) bool {
	for _, f := range n.Findings {
		counts := f.Code.row().Outage || (f.Code == BonusMissing && upNowhere)
		if counts && f.Subjects[0] == check {
			return true
		}
	}
	return false
}
