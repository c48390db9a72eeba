package node

import (
	"net/netip"
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/arbiter/readiness"
	"github.com/solovip/solovip/health/healthcheck"
	"github.com/solovip/solovip/node/wording"
)

// This file runs the health checks of a claim, and turns their states into findings. Every node checks its own copy of the service, so a
// backup's fault is known before a failover. A failing check lowers the node in the ranking, which makes a holder hand over to a healthier
// node. Checks of the VIP itself are in tryvip.go.
//
// A finding is a problem by which the nodes are ranked. A monitor holds the state of one check: Pending before its first pass, then Passing
// or Down, with Doubted and Recovering in between until enough results in a row agree. A check that is sent to a VIP, as a client would
// send it, is called a try.

type (
	// RunCheck tells the daemon to run a health check once. CheckDone follows within the check's timeout.
	RunCheck struct{ Run healthcheck.Run }
	// CheckDone reports the result of a RunCheck.
	CheckDone struct {
		Run      uint64
		Failure  healthcheck.Failure
		Redirect string // as in healthcheck.Result
	}
)

func (RunCheck) action() {}
func (CheckDone) event() {}

// configureHealth schedules the checks of the present claims.
func (n *Node) configureHealth(now time.Time) {
	var checks []healthcheck.Check
	for _, c := range n.inOrder() {
		checks = append(checks, c.cfg.Checks...)
	}
	n.health.Configure(now, checks)
	size := 0
	for _, check := range checks {
		size += len(check.Name) + len("+ ")
	}
	n.reports.namesChecks = size <= maxCheckNames
}

// maxCheckNames limits the bytes that the names of checks may take up in a report. Above it, the report leaves them out, and nodes are
// compared as a whole instead of check by check.
const maxCheckNames = 64 << 10

// runChecks starts the checks that are due.
func (n *Node) runChecks(now time.Time) {
	if !passed(now, n.health.Deadline()) {
		return
	}
	n.followHolders(now)
	for _, run := range n.health.Start(now) {
		// If the service seems overloaded, the run also looks for evidence that the clients of the held VIPs are still served.
		if !run.Check.TriesVIP() {
			run.Held = n.overloadedVIPs(run.Check)
		}
		n.emit(RunCheck{Run: run})
	}
}

// overloadedVIPs returns the VIPs that this node holds, of the claims that have this check and on which a failure has followed a move.
func (n *Node) overloadedVIPs(check healthcheck.Check) healthcheck.VIPs {
	var held []netip.Addr
	for _, c := range n.inOrder() {
		if c.damping.SuspectsOverload() && c.is(Held) && slices.Contains(c.cfg.Checks, check) {
			held = append(held, c.cfg.vips()...)
		}
	}
	return healthcheck.ListVIPs(held)
}

// checkDone handles the result of a run, and logs when a check fails or recovers.
func (n *Node) checkDone(now time.Time, ev CheckDone) {
	// If the VIP has moved since the run began, the move may have cut off the request, which must not count against the new holder.
	// followHolders resets the monitor in that case, so that Awaiting finds none and the result is ignored.
	n.followHolders(now)
	m := n.health.Awaiting(ev.Run)
	var tried *claim
	if m != nil {
		m.Redirect = ev.Redirect
		// m.Claim is set only for a try, so tried stays nil for a check of this node's own service.
		tried = n.claims[m.Claim]
	}
	// m.Of.Own is false if this node has tried the VIP as a backup. If it has also lost contact with the holder, an unanswered or refused
	// try does not show that clients are affected, and judgeTry turns the result into "not asked".
	if tried != nil && !m.Of.Own {
		ev.Failure = tried.at(now).judgeTry(m, ev.Failure)
	}
	before, after := n.health.Finish(now, ev.Run, ev.Failure)
	if tried != nil {
		tried.tryDone(now, m, before.State)
	}
	if before.State == after.State && before.Failure == after.Failure {
		return
	}
	if !after.TriesVIP() {
		n.agenda.all = true // a finding has changed, so all claims are evaluated again
		// track recomputes the VRRP priorities, which a failing check can lower (see yieldsByPriority).
		n.track(now)
	}
	target := targetOf(after.Check)
	switch {
	case after.State.Failed() && !before.State.Failed():
		n.tell(Warning, after.Claim, wording.HealthFails, wording.HealthError(after.Name, target, after.Failure.Detail))
	case after.State == healthcheck.Passing && before.State.Failed():
		n.tell(Info, after.Claim, wording.HealthPasses, wording.HealthOf(after.Name, target))
	}
}

// ownChecks returns the monitors of the checks that test this node's own service, as opposed to a VIP.
func (c *claim) ownChecks() (all []*healthcheck.Monitor) {
	for _, check := range c.cfg.Checks {
		if !check.TriesVIP() {
			all = append(all, c.n.health.Of(check))
		}
	}
	return all
}

// healthFindings returns a finding for each check of this node's own service that is not passing.
func (c *claim) healthFindings() (all []readiness.Finding) {
	for _, m := range c.ownChecks() {
		if m.State != healthcheck.Passing {
			all = append(all, healthFinding(m))
		}
	}
	return all
}

func healthFinding(m *healthcheck.Monitor) readiness.Finding {
	codes := [...]readiness.Code{
		healthcheck.Pending:    readiness.HealthPending,
		healthcheck.Doubted:    readiness.HealthDoubted,
		healthcheck.Down:       readiness.HealthFails,
		healthcheck.Recovering: readiness.HealthRecovers,
	}
	return readiness.Found(codes[m.State], m.Name, m.Endpoint.Shown, m.Failure.Detail)
}

// reportedChecks returns the check results for this node's report. A node without checks says so explicitly only if a peer has some, so
// that the mismatch can be diagnosed while other reports stay short.
func (s claimView) reportedChecks() readiness.Results {
	if len(s.ownChecks()) > 0 {
		return s.checkResults()
	}
	// NoChecks is a single character, and any real list of checks is longer.
	hasChecks := func(r arbiter.ClaimReport) bool { return len(r.Checks) > len(readiness.NoChecks) }
	if s.peerThat(hasChecks) != "" {
		return readiness.NoChecks
	}
	return ""
}

// checkResults returns the states of this node's own checks.
func (c *claim) checkResults() (all readiness.Results) {
	if !c.n.reports.namesChecks {
		return ""
	}
	for _, m := range c.ownChecks() {
		switch m.State {
		case healthcheck.Passing:
			all = all.With(m.Name, readiness.Passes)
		case healthcheck.Down:
			all = all.With(m.Name, readiness.Down)
		case healthcheck.Pending, healthcheck.Doubted, healthcheck.Recovering:
			all = all.With(m.Name, readiness.Unsettled)
		}
	}
	return all
}

// healthIs reports whether any check of this node's own service is in the given state.
func (c *claim) healthIs(state healthcheck.State) bool {
	return slices.ContainsFunc(c.ownChecks(), func(m *healthcheck.Monitor) bool { return m.State == state })
}

// yieldsByPriority reports whether the claim should advertise the lowest priority because a health check fails. This is for plain VRRP,
// which has no ranking. The lowest priority lets a healthy node take over, but unlike FAULT it keeps the VIP up if all nodes fail.
// trackClaim makes an exception for the owner of the addresses, which always keeps its priority of 255.
func (c *claim) yieldsByPriority() bool {
	// Consults is false only in plain VRRP, where the nodes exchange no reports.
	return !c.n.cfg.Mode.Consults() && (c.healthIs(healthcheck.Down) || c.healthIs(healthcheck.Recovering))
}
