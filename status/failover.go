package status

import (
	"fmt"
	"slices"
	"strings"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/internal/text/quote"
)

// Failover says what would follow if a holder lost power now. Of several claims it is about the one that would fare worst.
type Failover struct {
	Ready bool   `json:"ready"`
	Claim string `json:"claim"`
	Node  string `json:"node,omitempty"` // that would take the claim
	// InMS is the longest time until that node has the addresses and starts the guarded services; -1: not known.
	InMS      int64           `json:"in_ms"`
	CheckedMS int64           `json:"checked_ms"`            // since the oldest of that node's checks; -1: its release makes none
	Unchecked []arbiter.Check `json:"not_checked,omitempty"` // what that node could not check
	Why       string          `json:"why,omitempty"`         // it is not ready
}

// Worse returns the worse of two results. Either may be nil.
func (f *Failover) Worse(other *Failover) *Failover {
	if f == nil || other != nil && f.Ready && (!other.Ready || other.InMS > f.InMS) {
		return other
	}
	return f
}

// String returns the result in a line, as in "failover ready: lb02 would serve in 3.0 s (checked 4.0 s ago)".
func (f *Failover) String() string {
	if !f.Ready {
		return "failover NOT ready: " + f.Why
	}
	when := "after a fence agent has switched the holder off"
	if f.InMS >= 0 {
		when = "in " + quote.Milliseconds(f.InMS)
	}
	checked := "not checked"
	if f.CheckedMS >= 0 {
		checked = "checked " + quote.Milliseconds(f.CheckedMS) + " ago"
	}
	if len(f.Unchecked) > 0 {
		var names []string
		for _, check := range f.Unchecked {
			names = append(names, string(check))
		}
		checked += "; not checked: " + strings.Join(names, ", ")
	}
	return fmt.Sprintf("failover ready: %s would serve %s (%s)", f.Node, when, checked)
}

// Stop says whether a member can be stopped cleanly now without an outage.
type Stop struct {
	OK  bool   `json:"ok"`
	Why string `json:"why,omitempty"` // it cannot
}

// StopOf says whether the holders among the other members can do without this one. j is how the cluster stands.
func StopOf(member string, others []Heard, j Judgement) *Stop {
	for _, h := range others {
		r := h.Report
		switch holds := slices.ContainsFunc(r.Claims, func(c arbiter.ClaimReport) bool { return c.Holds }); {
		case !holds || r.Leaving || !h.Fresh:
		case slices.Contains(r.Needs, member):
			return &Stop{Why: r.Node + " would lose its permission, and release its VIPs"}
		case r.Rehearsal.At == 0 && r.Mode.Permits() && j.Verdict != health.OK:
			return &Stop{Why: r.Node + " might lose its VIPs: the status is not OK, and the solovip version on that node " +
				"does not report which members it depends on"}
		}
	}
	if i := slices.IndexFunc(j.Problems, func(p health.Problem) bool { return p.Kind == health.NoHolder }); i >= 0 {
		return &Stop{Why: j.Problems[i].String()}
	}
	return &Stop{OK: true}
}
