package node

import (
	"cmp"
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/arbiter/readiness"
	"github.com/solovip/solovip/health/healthcheck"
	"github.com/solovip/solovip/node/damping"
)

// This file connects a claim with package readiness, which ranks the nodes, and with package damping, which remembers recent moves.
// Together they answer two questions: which node should get the claim next, and should an unhealthy holder hand it over now? Such a
// voluntary handover is called relief.
//
// A failing health check may only mean that the clients overload the service. A move would then take the load along, and the claim would go
// back and forth. So if a check keeps failing on whichever node holds the claim, package damping makes the holder keep it for a while.
//
// A finding is one problem of a node, and a holder is "unfit" if it has one for which it should hand over. Guarded services are those that
// solovip starts and stops.
//
// A claimView is a claim at one instant. Mode.Consults is false only in plain VRRP, where the nodes exchange no reports, and so cannot be
// ranked.

// ranking ranks all nodes for the claim. This node is judged by the report that it is about to send, as its peers will judge it.
func (s claimView) ranking() readiness.Ranking {
	return readiness.Rank(append(s.judgePeers(), s.judgeSelf()))
}

// peerRanking ranks only the other nodes. Use it for anything that goes into this node's report: ranking would recurse, because it needs
// that report.
func (s claimView) peerRanking() readiness.Ranking { return readiness.Rank(s.judgePeers()) }

// judgeSelf judges this node as its peers will. It combines the claim's current report with the fields of this node's last report that
// apply to all claims.
func (s claimView) judgeSelf() readiness.Node {
	last := &s.n.reports.last
	own := arbiter.Report{Findings: last.Findings, Blocked: last.Blocked, BlockedCode: last.BlockedCode}
	return readiness.JudgeClaim(readiness.Member{Name: s.n.cfg.Name, Report: &own}, s.report())
}

func (s claimView) judgePeers() []readiness.Node {
	all := make([]readiness.Node, 0, len(s.n.peers.nodes)+1)
	for _, name := range s.n.peers.nodes {
		all = append(all, s.judgePeer(name))
	}
	return all
}

func (s claimView) judgePeer(name string) readiness.Node {
	p := s.n.peers.by[name]
	return readiness.Judge(readiness.Member{Name: name, Report: &p.report, Heard: s.hears(p)}, s.cfg.Name)
}

// successor returns the name of the best other node that would take the claim, or "" if there is none.
func (s claimView) successor() string { return s.nextHolder().Name }

// nextHolder returns the best other node that would take the claim. It prefers one whose guarded services have not failed in the current
// outage. Suppose that they failed on n2 last week, and on n3 a minute ago. n2 may have been repaired since, so it is tried first.
func (s claimView) nextHolder() readiness.Node {
	peers := s.peerRanking()
	for _, n := range peers.Nodes {
		// A Broken node would take the claim, but already knows that it would serve nobody.
		if n.Takes() && n.Level != readiness.Broken && !s.damping.FailedInOutage(n) {
			return n
		}
	}
	return peers.Successor()
}

// watchFindings keeps the claim's damping.Record up to date, so that its waits count from the right moment. The record learns since when
// this node has been healthy or unfit, since when another holder has been failing, and whether a failing check follows the claim from node
// to node, which suggests overload.
func (c *claim) watchFindings(s claimView) {
	// GuardedAlways says that some services run on every node. Until they are up, this node does not count as healthy.
	starting := c.cfg.GuardedAlways && !c.services.Always.Serves()
	findings := s.findings()
	c.damping.WatchSelf(s.now, findings, starting)
	if c.hasGuards() && c.n.cfg.Mode.Consults() {
		s.watchServices()
	}
	var holder readiness.Node
	// preemption.holder is set only while this node is a backup, and another node reports that it holds the claim.
	if c.preemption.holder != "" {
		holder = s.judgePeer(c.preemption.holder)
	}
	c.damping.WatchHolder(s.now, readiness.Node{Findings: findings}, holder)
	var checks damping.Checks
	for _, m := range c.ownChecks() {
		checks.Time = max(checks.Time, m.Interval+m.Timeout)
		checks.Dead = checks.Dead || s.isDeadHere(m)
		if m.State.Failed() {
			checks.Status = cmp.Or(checks.Status, m.Failure.Status)
		}
	}
	checks.MayHaveCrashed = healthcheck.SuggestsCrash(checks.Status)
	if checks.Time > 0 && c.n.cfg.Mode.Consults() {
		c.damping.WatchLoad(s.now, s.ranking(), checks)
	}
}

