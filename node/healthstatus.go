package node

import (
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/core/diagnose"
	"github.com/solovip/solovip/internal/core/healthcheck"
	"github.com/solovip/solovip/internal/core/wording"
	"github.com/solovip/solovip/status"
)

// targetOf returns what a check asks, for people.
func targetOf(c healthcheck.Check) string {
	if c.TriesVIP() {
		return c.Endpoint.Address.String()
	}
	return c.Endpoint.Shown
}

// resultOf sums up a monitor for people.
func resultOf(m *healthcheck.Monitor) (result arbiter.CheckResult, why string) {
	switch {
	case m.State == healthcheck.Passing:
		return arbiter.Answers, ""
	case m.State.Failed():
		return arbiter.Fails, m.Failure.Detail
	case m.At.IsZero():
		return arbiter.NotChecked, wording.FirstRunUnderWay.String()
	case m.Failure.Cause == healthcheck.NotAsked:
		return arbiter.NotChecked, m.Failure.Detail
	}
	return arbiter.Unsteady, m.Failure.Detail
}

// currentTry returns the monitor of a VIP if it has a result about the present holding; otherwise nil.
func (s claimView) currentTry(check healthcheck.Check) *healthcheck.Monitor {
	m := s.n.health.Of(check)
	if m.At.IsZero() || m.Of != s.holdingToTry() {
		return nil
	}
	return m
}

// triedVIPs returns what this node has found at the VIPs of others, for its report.
func (n *Node) triedVIPs(now time.Time) (all []arbiter.TriedVIP) {
	for _, m := range n.health.Monitors() {
		if c := n.claims[m.Claim]; c != nil && c.at(now).currentTry(m.Check) != nil {
			result, why := resultOf(m)
			all = append(all, arbiter.TriedVIP{
				Claim: m.Claim, Guard: m.Name, Address: m.Endpoint.Address, Result: result, Why: why, At: m.At.UnixMilli(),
			})
		}
	}
	return all
}

// peersTries returns what the other nodes have found at the VIPs of the claim.
func (s claimView) peersTries() (all []status.Check) {
	for _, name := range s.n.peers.nodes {
		p := s.n.peers.by[name]
		for _, t := range p.report.Tried {
			if t.Claim == s.cfg.Name && s.hears(p) {
				all = append(all, status.Check{
					Guard: t.Guard, VIP: true, Target: t.Address.String(), From: name, Result: t.Result, Why: t.Why,
					AgeMS: max(0, p.report.Clock-t.At) + status.Age(s.now, p.seen),
				})
			}
		}
	}
	return all
}

// shownChecks returns this node's results for the status, and then those of the other backups.
func (s claimView) shownChecks() (all []status.Check) {
	byPeers := s.peersTries()
	for _, check := range s.cfg.Checks {
		shown := status.Check{Guard: check.Name, VIP: check.TriesVIP(), Target: targetOf(check), AgeMS: -1}
		switch m := s.n.health.Of(check); {
		case !check.TriesVIP() || s.currentTry(check) != nil:
			shown.From = s.n.cfg.Name
			shown.Result, shown.Why = resultOf(m)
			shown.AgeMS = status.Age(s.now, m.At)
		case slices.ContainsFunc(byPeers, func(c status.Check) bool { return c.Target == shown.Target }):
			continue
		default:
			shown.Result = arbiter.NotChecked
			shown.Why = wording.NoBackupAsks.String()
		}
		all = append(all, shown)
	}
	return append(all, byPeers...)
}

// healthFacts returns the checks of the claim that have failed.
func (s claimView) healthFacts() (all []diagnose.FailedHealth) {
	for _, check := range s.cfg.Checks {
		m := s.n.health.Of(check)
		outdated := check.TriesVIP() && m.State.Failed() && s.currentTry(check) == nil
		if !m.State.Failed() || outdated {
			continue
		}
		answers := func(c status.Check) bool {
			return c.Guard == check.Name && c.Target == targetOf(check) && c.Result == arbiter.Answers
		}
		all = append(all, diagnose.FailedHealth{
			Check: check, Failure: m.Failure, HeldHere: s.is(Held), Holder: m.Of.Node,
			StaysBusy:     s.staysBusy(),
			AnswersOthers: slices.ContainsFunc(s.peersTries(), answers),
		})
	}
	return all
}
