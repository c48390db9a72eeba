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
// A guard is the configuration block of a health check. A finding is one problem of a node, and the worst one gives the node its Level,
// from Broken up to Ready.
//
// With the option try_vip, a check is also sent to the VIP, as a client would send it. A VIP that does not answer is "silent". The last
// part of this file says when a VIP is expected to answer, and where a silent one should move.

// Results holds the states of checks as text, such as "+web -api". Each name is preceded by its [Mark]. It is a string so that reports can
// be compared with ==. A node has two such lists: Checks for its own services, and VIPs for the requests to the VIPs when it last held the
// claim.
type Results string

// NoChecks says explicitly that a node has no checks. Empty Results only mean that the node's report does not list any.
const NoChecks Results = "."

// Mark is the state of one check. A report may contain a mark other than the constants below. Treat that as Unsettled.
type Mark byte

// The marks.
const (
	Absent    Mark = 0
	Passes    Mark = '+'
	Down      Mark = '-'
	Unsettled Mark = '?' // the check has no result yet, or has only just begun to fail or to recover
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

// With returns the results with the check appended, unless its mark is Absent.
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

// damage returns a sort key for Broken nodes, where lower is better, and 0 for any other node. A node that is Broken only because of its
// health checks still serves the clients of the checks that pass, so its key is the number of checks that do not pass. A node that is
// Broken for any other reason comes last.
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

// NextToTry returns the node to which the holder should hand the claim because one of its VIPs does not answer. silent is the name of that
// VIP's entry in Node.VIPs. The Name of the result is empty if the holder should keep the claim.
//
// For example, the server on n1 passes its own check but does not listen on the VIP. Only a move can show whether n2 does better. Among the
// nodes that deserve a try, one on which the VIP has answered before goes first.
//
// usedToAnswer says that the holder has seen the VIP answer. If no node ever has, the check is probably wrong and clients may be served,
// so the claim stays.
func (r Ranking) NextToTry(holder Node, silent string, usedToAnswer bool) Node {
	answeredThere := func(n Node) bool { return n.VIPs.Of(silent) == Passes }
	deservesTry := func(n Node) bool {
		// If this VIP was silent when n last held the claim, another try would only send the claim in circles. If a different VIP was
		// silent on n and is not silent on the holder, a move would trade one outage for another.
		wasSilent := n.VIPs.Of(silent) == Down || n.VIPs.failsAlone(holder.VIPs)
		// A node at the level Impaired or below may not serve all clients, and HealthDoubted means that a check has just begun to fail.
		sound := n.Beside(holder.Checks).Level > Impaired && !n.Has(HealthDoubted)
		// CheckFails means that a tracked script or process fails. It counts against n only if the holder has no such failure.
		scriptFails := n.Has(CheckFails) && !holder.Has(CheckFails)
		return n.Takes() && !wasSilent && sound && !scriptFails
	}
	next := r.first(func(n Node) bool { return deservesTry(n) && answeredThere(n) })
	if next.Name == "" && (usedToAnswer || slices.ContainsFunc(r.Nodes, answeredThere)) {
		next = r.first(deservesTry)
	}
	return next
}
