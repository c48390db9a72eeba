package readiness

import (
	"iter"
	"math"
	"slices"
	"strings"
)

// This file compares nodes check by check. Suppose that a shared database is down, so that the check "api" fails on every node, and
// "web" also fails on the holder. Both nodes are broken, but a move still helps the clients of "web". So a check that is down on both
// nodes is left out when they are compared.
//
// A claim is a group of VIPs and services that move together, and a guard is the configuration block of a health check. A finding is one
// problem of a node, and the worst one gives the node its Level, from Broken up to Ready.
//
// With the option try_vip, a check is also sent to the VIP, as a client would send it. A VIP that does not answer is "silent". The last
// part of this file says when a VIP is expected to answer, and where a silent one should move.

// Results holds the states of checks as text, such as "+web -api". Each name is preceded by its [Mark]. It is a string so that reports can
// be compared with ==. A node has two such lists: Checks for its own services, and VIPs for the requests to the VIPs when it last held the
// claim.
type Results string

// NoChecks says that there are none.
const NoChecks Results = "."

// Mark is the state of one check. A report may contain a mark other than the constants below. Treat that as Unsettled.
type Mark byte

// The marks.
const (
	Absent    Mark = 0
	Passes    Mark = '+'
	Down      Mark = '-'
	Unsettled Mark = '?' // it has no result yet, or is between the two
)

// All returns the names with their marks. It accepts any text.
func (r Results) All() iter.Seq2[string, Mark] {
	return func(yield func(string, Mark) bool) {
		for entry := range strings.FieldsSeq(string(r)) {
			if !yield(entry[1:], Mark(entry[0])) {
				return
			}
		}
	}
}

// Of returns the mark of a check.
func (r Results) Of(check string) Mark {
	for name, mark := range r.All() {
		if name == check {
			return mark
		}
	}
	return Absent
}

// With returns the results with one more.
func (r Results) With(check string, mark Mark) Results {
	if mark == Absent {
		return r
	}
	return Results(strings.TrimSpace(string(r) + " " + string(rune(mark)) + check))
}

// Marked returns the names that have a mark.
func (r Results) Marked(wanted Mark) (names []string) {
	for name, mark := range r.All() {
		if mark == wanted {
			names = append(names, name)
		}
	}
	return names
}

// failsAlone reports whether a check is down here, and not in the other results.
func (r Results) failsAlone(other Results) bool {
	return slices.ContainsFunc(r.Marked(Down), func(name string) bool { return other.Of(name) != Down })
}

// Beside returns the node as it should be compared with a node that has the other results. If every health check that is down here is
// also down there, a move would not help, so the finding HealthFails is removed.
func (n Node) Beside(other Results) Node {
	// Checks is empty if the node's report does not list its checks. Nothing then shows that the failure is shared.
	if !n.Has(HealthFails) || n.Checks == "" || n.Checks.failsAlone(other) {
		return n
	}
	return n.without(HealthFails)
}

// without returns the node as it would stand without some findings.
func (n Node) without(codes ...Code) Node {
	n.Findings = slices.DeleteFunc(slices.Clone(n.Findings), func(f Finding) bool { return slices.Contains(codes, f.Code) })
	n.Level = Ready
	if len(n.Findings) > 0 {
		n.Level = n.Findings[0].Code.row().Level
	}
	return n
}

func (n Node) apartFromChecks() Node {
	return n.without(HealthFails, HealthRecovers, HealthPending, HealthDoubted)
}

// damage orders the broken nodes, the least broken first. A node on which only some health checks fail still serves the clients of the
// others.
func (n Node) damage() int {
	switch {
	case n.Level != Broken:
		return 0
	case n.apartFromChecks().Level == Broken:
		return math.MaxInt
	}
	return max(1, len(n.Checks.Marked(Down))+len(n.Checks.Marked(Unsettled)))
}

// ShouldAnswer reports whether the holder's VIP is expected to answer the guard's request, because no outage is known or suspected. If
// one is, a silent VIP is only a symptom, and need not be tested or reported separately.
func (n Node) ShouldAnswer(guard string) bool {
	// VIPFails is the result of these very requests. If it counted here, a silent VIP would never be tested again.
	n = n.without(VIPFails)
	if n.Checks.Of(guard) == Passes { // this guard's service is healthy, so failures of other checks do not explain a silent VIP
		n = n.apartFromChecks()
	}
	return n.Outage().Code == "" && !n.Has(HealthDoubted)
}

// ServiceIsDown reports whether a holder's own guards show that it serves nobody: its guarded service has failed, or one of its health
// checks fails and none passes. A VIP or a link that does not answer does not count, because clients may still get through.
func (n Node) ServiceIsDown() bool {
	return n.Has(ServiceFails) || (n.Has(HealthFails) && len(n.Checks.Marked(Passes)) == 0)
}

// NotPassing returns the names that are marked, but not as passing.
func (r Results) NotPassing() []string { return append(r.Marked(Down), r.Marked(Unsettled)...) }

// NextToTry returns the node to which the holder should hand a claim whose VIP named silent answers nobody. The Name of the result is empty
// if the holder should keep it. For example, the server on n1 does not listen on the VIP, although its own check passes. Only a move can
// show whether n2 does better. The node must have no known fault, and one on which the VIP has answered before goes first.
//
// usedToAnswer says that the holder has seen the VIP answer. If no node ever has, the check is probably wrong and clients may be served,
// so the claim stays.
func (r Ranking) NextToTry(holder Node, silent string, usedToAnswer bool) Node {
	answeredThere := func(n Node) bool { return n.VIPs.Of(silent) == Passes }
	deservesTry := func(n Node) bool {
		// A node is skipped if this VIP was silent when it last held the claim, so that the claim does not circle. It is also skipped if
		// another VIP was silent there which is not silent here, because a move would only trade one outage for another. VIPFailed says
		// that some VIP was silent there, without saying which.
		markIsLost := n.VIPs == "" && n.Has(VIPFailed) // a member of an older release drops the field VIPs when it relays a report
		wasSilent := n.VIPs.Of(silent) == Down || n.VIPs.failsAlone(holder.VIPs) || markIsLost
		// A node at the level Impaired or below may not serve all clients, and HealthDoubted means that a check has just begun to fail.
		sound := n.Beside(holder.Checks).Level > Impaired && !n.Has(HealthDoubted)
		scriptFails := n.Has(CheckFails) && !holder.Has(CheckFails)
		return n.Takes() && !wasSilent && sound && !scriptFails
	}
	next := r.first(func(n Node) bool { return deservesTry(n) && answeredThere(n) })
	if next.Name == "" && (usedToAnswer || slices.ContainsFunc(r.Nodes, answeredThere)) {
		next = r.first(deservesTry)
	}
	return next
}
