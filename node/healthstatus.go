package node

import (
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/arbiter/readiness"
	"github.com/solovip/solovip/health/healthcheck"
	"github.com/solovip/solovip/node/diagnose"
	"github.com/solovip/solovip/node/wording"
	"github.com/solovip/solovip/status"
)

// This file presents the results of health checks: for the status, for the reports to other members, and for package diagnose. A check
// either tests this node's own service, or "tries" a VIP as a client would. A guard is the configuration block of one service. A check has
// the name of its guard.
//
// A monitor (m) holds the state of one check. For a try, m.Of.Node is the holder whose VIP is tested, and m.Of.Own is true if that holder
// is this node.
//
// The holder's request to its own VIP never crosses the network, so it can fail while clients are being served. If that request fails but a
// backup gets an answer from the same VIP, the backup is believed, and the holder's failure counts as "contradicted".

// targetOf returns the address or URL that a check tests, in the form shown to operators.
func targetOf(c healthcheck.Check) string {
	if c.TriesVIP() {
		return c.Endpoint.Address.String()
	}
	return c.Endpoint.Shown
}

// resultOf summarises a monitor as a result and a reason for operators and peers.
func resultOf(m *healthcheck.Monitor) (result arbiter.CheckResult, why string) {
	switch {
	case m.State == healthcheck.Passing:
		return arbiter.Answers, ""
	case m.Of.Own && m.Contradicted():
		return arbiter.NotChecked, wording.OwnRequestMisleads.String()
	// This backup's requests time out now and then, which suggests packet loss. The latest one was answered, but the check needs more
	// answers before it passes (Recovering). The result is Answers all the same, because the VIP evidently works. Without that report, a
	// holder whose own requests fail would give up a working VIP.
	case m.LosesRequests() && m.State == healthcheck.Recovering:
		return arbiter.Answers, ""
	case m.LosesRequests():
		return arbiter.Unsteady, m.Failure.Detail
	case m.State.Failed():
		return arbiter.Fails, m.Failure.Detail
	// At is the time of the last result.
	case m.At.IsZero():
		return arbiter.NotChecked, wording.FirstRunUnderWay.String()
	// Something on this host has prevented the request, so the failure says nothing about its target.
	case m.Failure.Cause == healthcheck.NotAsked:
		return arbiter.NotChecked, m.Failure.Detail
	}
	return arbiter.Unsteady, m.Failure.Detail
}

// triedVIPs returns this node's results for the VIPs that other nodes hold, for its report.
func (n *Node) triedVIPs(now time.Time) (all []arbiter.TriedVIP) {
	for _, m := range n.health.Monitors() {
		// m.Claim is set only for a try, so the checks of this node's own service are skipped. currentTry returns nil unless there is a
		// usable result about the present holder.
		if c := n.claims[m.Claim]; c != nil && !m.Of.Own && c.at(now).currentTry(m.Check) != nil {
			result, why := resultOf(m)
			all = append(all, arbiter.TriedVIP{
				Claim: m.Claim, Guard: m.Name, Address: m.Endpoint.Address, Result: result, Why: why, At: m.At.UnixMilli(),
				Busy: m.Failure.Busy && m.Failure.Cause == healthcheck.WrongAnswer,
			})
		}
	}
	return all
}

// peersTries returns the results that the reachable peers report for the claim's VIPs. The age of a result is its age when the peer made
// the report, plus the age of that report here, so that the two nodes' clocks are never compared.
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

// shownChecks returns the checks for the status: first this node's results, then those of the other backups, and last the holder's
// requests to its own VIPs, which prove the least. A VIP that no backup tests is listed as not checked.
func (s claimView) shownChecks() (all []status.Check) {
	byPeers := s.peersTries()
	var ofOwnVIPs []status.Check
	for _, check := range s.cfg.Checks {
		m := s.n.health.Of(check)
		current := !check.TriesVIP() || s.currentTry(check) != nil
		if current && !m.Of.Own {
			all = append(all, s.shownCheck(m))
			continue
		}
		if current {
			ofOwnVIPs = append(ofOwnVIPs, s.shownCheck(m))
		}
		if !slices.ContainsFunc(byPeers, func(c status.Check) bool { return c.Target == targetOf(check) }) {
			all = append(all, status.Check{
				Guard: check.Name, VIP: true, Target: targetOf(check), AgeMS: -1,
				Result: arbiter.NotChecked, Why: wording.NoBackupAsks.String(),
			})
		}
	}
	return slices.Concat(all, byPeers, ofOwnVIPs)
}

// shownCheck returns the status entry for one monitor. If the check has passed only with an HTTP redirect, the entry shows a warning. A
// guard may check both this node's own service and the VIP. If both are redirected, only the entry for the own service has the warning.
func (s claimView) shownCheck(m *healthcheck.Monitor) status.Check {
	shown := status.Check{Guard: m.Name, VIP: m.TriesVIP(), Target: targetOf(m.Check), From: s.n.cfg.Name, AgeMS: status.Age(s.now, m.At)}
	shown.Result, shown.Why = resultOf(m)
	toldAlready := m.TriesVIP() && slices.ContainsFunc(s.ownChecks(), func(own *healthcheck.Monitor) bool {
		return own.Name == m.Name && own.Redirect != ""
	})
	if shown.Result == arbiter.Answers && !toldAlready {
		shown.Why = m.Redirect
	}
	return shown
}

// healthFacts returns the claim's failed checks for package diagnose. It leaves out a try that has no usable result about the present
// holder. It also leaves out the holder's failed request to its own VIP if a backup has tested that VIP, because the backup sees what
// clients see: either the VIP answers the backup and there is no outage, or the backup reports the failure itself.
func (s claimView) healthFacts() (all []diagnose.FailedHealth) {
	for _, check := range s.cfg.Checks {
		m := s.n.health.Of(check)
		if !m.State.Failed() {
			continue
		}
		backups := s.backupsOn(check)
		outdated := check.TriesVIP() && s.currentTry(check) == nil
		leftToBackups := m.Of.Own && (m.Contradicted() || backups.Failed)
		if outdated || leftToBackups {
			continue
		}
		all = append(all, diagnose.FailedHealth{
			Check: check, Failure: m.Failure, HeldHere: s.is(Held), Holder: m.Of.Node,
			StaysBusy:     s.staysBusy(check.Name),
			AnswersOthers: !backups.Answered.IsZero(),
			AnswersSome:   m.LosesRequests() && !s.failsItsHolder(m),
			HolderLacksIt: slices.Contains(s.missingChecks(), diagnose.MissingCheck{Guard: check.Name, Node: m.Of.Node}),
		})
	}
	return all
}

// failsItsHolder reports whether the node that holds a tried VIP says that the VIP does not answer its own requests either.
func (s claimView) failsItsHolder(m *healthcheck.Monitor) bool {
	return s.n.peers.isNode(m.Of.Node) && s.judgePeer(m.Of.Node).Has(readiness.VIPFails)
}

// missingChecks returns the checks that are configured on this node but not on a peer, which would then fail unnoticed there.
func (s claimView) missingChecks() (all []diagnose.MissingCheck) {
	for _, m := range s.ownChecks() {
		for _, peer := range s.judgePeers() {
			// An empty list means that the peer does not say which checks it has. A peer that has none reports readiness.NoChecks instead.
			if peer.Checks != "" && peer.Checks.Of(m.Name) == readiness.Absent {
				all = append(all, diagnose.MissingCheck{Guard: m.Name, Node: peer.Name})
			}
		}
	}
	return all
}
