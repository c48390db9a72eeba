package executor

import "github.com/solovip/solovip/node"

// Generation identifies one life of a claim, from its [node.Begin] to its [node.End]. The zero Generation belongs to no claim.
//
// A reload can end a claim and begin a new one with the same name, while work for the old claim is still running in the background.
// The events of package node name only the claim. So the new claim would take the old one's cancelled start for a failure of its own
// or, worse, the old one's "stopped" or "rejoined" for a fact about its own services. To prevent that, whoever begins background work
// for a claim notes its Generation first, and posts each result through [Generation.Result].
type Generation struct {
	claim  string
	number uint64
}

// Result marks an event as the outcome of work for this generation. The executor passes the event to the node only if the claim
// has not ended by then.
func (g Generation) Result(ev node.Event) node.Event { return result{Event: ev, of: g} }

// Report is like Result, for a report of a monitor that runs until ended is closed. The executor also drops the report if the monitor has
// been ended while the report was waiting in the queue, because the node has ordered something new by then.
func (g Generation) Report(ended <-chan struct{}, ev node.Event) node.Event {
	return result{Event: ev, of: g, ended: ended}
}

type result struct {
	node.Event
	of    Generation
	ended <-chan struct{} // nil unless it is a monitor's report
}

// Unmarked returns the event that was passed to [Generation.Result] or [Generation.Report]. It returns any other event as it is.
func Unmarked(ev node.Event) node.Event {
	if r, isResult := ev.(result); isResult {
		return r.Event
	}
	return ev
}

// isOutdated reports whether the event is a result for a claim that has ended, or the report of a monitor that has ended.
func (t *Claims) isOutdated(ev node.Event) bool {
	r, isResult := ev.(result)
	if !isResult {
		return false
	}
	select {
	case <-r.ended:
		return true
	default:
	}
	c := t.Claim(r.of.claim)
	return !c.Running || c.Generation != r.of
}
