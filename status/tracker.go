package status

import (
	"strings"

	"github.com/solovip/solovip/health"
)

// trackerKind is the kind of a tracker, as all releases send it.
type trackerKind string

// The kinds that check the service itself. Others, such as an interface or a file, may be down while clients are served.
const (
	scriptTracker  trackerKind = "script"
	processTracker trackerKind = "process"
)

// trackerKindOf returns the kind of the tracker whose failure is the problem; empty: it is another problem. The About of a failed check
// has the form "KIND NAME".
func trackerKindOf(p health.Problem) trackerKind {
	kind, _, hasName := strings.Cut(p.About, " ")
	if p.Kind != health.Check || !hasName {
		return ""
	}
	return trackerKind(kind)
}

// checksService reports whether clients are likely to get no service from a node on which such a tracker is down.
func (k trackerKind) checksService() bool { return k == scriptTracker || k == processTracker }
