package node

import (
	"net/netip"
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/core/healthcheck"
	"github.com/solovip/solovip/internal/core/readiness"
	"github.com/solovip/solovip/internal/core/wording"
)

// The health check of a guard without a service runs on every node, and its state is a finding for the ranking. tryvip.go has try_vip.

type (
	// RunCheck makes one request of a health URL. CheckDone follows within the check's timeout.
	RunCheck struct{ Run healthcheck.Run }
	// CheckDone is its result.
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

// maxCheckNames is how many bytes of a report the names of checks may take. With more, nodes are compared as a whole.
const maxCheckNames = 64 << 10

// runChecks starts the checks that are due.
func (n *Node) runChecks(now time.Time) {
	if !passed(now, n.health.Deadline()) {
		return
	}
	n.followHolders(now)
	for _, run := range n.health.Start(now) {
		if !run.Check.TriesVIP() && n.health.Of(run.Check).Failure.Busy {
			run.Held = n.heldUnder(run.Check)
		}
		n.emit(RunCheck{Run: run})
	}
}

// heldUnder returns the VIPs that this node holds, of the claims that have this check.
func (n *Node) heldUnder(check healthcheck.Check) healthcheck.VIPs {
	var held []netip.Addr
	for _, c := range n.inOrder() {
		if c.is(Held) && slices.Contains(c.cfg.Checks, check) {
			held = append(held, c.cfg.vips()...)
		}
	}
	return healthcheck.ListVIPs(held)
}

// checkDone handles the result of a run.
func (n *Node) checkDone(now time.Time, ev CheckDone) {
	n.followHolders(now)
	m := n.health.Awaiting(ev.Run)
	var tried *claim
	if m != nil {
		m.Redirect = ev.Redirect
		tried = n.claims[m.Claim]
	}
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
		n.agenda.all = true // a finding has changed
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

// ownChecks returns the monitors of this node's own service.
func (c *claim) ownChecks() (all []*healthcheck.Monitor) {
	for _, check := range c.cfg.Checks {
		if !check.TriesVIP() {
			all = append(all, c.n.health.Of(check))
		}
	}
	return all
}

// healthFindings returns a finding for each of them that is not Passing.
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

// reportedChecks is checkResults for the report. That there are none is said only beside a node that has some, to keep reports short.
func (s claimView) reportedChecks() readiness.Results {
	if len(s.ownChecks()) > 0 {
		return s.checkResults()
	}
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

// healthIs reports whether one of them is in a state.
func (c *claim) healthIs(state healthcheck.State) bool {
	return slices.ContainsFunc(c.ownChecks(), func(m *healthcheck.Monitor) bool { return m.State == state })
}

// yieldsByPriority reports whether the claim gets the lowest priority for its health. Plain VRRP has no ranking, and no other way to
// let a better node take over while the VIP stays if all fail.
func (c *claim) yieldsByPriority() bool {
	return !c.n.cfg.Mode.Consults() && (c.healthIs(healthcheck.Down) || c.healthIs(healthcheck.Recovering))
}
