package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/internal/text/quote"
	"github.com/solovip/solovip/status"
)

// The questions before a move print the daemon's ranking. They have no rules of their own.

// moveWarning returns the sentence that a question needs if the claim's clients may not be served after its move; empty: they would.
// to is empty for the best node.
func moveWarning(s status.Snapshot, claim, to string) string {
	i := slices.IndexFunc(s.Claims, func(c status.Claim) bool { return c.Name == claim })
	if i < 0 {
		return ""
	}
	var barred []string
	for _, next := range s.Claims[i].Next {
		switch {
		case to != "" && next.Name != to:
		case next.Barred != "":
			barred = append(barred, next.Name+": "+status.Named(next.Barred, next.Name))
		case next.Finding != "":
			return fmt.Sprintf(" Clients of %s may get no service, because %s.", claim, quote.Reason(next.Name, next.Finding))
		default:
			return ""
		}
	}
	if len(barred) == 0 {
		return "" // in plain VRRP the other nodes are not known
	}
	return fmt.Sprintf(" NO other node is ready to take over %s, so its VIPs may go DOWN (%s).", claim, strings.Join(barred, "; "))
}

// standbyWarning does the same for all claims that this node holds.
func standbyWarning(s status.Snapshot) string {
	var all []string
	for _, c := range s.Claims {
		if warning := moveWarning(s, c.Name, ""); c.Phase == status.Held && warning != "" {
			all = append(all, warning)
		}
	}
	holdsNothing := !slices.ContainsFunc(s.Claims, func(c status.Claim) bool { return c.Phase == status.Held })
	if holdsNothing && s.Verdict == health.Down {
		return " This node may be needed, because the cluster is DOWN (" + s.Why + ")."
	}
	const shown = 3
	if len(all) > shown {
		all = append(all[:shown], fmt.Sprintf(" Clients of %d more resource groups may get no service: see 'solovip status'.",
			len(all)-shown))
	}
	return strings.Join(all, "")
}
