package node

import (
	"slices"

	"github.com/solovip/solovip/internal/core/readiness"
	"github.com/solovip/solovip/internal/core/tracking"
)

// codeOfTracker returns what it means that a tracker lowers the priority.
func (s claimView) codeOfTracker(rule tracking.Rule) readiness.Code {
	switch {
	case s.mayLackBonus(rule):
		return readiness.BonusMissing
	case rule.IsCheck():
		return readiness.CheckFails
	}
	return readiness.TrackerLowers
}

// mayLackBonus reports whether a tracker with a positive weight may be down here because it is meant for another node.
func (s claimView) mayLackBonus(rule tracking.Rule) bool {
	switch {
	case !s.n.checks.DownByDesign(rule):
		return false
	case !s.is(Held):
		return true
	case rule.Advisory: // the other members take a holder's bonus that is up nowhere for an outage
		return false
	case !rule.IsCheck():
		return true
	}
	lostWhileHolding := s.n.checks.ChangedSince(rule.ID, s.since)
	return !lostWhileHolding && s.mayPassElsewhere(rule)
}

// mayPassElsewhere reports whether a node is heard on which a check with a positive weight is not known to fail.
func (s claimView) mayPassElsewhere(rule tracking.Rule) bool {
	return slices.ContainsFunc(s.n.peers.nodes, func(name string) bool {
		p := s.n.peers.by[name]
		said, _ := p.report.Claim(s.cfg.Name)
		fails := said.Lowered && p.report.Ranks && !slices.Contains(p.report.Passing, rule.String())
		return s.hears(p) && !fails
	})
}

// outage returns the finding that shows that this node does not serve the claim; zero: nothing does.
func (s claimView) outage() readiness.Finding {
	return readiness.OutageAmong(append(s.findings(), s.faultFindings()...))
}

// faultFindings returns a finding for each check without a weight that fails. Reports need none, because FAULT ends the holding.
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
