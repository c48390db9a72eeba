package damping

import (
	"math"
	"slices"

	"github.com/solovip/solovip/arbiter/readiness"
)

// handover remembers that an operator has moved the claim to another node with `solovip handover`. While that choice is active, this
// node does not take the claim back, even if its priority is higher. A tracker is a script or another check whose failure lowers the VRRP
// priority.
type handover struct {
	active bool
	lead   int // the smallest difference seen so far between this node's priority and the holder's

	reviewed bool     // ReviewHandover has run at least once, so lead and accepted are valid
	accepted []string // the trackers that have been down only on the holder ever since the handover
}

// SetHandedOver records that an operator has chosen another holder (true), or cancels that choice (false).
func (r *Record) SetHandedOver(active bool) { r.handover = handover{active: active, lead: math.MaxInt} }

// HandedOver reports whether an operator's choice of another holder is still active.
func (r *Record) HandedOver() bool { return r.handover.active }

// ReviewHandover cancels the operator's choice if the holder has since become worse compared with this node: a tracker has begun to fail
// only on the holder, or has recovered only here. The first call records the differences that the operator has accepted.
//
// For example, an operator hands the claim from n1 to n2 while a minor tracker fails on n2. The claim stays there. Later the tracker for
// nginx fails on n2 too. The operator did not choose that, so n1 may take the claim back. Trackers are compared by name, and not only by
// their effect on the priority, because a minor tracker that fails on n1 would otherwise hide the fatal one on n2.
func (r *Record) ReviewHandover(self, holder readiness.Node) {
	h := &r.handover
	// Lowering returns the names of a node's failing trackers, and Lowered reports whether there is any.
	downHere := self.Lowering()
	onlyThere := slices.DeleteFunc(holder.Lowering(), func(name string) bool { return slices.Contains(downHere, name) })
	isNew := func(name string) bool { return !slices.Contains(h.accepted, name) }
	lead := int(self.Priority) - int(holder.Priority)
	// The holder can also get worse without a new name: a tracked file lowers the priority by the number in it, which may change.
	droppedFurther := holder.Lowered() && !self.Lowered() && lead > h.lead
	if h.reviewed && (droppedFurther || slices.ContainsFunc(onlyThere, isNew)) {
		h.active = false
	}
	h.reviewed = true
	h.accepted = onlyThere
	h.lead = min(h.lead, lead)
}
