package node

import (
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/core/healthcheck"
	"github.com/solovip/solovip/internal/core/readiness"
	"github.com/solovip/solovip/internal/core/wording"
)

// A guard's health URL is checked on every node, and its state is a finding for the ranking. With try_vip a backup also asks the VIP.
// That result goes only into the status: see healthstatus.go.

type (
	// RunCheck makes one request of a health URL. CheckDone follows within the check's timeout.
	RunCheck struct{ Run healthcheck.Run }
	// CheckDone is its result.
	CheckDone struct {
		Run     uint64
		Failure healthcheck.Failure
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
}

// runChecks starts the checks that are due.
func (n *Node) runChecks(now time.Time) {
	if !passed(now, n.health.Deadline()) {
		return
	}
	n.followHolders(now)
	for _, run := range n.health.Start(now) {
		n.emit(RunCheck{Run: run})
	}
}

// followHolders tells the checks of VIPs whom they are about.
func (n *Node) followHolders(now time.Time) {
	for _, m := range n.health.Monitors() {
		if c := n.claims[m.Claim]; c != nil {
			m.Follow(c.at(now).holdingToTry())
		}
	}
}

// holdingToTry returns the holding of another node whose VIPs should answer this one; zero: there is none. What the holder knows to be
// wrong, it reports itself.
func (s claimView) holdingToTry() healthcheck.Holding {
	holder := s.peerThat(func(r arbiter.ClaimReport) bool { return r.Holds && r.Since != 0 }) // during a move no node has a Since
	_, ownPort := s.deadLink()
	couldReach := s.is(Idle) && !s.linkIsDown() && ownPort.Code == ""
	if holder == "" || !couldReach {
		return healthcheck.Holding{}
	}
	condition, trouble := s.conditionOn(holder)
	started := !s.hasGuards() || (condition == arbiter.Serving && trouble == "")
	if !started || !s.judgePeer(holder).ShouldAnswer() {
		return healthcheck.Holding{}
	}
	said, _ := s.n.peers.by[holder].report.Claim(s.cfg.Name)
	return healthcheck.Holding{Node: holder, Since: said.Since}
}

// linkIsDown reports whether an interface that the claim needs is down or missing here.
func (c *claim) linkIsDown() bool {
	return slices.ContainsFunc(c.instances, func(in *instance) bool {
		return in.fault.Code == arbiter.ReasonLinkDown || in.fault.Code == arbiter.ReasonInterface
	})
}

// checkDone handles the result of a run.
func (n *Node) checkDone(now time.Time, ev CheckDone) {
	n.followHolders(now)
	before, after := n.health.Finish(now, ev.Run, ev.Failure)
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
	codes := [...]readiness.Code{
		healthcheck.Pending:    readiness.HealthPending,
		healthcheck.Doubted:    readiness.HealthDoubted,
		healthcheck.Down:       readiness.HealthFails,
		healthcheck.Recovering: readiness.HealthRecovers,
	}
	for _, m := range c.ownChecks() {
		if m.State != healthcheck.Passing {
			all = append(all, readiness.Found(codes[m.State], m.Name, m.Endpoint.Shown, m.Failure.Detail))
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
