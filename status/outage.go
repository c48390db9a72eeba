package status

import (
	"slices"

	"github.com/solovip/solovip/arbiter/readiness"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/internal/text/shellword"
)

// Package readiness says whether a holder serves. This file puts its answer into the problems, from which the verdict follows.

// holding is a claim and a node that holds it.
type holding struct {
	claim  string
	holder readiness.Node
}

// failedCheck is a script or process that is down on a holder.
type failedCheck struct {
	problem    health.Problem
	everywhere bool   // it is down on all nodes that are heard
	backup     string // a node that passes its checks, and could take over; empty: there is none
}

// on returns the problem with what it means on that holder.
func (c failedCheck) on(holder readiness.Node) health.Problem {
	p := c.problem
	outage := holder.OutageBy(p.About, c.everywhere)
	switch {
	case c.everywhere:
		p.Level = health.Degraded
		p.Text = p.About + " is down on the holder, and on every other reachable node too"
	case c.backup != "":
		p.Level = health.Degraded
		p.Text += ", while " + c.backup + " passes its checks"
		p.Next += "; to move the VIP: solovip handover " + shellword.Quote(p.Claim)
	}
	if outage {
		p.Level = health.Down
	}
	if outage && c.backup == "" {
		p.Kind = health.CheckFails
	}
	return p
}

// untoldOutages returns a problem for each outage that none of the problems tells of. A report has room for only a few, and some are
// worded alike for holders and backups.
func untoldOutages(holdings []holding, told []health.Problem) (untold []health.Problem) {
	for _, h := range holdings {
		outage := h.holder.Outage()
		if outage.Code == "" || slices.ContainsFunc(told, h.isDownBy) {
			continue
		}
		untold = append(untold, health.Problem{
			Kind: health.CheckFails, Level: health.Down, Member: h.holder.Name, Claim: h.claim,
			Text: "clients are not served, because " + outage.String(), Next: "solovip status",
		})
	}
	return untold
}

// isDownBy reports whether the problem says that the holder does not serve. A problem of several claims names only the first one.
func (h holding) isDownBy(p health.Problem) bool {
	ofClaim := p.Claim == h.claim || p.More > 0
	return p.Level == health.Down && p.Member == h.holder.Name && ofClaim
}
