package damping

import (
	"math"
	"slices"

	"github.com/solovip/solovip/internal/core/readiness"
)

// handover is an operator's choice of another holder.
type handover struct {
	stands bool
	lead   int // the least by which this node's priority has been above that holder's

	reviewed bool     // that holder has been seen
	accepted []string // the trackers that have been down only there ever since
}

// SetHandedOver notes that an operator has chosen another holder, or that this no longer counts.
func (r *Record) SetHandedOver(stands bool) { r.handover = handover{stands: stands, lead: math.MaxInt} }

// HandedOver reports whether that choice stands.
func (r *Record) HandedOver() bool { return r.handover.stands }

// ReviewHandover ends that choice if a check has since begun to fail only on the holder, or has recovered only here. The operator has
// chosen between the nodes as they were then. Checks are compared by name, so that a minor one here does not hide a fatal one there.
func (r *Record) ReviewHandover(self, holder readiness.Node) {
	h := &r.handover
	downHere := self.Lowering()
	onlyThere := slices.DeleteFunc(holder.Lowering(), func(name string) bool { return slices.Contains(downHere, name) })
	isNew := func(name string) bool { return !slices.Contains(h.accepted, name) }
	lead := int(self.Priority) - int(holder.Priority)
	sinksFurther := holder.Lowered() && !self.Lowered() && lead > h.lead // a tracked file can do that without a new name
	if h.reviewed && (sinksFurther || slices.ContainsFunc(onlyThere, isNew)) {
		h.stands = false
	}
	h.reviewed = true
	h.accepted = onlyThere
	h.lead = min(h.lead, lead)
}
