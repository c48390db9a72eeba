package verify

import (
	"fmt"
	"slices"
	"time"

	"github.com/solovip/solovip/internal/text/quote"
)

// Told is what the members have told their operator during a run. It is held against what the client saw.
type Told struct {
	// Service is the source that shows whether the client was served. Empty: no member can see the client's faults, and nothing is judged.
	Service  Source    `json:"service,omitempty"`
	Assured  []Assured `json:"assured,omitempty"`
	Readings []Reading `json:"readings,omitempty"`
	Events   []Event   `json:"events,omitempty"`
}

// Assured says that a member's verdict was OK each time that it was asked between two instants.
type Assured struct {
	Member string        `json:"member"`
	From   time.Duration `json:"from_ns"`
	To     time.Duration `json:"to_ns"`
}

// Happening is the kind of an Event, as `solovip events --json` calls it.
type Happening string

// The kinds that are judged.
const (
	Holds       Happening = "holds"
	Nobody      Happening = "nobody"
	Corrected   Happening = "corrected"
	ServiceRuns Happening = "service runs"
)

// Event is a line of `solovip events` on a node.
type Event struct {
	Teller  string        `json:"teller"`
	At      time.Duration `json:"at_ns"`
	What    Happening     `json:"event"`
	Claim   string        `json:"claim"`
	Member  string        `json:"member,omitempty"`
	Former  string        `json:"former,omitempty"`
	Gap     time.Duration `json:"gap_ns,omitempty"`
	Unsure  bool          `json:"unsure,omitempty"` // the node says that a holder may have served during the gap
	InOrder bool          `json:"in_order,omitempty"`
}

const (
	// OKFor is how long an outage may last while a member says OK. A dead port has a limit of its own.
	OKFor = 2 * time.Second
	// deadPortShows and oneWayPortShows are the times that docs/reference/network.md gives for a dead port on a network with the mesh. A
	// port that has failed in one direction takes longer. For example, a holder that receives nothing goes on sending reports. The other
	// members accept them for 2 s more, and trust the last one for another second.
	deadPortShows   = 2 * time.Second
	oneWayPortShows = 3 * time.Second
	// causedWithin is how close to a fault an outage has to begin to count as its result.
	causedWithin = time.Second
	// returnSeen is how long the client may take to notice the end of an outage.
	returnSeen = 300 * time.Millisecond
	// dated is how far the time of an event may be off. A node knows of others by reports and adverts.
	dated = 1200 * time.Millisecond
)

// lies returns what the members have told that the client contradicts.
func lies(h History) []string {
	if h.Told.Service == "" {
		return nil
	}
	all := falseAssurances(h)
	for _, e := range h.Told.Events {
		// A claim may be a sync group, or have been renamed. Then an event is true if it is true of one of the addresses.
		parts := h.Parts()
		if i := slices.IndexFunc(parts, func(p History) bool { return p.Name == e.Claim }); i >= 0 {
			parts = parts[i : i+1]
		}
		if !slices.ContainsFunc(parts, func(p History) bool { return falsity(p, h.Told, e) == "" }) {
			all = append(all, fmt.Sprintf("%s recorded a false event for %s at %.1f s: %s",
				e.Teller, e.Claim, e.At.Seconds(), falsity(parts[0], h.Told, e)))
		}
	}
	return all
}

// falseAssurances returns the outages during which a member said OK for too long.
func falseAssurances(h History) (all []string) {
	ready, _ := h.ready()
	for i, part := range h.Parts() {
		source := ARP
		if i == 0 {
			source = h.Told.Service
		}
		for _, gap := range part.Gaps {
			from, to := max(gap.From, ready)+h.okFor(gap), gap.To-returnSeen
			for _, a := range h.Told.Assured {
				if gap.Source == source && from < to && a.To > from && a.From < to {
					all = append(all, fmt.Sprintf("%s reported the status OK at %.1f s into the run, "+
						"although the client had received no answer since %.1f s",
						a.Member, min(a.To, to).Seconds(), gap.From.Seconds()))
				}
			}
		}
	}
	return all
}

// okFor returns for how long a member may say OK after this outage has begun.
func (h History) okFor(outage Gap) time.Duration {
	for _, m := range h.Marks {
		if !m.DeadPort || (outage.From-m.At).Abs() >= causedWithin {
			continue
		}
		shows := deadPortShows
		if m.OneWay {
			shows = oneWayPortShows
		}
		return shows + shows/10 // the manual says "about", because a timer can be late
	}
	return OKFor
}

// falsity says what is untrue of an event; empty: nothing.
func falsity(h History, told Told, e Event) string {
	switch e.What {
	case Holds:
		if covered(h.of(Address), e.Member, e.At-dated, e.At+dated) == 0 {
			return fmt.Sprintf("the event says that %s holds the VIP, but that node did not have the address", e.Member)
		}
		if e.InOrder && wasEnded(h, e) {
			return fmt.Sprintf("the event says that %s released the VIP cleanly, but the lab had stopped that node by force",
				e.Former)
		}
		if answered := covered(h.of(ARP), "", e.At-e.Gap, e.At); answered > dated && !e.Unsure {
			return fmt.Sprintf("the event says that no node held the VIP for %v, but the client received answers for %v of that time",
				quote.Duration(e.Gap), quote.Duration(answered))
		}
	case Nobody:
		if covered(h.of(ARP), "", e.At, e.At+e.Gap) > max(dated, e.Gap/2) && !excused(h, told, e) {
			return "the event says that no node holds the VIP, but the client was receiving answers, and no later event corrects this"
		}
	case ServiceRuns:
		if served := covered(h.of(told.Service), "", e.At-e.Gap, e.At); served > dated && !e.Unsure && h.Name == "" {
			return fmt.Sprintf("the event says that there was no service for %v, but the client was served for %v of that time",
				quote.Duration(e.Gap), quote.Duration(served))
		}
	case Corrected:
		if covered(h.of(Address), e.Member, 0, e.At) == 0 {
			return fmt.Sprintf("the event says that %s has held the VIP, but that node had never had the address", e.Member)
		}
	}
	return ""
}

// covered returns for how long the spans of a node, or of any node, lie between two instants. One that touches them counts for something.
func covered(spans []Span, node string, from, to time.Duration) (sum time.Duration) {
	for _, s := range spans {
		if (node == "" || s.Node == node) && s.From <= to && s.To >= from {
			sum += max(min(s.To, to)-max(s.From, from), 1)
		}
	}
	return sum
}

// wasEnded reports whether the lab has ended the former holder's last holding before the event by force.
func wasEnded(h History, e Event) bool {
	var last Span
	for _, s := range h.of(ARP) {
		if s.Node == e.Former && (s.From < e.At-dated || s.From < e.At && e.Member != e.Former) {
			last = s
		}
	}
	return slices.ContainsFunc(h.Marks, func(m Mark) bool {
		return m.Kills && m.Node == e.Former && m.At > last.From && m.At < last.To+returnSeen
	})
}

// excused reports whether a node has corrected that nobody holds. One that said it was unsure owes that only when it has said OK again
// during the same holding.
func excused(h History, told Told, e Event) bool {
	if slices.ContainsFunc(told.Events, func(c Event) bool { return c.What == Corrected && c.Teller == e.Teller && c.At > e.At }) {
		return true
	}
	noted := e.At + e.Gap
	return e.Unsure && !slices.ContainsFunc(h.of(ARP), func(s Span) bool {
		return s.From < noted-dated && slices.ContainsFunc(told.Assured, func(a Assured) bool { return a.Member == e.Teller && a.From > noted && a.From+dated < s.To })
	})
}
