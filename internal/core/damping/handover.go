package damping

import (
	"math"

	"github.com/solovip/solovip/internal/core/readiness"
)

// handover is an operator's choice of another holder.
type handover struct {
	stands bool
	lead   int // the least by which this node's priority has been above that holder's
}

// SetHandedOver notes that an operator has chosen another holder, or that this no longer counts.
func (r *Record) SetHandedOver(stands bool) { r.handover = handover{stands: stands, lead: math.MaxInt} }

// HandedOver reports whether that choice stands.
func (r *Record) HandedOver() bool { return r.handover.stands }

// ReviewHandover ends that choice if a check has since failed on the holder, or has recovered only here. The operator has chosen
// between the nodes as they were then.
func (r *Record) ReviewHandover(self, holder readiness.Node) {
	lead := int(self.Priority) - int(holder.Priority)
	loweredAlone := holder.Lowered() && !self.Lowered()
	better := loweredAlone || failsAlone(holder, self)
	if better && lead > r.handover.lead {
		r.handover.stands = false
	}
	r.handover.lead = min(r.handover.lead, lead)
}
