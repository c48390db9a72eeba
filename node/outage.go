package node

import (
	"slices"

	"github.com/solovip/solovip/arbiter/readiness"
	"github.com/solovip/solovip/node/tracking"
)

// This file decides whether a failing tracker means that the clients of a claim get no service.
//
// The hard case is a check with a positive weight, called a bonus. It may be meant to pass on one node only, as "is this the database's
// primary?" is, and then its failure elsewhere is normal. But the same syntax is also used for "is nginx running?".
//
// A tracker is a script, process, file or interface that changes the VRRP priority, and a check is a script or process that watches the
// service. An advisory tracker is one whose failure is not meant to move the VIP. A finding is a problem that this node reports to its
// peers.

// codeOfTracker classifies a tracker that lowers the priority: as a bonus that may be missing by design, as a failed service check, or
// as some other tracker.
func (s claimView) codeOfTracker(rule tracking.Rule) readiness.Code {
	switch {
	case s.mayLackBonus(rule):
		return readiness.BonusMissing
	case rule.IsCheck():
		return readiness.CheckFails
	}
	return readiness.TrackerLowers
}

// mayLackBonus reports whether a tracker with a positive weight may be down here by design. On a backup that is plausible. On the holder, a
// service check is a real failure in two cases. If it has stopped passing during this holding, the service has broken here. If it passes on
// no other node either, there is no primary anywhere.
func (s claimView) mayLackBonus(rule tracking.Rule) bool {
	switch {
	case !s.n.checks.DownByDesign(rule): // it is no bonus, or it has been seen to pass on two nodes at once
		return false
	case !s.is(Held):
		return true
	// If the holder reports BonusMissing for a check that fails on all nodes, its peers show an outage. An advisory tracker must never
	// cause that, so the holder reports it as TrackerLowers instead.
	case rule.Advisory:
		return false
	case !rule.IsCheck():
		return true
	}
	lostWhileHolding := s.n.checks.ChangedSince(rule.ID, s.since)
	return !lostWhileHolding && s.mayPassElsewhere(rule)
}

// mayPassElsewhere reports whether some reachable peer may be passing a check with a positive weight.
func (s claimView) mayPassElsewhere(rule tracking.Rule) bool {
	return slices.ContainsFunc(s.n.peers.nodes, func(name string) bool {
		p := s.n.peers.by[name]
		said, _ := p.report.Claim(s.cfg.Name)
		// A peer is known to fail the check only if its priority is lowered, and the check is missing from its list of passing ones.
		fails := said.Lowered && !slices.Contains(p.report.Passing, rule.String())
		return s.hears(p) && !fails
	})
}

// outage returns the finding which shows that this node does not serve the claim, or the zero Finding if there is none.
func (s claimView) outage() readiness.Finding {
	return readiness.OutageAmong(append(s.findings(), s.faultFindings()...))
}

// faultFindings returns a finding for each failing check without a weight. They are not part of the node's reports, because such a
// failure puts the instance into FAULT, which ends the holding anyway.
func (c *claim) faultFindings() (all []readiness.Finding) {
	for rule := range c.trackRules() {
		reading, counts := c.n.tracked.Read(rule)
		_, fault := reading.Effect()
		fails := fault == tracking.IsDown || fault == tracking.IsUp
		if rule.IsCheck() && counts && fails {
			all = append(all, readiness.Found(readiness.CheckFails, rule.String()))
		}
	}
	return all
}