// isDeadHere reports whether a check shows that this node's service is broken, and not just overloaded, so that a move would help. That
// takes a failure which load cannot explain (m.Dead), such as a refused connection, and another available node on which the check is not
// down.
func (s claimView) isDeadHere(m *healthcheck.Monitor) bool {
	if m.State != healthcheck.Down || !m.Dead {
		return false
	}
	return slices.ContainsFunc(s.judgePeers(), func(n readiness.Node) bool {
		return (n.Holds || n.Willing) && n.Checks.Of(m.Name) != readiness.Down
	})
}

// reliefWait returns why this unfit holder should keep the claim for now instead of handing it to better, or the zero Wait.
func (s claimView) reliefWait(better readiness.Node) damping.Wait {
	// Shared says that every check which is down here is also down on the better node, so that a move would cure none of them. Served is
	// when this node last showed that it serves clients. An overloaded holder keeps the claim only while such signs continue.
	holding := damping.Holding{Since: s.since, Shared: s.failsAlone(better) == nil, Served: s.lastServed(better)}
	// If this node's network port is dead, the handover is due one master-down interval (patience) after the link last worked. That is as
	// long as a backup waits for adverts.
	if target, dead := s.deadLink(); dead.Code != "" {
		holding.LinkDue = later(target.Answered, s.since).Add(s.patience())
	}
	return s.damping.Relieve(s.now, holding)
}

// lastServed returns when this holder last showed that it serves clients. It looks at the checks that are down here but not on the other
// node, and takes the one that has gone longest without such a sign.
func (s claimView) lastServed(other readiness.Node) time.Time {
	served := s.now
	for _, m := range s.ownChecks() {
		if m.State == healthcheck.Down && other.Checks.Of(m.Name) != readiness.Down && m.Served.Before(served) {
			served = m.Served
		}
	}
	return served
}

// lasts reports whether w is a real wait. If the wait ends at a known time, it also arranges for the claim to be evaluated again then.
func (s claimView) lasts(w damping.Wait) bool { return s.early(w.Until) || w.Reason != damping.None }

// relief returns the healthier node to which this holder should hand the claim now, and the finding that is the reason. The name is
// empty if the holder should keep the claim.
func (s claimView) relief() (to string, why readiness.Finding) {
	if !s.damping.Unfit() { // the holder seems healthy, but a VIP may still answer nobody
		return s.vipRelief()
	}
	ranking := s.ranking()
	self := ranking.Of(s.n.cfg.Name)
	// Prefer a node on which the check has not already failed under the clients' load.
	better := ranking.Relief(self, s.damping.TriedUnderLoad()...)
	if better.Name == "" {
		better = ranking.Relief(self)
	}
	if s.lasts(s.reliefWait(better)) || !s.mayHandOver() {
		return "", why
	}
	if better.Name == "" {
		return s.vipRelief()
	}
	if m := s.failsAlone(better); m != nil { // name the check that the move will cure
		return better.Name, healthFinding(m)
	}
	// Beside leaves out the failed checks that both nodes share, because those are not the reason for the move.
	return better.Name, self.Beside(better.Checks).Unfit()
}

// failsAlone returns a check that is down here but not on the other node, or nil if there is none.
func (c *claim) failsAlone(other readiness.Node) *healthcheck.Monitor {
	for _, m := range c.ownChecks() {
		if m.State == healthcheck.Down && other.Checks.Of(m.Name) != readiness.Down {
			return m
		}
	}
	return nil
}

// mayHandOver reports whether a voluntary handover is allowed and could finish. It is not allowed while an operator has paused the
// supervision of the guarded services.
func (s claimView) mayHandOver() bool {
	// unstoppable gives a reason if the stop of the services could not be verified, in which case the claim could not be released.
	servicesCanMove := s.services.PausedUntil.IsZero() && s.unstoppable().IsZero()
	// In two cases the successor would get no permission, and a handover would leave the VIP down. With Doubtful, this node does not know
	// the outcome of its request for the lease, and votes for nobody until it does. With Behind, the witness answers but does not show this
	// node as the holder, because it was unreachable at the takeover or has lost its data.
	return servicesCanMove && !s.permission.Doubtful() && !s.permission.Behind(s.now)
}
