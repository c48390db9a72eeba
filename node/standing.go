package node

import (
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/arbiter/readiness"
	"github.com/solovip/solovip/health/healthcheck"
	"github.com/solovip/solovip/node/service"
	"github.com/solovip/solovip/node/standing"
	"github.com/solovip/solovip/node/tracking"
	"github.com/solovip/solovip/node/wording"
)

// This file takes a snapshot of the node's own health for each claim. The daemon compares the snapshots from before and after a reload, to
// tell whether the new configuration has broken something. Each thing that fails is a "trouble", and one that has no result yet is
// "pending", so that the daemon waits for it. A tracker is a script or another check that changes the VRRP priority, and guarded services
// are those that solovip starts and stops.

// Standing returns the health of each claim on this node, for judging a reload.
func Standing(n *Node, now time.Time) []standing.Claim {
	all := make([]standing.Claim, 0, len(n.claims))
	for _, c := range n.inOrder() {
		s := c.at(now)
		holder, _ := s.holder()
		is := standing.Claim{
			Name:         c.cfg.Name,
			Held:         c.is(Held),
			ServicesRun:  c.cfg.Guarded && c.services.Held.Up(),
			ServicesFail: s.condition() == arbiter.Failing,
			Down:         holder == "" || s.ranking().Holder().ServiceIsDown(),
			Failover:     s.comparedPeers().Failover(),
			Troubles:     slices.Concat(s.checkTroubles(), s.serviceTroubles()),
		}
		// If a claim was already down before the reload, its failing checks and services are not blamed on the reload. Setting Claim lets
		// the comparison skip them. A failing tracker is not a result of such an outage, so its trouble is added without a Claim, and is
		// not excused in this way.
		for i := range is.Troubles {
			is.Troubles[i].Claim = is.Name
		}
		is.Troubles = append(is.Troubles, s.trackerTroubles()...)
		all = append(all, is)
	}
	return all
}

// checkTroubles returns the health checks that are not passing. One that has not failed often enough yet is pending.
func (s claimView) checkTroubles() (all standing.Troubles) {
	for _, m := range s.ownChecks() {
		if m.State != healthcheck.Passing {
			about := standing.AboutGuard(m.Name)
			all = append(all, standing.Trouble{About: about, Text: healthFinding(m).String(), Pending: !m.State.Failed()})
		}
	}
	return all
}

// trackerTroubles returns the failing trackers, and the faults of instances that no tracker explains. A fault that a tracker causes is
// listed under the tracker's name. Otherwise a new instance that shares an already failing script would look like new damage.
func (s claimView) trackerTroubles() (all standing.Troubles) {
	explained := false
	for rule := range s.trackRules() {
		// counts is false while the tracker has no result yet.
		reading, counts := s.n.tracked.Read(rule)
		_, fault := reading.Effect()
		explained = explained || !counts || fault != tracking.NoFault
		switch {
		// A Leader tracker is up only on the node that another program has chosen, and an Advisory one is not meant to move the VIP.
		// DownByDesign covers a positive weight that may be meant for one node only.
		case rule.Leader, rule.Advisory, s.n.checks.DownByDesign(rule): // these may be down while all is well
		case !counts:
			all = append(all, standing.Trouble{About: rule.String(), Text: wording.NoResultOf(rule.String()).String(), Pending: true})
		case fault != tracking.NoFault, reading.Lowers():
			all = append(all, standing.Trouble{About: rule.String(), Text: wording.TrackerValue(reading).String()})
		}
	}
	for _, in := range s.instances {
		if in.fault.Code != "" && !explained {
			all = append(all, standing.Trouble{About: in.name(), Text: wording.InstanceAtFault(in.name(), in.fault.Text).String()})
		}
	}
	return all
}

// serviceTroubles returns the failures of guarded services and the missing addresses or routes. While the claim is still moving or
// starting, it adds a pending trouble, so that the reload is not judged too early.
func (s claimView) serviceTroubles() (all standing.Troubles) {
	codes := []readiness.Code{
		readiness.ServiceFails, readiness.ServiceFailed, readiness.UnitMasked, readiness.UnitNotLoaded, readiness.MissingPart,
	}
	for _, f := range s.localFindings() {
		if slices.Contains(codes, f.Code) {
			all = append(all, standing.Trouble{About: string(f.Code) + "/" + s.cfg.Name, Text: f.String()})
		}
	}
	starts := s.is(Held) && s.hasGuards() && s.condition() == arbiter.NotServing && !s.services.Paused(s.now)
	// replaced says that the reload has removed or changed the claim, which is still running with its old settings. Any phase other than
	// Idle and Held is part of a move.
	changes := s.replaced || !s.is(Idle, Held) || starts || s.services.Always.State() == service.Starting
	if changes {
		all = append(all, standing.Trouble{About: "/" + s.cfg.Name, Text: wording.StillChanges(s.cfg.Name).String(), Pending: true})
	}
	return all
}
