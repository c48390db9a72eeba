package diagnose

import (
	"slices"

	"github.com/solovip/solovip/fencing"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/witness/contact"
)

// One fault often causes several problems. A node with a pulled cable, for example, finds each other member unreachable, is fenced, and
// knows of no holder. This file marks the mere consequences as secondary ("demotes" them), so that the status leads with the problem to act
// on. A vacancy is a claim without a known holder.

// demote marks the matching problems as secondary, but only those that are DEGRADED. A more severe one must always stay visible.
func demote(all problems, matches func(health.Problem) bool) {
	for i, p := range all {
		if p.Level == health.Degraded && matches(p) {
			all[i].Secondary = true
		}
	}
}

func isVacancy(p health.Problem) bool { return p.Kind == health.NoHolder }

// demoteIsolation handles a node that reaches no other member. Its vacancy already says so, which makes the unreachable members secondary,
// and also any fencing that will end by itself once contact is back.
func (n *Node) demoteIsolation(all problems) {
	if !n.alone() || !slices.ContainsFunc(all, isVacancy) {
		return
	}
	// A fencing ends with the isolation if the node has finished releasing (Done), is fenced because nobody could give it permission
	// (CutOff), and needs no operator to clear it (Manual).
	endsWithContact := map[string]bool{} // by claim
	for _, c := range n.Claims {
		endsWithContact[c.Name] = c.Fencing != nil && c.Fencing.Result == fencing.Done && c.CutOff && !c.Manual
	}
	demote(all, func(p health.Problem) bool {
		// MayBeOff marks a member that shows no sign of life. One that was shut down cleanly (Leaving) has a remedy of its own.
		silent := p.MayBeOff && !n.peer(p.Member).Report.Leaving
		fenced := p.Kind == health.Fenced && p.Member == n.Name && endsWithContact[p.Claim]
		return silent || fenced
	})
}

// demoteDifferences handles a holder that has loaded a configuration with a different VIP, which is an outage. The backups report the same
// difference from their side, and that would send the operator to edit the wrong host.
func demoteDifferences(all problems) {
	for _, cause := range all {
		if cause.Kind == health.FilesDiffer && cause.Level == health.Down {
			demote(all, func(p health.Problem) bool { return p.Kind == cause.Kind && p.Claim == cause.Claim })
		}
	}
}

// demoteMovedWitness handles a witness with a new address, whose certificate is still for the old one. Nodes learn the witness's address
// from its etcd, but refuse to connect there because of the certificate. blockedWitness reports that cause, so the problem that the witness
// is unreachable is only a consequence.
func (n *Node) demoteMovedWitness(all problems) {
	if n.Witness.Cause != contact.WrongName {
		return
	}
	for _, cause := range n.blockedWitness() {
		demote(all, absenceOf(cause.Member))
	}
}
