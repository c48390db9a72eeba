package verify

import (
	"slices"
	"time"
)

// Reading is what a node has said when the lab asked for its status.
type Reading struct {
	Node     string        `json:"node"`
	At       time.Duration `json:"at_ns"`
	OK       bool          `json:"ok"`
	Failover time.Duration `json:"failover_ns,omitempty"` // how long a failover would take; 0: it gives no time
}

// Readiness says how far an operator could rely on the status in a run.
type Readiness struct {
	Calm, OK int // how many answers the nodes gave between ready and the first fault or order, and how many of them were OK
	// Misses has a figure for each node that said OK before the holder lost power: by how much the failover differed from its forecast.
	Misses []time.Duration
}

// ReadinessOf holds the nodes' answers against what followed.
func ReadinessOf(h History) Readiness {
	var r Readiness
	ready, isReady := h.ready()
	if !isReady {
		return r
	}
	calmUntil := h.End
	if i := slices.IndexFunc(h.Marks, func(m Mark) bool { return m.At >= ready && (m.Kind == Fault || m.Kind == Order) }); i >= 0 {
		calmUntil = h.Marks[i].At
	}
	for _, a := range h.Told.Readings {
		if a.At >= ready && a.At < calmUntil {
			r.Calm++
			if a.OK {
				r.OK++
			}
		}
	}
	for _, m := range h.Marks {
		if m.Kills && m.At >= ready && holders(h, m.At-lookBack, m.At) == m.Node && h.alone(m) {
			r.Misses = append(r.Misses, h.misses(m)...)
		}
	}
	return r
}

// alone reports whether the status has had time to notice each earlier fault, and no other one comes with this one.
func (h History) alone(loss Mark) bool {
	return !slices.ContainsFunc(h.Marks, func(m Mark) bool {
		return m != loss && (m.Kind == Fault || m.Kind == Order) && (m.At-loss.At).Abs() < OKFor
	})
}

// misses compares the last forecast of each node that said OK with the failover. If no other node answers, that lasts until the run ends.
func (h History) misses(loss Mark) (all []time.Duration) {
	took := h.End - loss.At
	spans := h.of(ARP)
	if i := slices.IndexFunc(spans, func(s Span) bool { return s.From > loss.At && s.Node != loss.Node }); i >= 0 {
		took = spans[i].From - loss.At
	}
	for _, node := range h.Nodes {
		var last Reading
		for _, a := range h.Told.Readings {
			if a.Node == node && a.At < loss.At {
				last = a
			}
		}
		if last.OK && last.Failover > 0 {
			all = append(all, (took - last.Failover).Abs())
		}
	}
	return all
}
