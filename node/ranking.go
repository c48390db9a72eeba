package node

import (
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/core/damping"
	"github.com/solovip/solovip/internal/core/healthcheck"
	"github.com/solovip/solovip/internal/core/readiness"
)

// ranking ranks all nodes for the claim, this one by what it is about to report.
func (s claimView) ranking() readiness.Ranking {
	return readiness.Rank(append(s.judgePeers(), s.judgeSelf()))
}

// peerRanking ranks only the other nodes. What this node reports may depend on it.
func (s claimView) peerRanking() readiness.Ranking { return readiness.Rank(s.judgePeers()) }

func (s claimView) judgeSelf() readiness.Node {
	last := &s.n.reports.last
	own := arbiter.Report{Ranks: true, Findings: last.Findings, Blocked: last.Blocked, BlockedCode: last.BlockedCode}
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

// successor returns the best other node that would take the claim; empty: there is none.
func (s claimView) successor() string { return s.nextHolder().Name }

// nextHolder is successor for those who need more than the name. A node whose guarded services failed before this outage may have been
// repaired since, so it gets its try before a node that has just failed gets a second one.
func (s claimView) nextHolder() readiness.Node {
	peers := s.peerRanking()
	for _, n := range peers.Nodes {
		if n.Takes() && n.Level != readiness.Broken && !s.damping.FailedInOutage(n) {
			return n
		}
	}
	return peers.Successor()
}

// watchFindings tells the record of moves how this node and the holder stand.
func (c *claim) watchFindings(s claimView) {
	starting := c.cfg.GuardedAlways && !c.services.Always.Serves()
	findings := s.findings()
	c.damping.WatchSelf(s.now, findings, starting)
	if c.hasGuards() && c.n.cfg.Mode.Consults() {
		s.watchServices()
	}
	var holder readiness.Node
	if c.preemption.holder != "" {
		holder = s.judgePeer(c.preemption.holder)
	}
	c.damping.WatchHolder(s.now, readiness.Node{Findings: findings}, holder)
	var checkTime time.Duration
	dead := false
	for _, m := range c.ownChecks() {
		checkTime = max(checkTime, m.Interval+m.Timeout)
		dead = dead || s.isDeadHere(m)
	}
	if checkTime > 0 && c.n.cfg.Mode.Consults() {
		c.damping.WatchLoad(s.now, s.ranking(), checkTime, dead)
	}
}

// isDeadHere reports whether a check fails in a way that no load explains, and is not down on all other nodes, too.
func (s claimView) isDeadHere(m *healthcheck.Monitor) bool {
	if m.State != healthcheck.Down || !m.Dead {
		return false
	}
	return slices.ContainsFunc(s.judgePeers(), func(n readiness.Node) bool {
		return (n.Holds || n.Willing) && n.Checks.Of(m.Name) != readiness.Down
	})
}

// reliefWait says why this holder keeps the claim for now, although it is unfit.
func (s claimView) reliefWait(better readiness.Node) damping.Wait {
	holding := damping.Holding{Since: s.since, Shared: s.failsAlone(better) == nil, Served: s.lastServed(better)}
	if target, dead := s.deadLink(); dead.Code != "" {
		holding.LinkDue = later(target.Answered, s.since).Add(s.patience())
	}
	return s.damping.Relieve(s.now, holding)
}

// lastServed returns when this holder last showed that it serves clients, by the checks that are down here and not on another node.
func (s claimView) lastServed(other readiness.Node) time.Time {
	served := s.now
	for _, m := range s.ownChecks() {
		if m.State == healthcheck.Down && other.Checks.Of(m.Name) != readiness.Down && m.Served.Before(served) {
			served = m.Served
		}
	}
	return served
}

// lasts reports whether there is a wait, and notes its end as early does.
func (s claimView) lasts(w damping.Wait) bool { return s.early(w.Until) || w.Reason != damping.None }

// relief returns the better node to which this holder should offer the claim now, and why; empty: it keeps the claim.
func (s claimView) relief() (to string, why readiness.Finding) {
	if !s.damping.Unfit() {
		return s.vipRelief()
	}
	ranking := s.ranking()
	self := ranking.Of(s.n.cfg.Name)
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
	if m := s.failsAlone(better); m != nil {
		return better.Name, healthFinding(m)
	}
	return better.Name, self.Beside(better.Checks).Unfit()
}

// failsAlone returns a check that is down here, and not on another node; nil: there is none.
func (c *claim) failsAlone(other readiness.Node) *healthcheck.Monitor {
	for _, m := range c.ownChecks() {
		if m.State == healthcheck.Down && other.Checks.Of(m.Name) != readiness.Down {
			return m
		}
	}
	return nil
}

// mayHandOver reports whether the holder may move the claim on its own, and the successor would get it.
func (s claimView) mayHandOver() bool {
	servicesCanMove := s.services.PausedUntil.IsZero() && s.unstoppable().IsZero()
	// If the witness may have an unknown lease of this node, or lacks its records, the successor would get no permission.
	return servicesCanMove && !s.permission.Doubtful() && !s.permission.Behind(s.now)
}
