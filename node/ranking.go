package node

import (
	"time"

	"github.com/solovip/solovip/arbiter"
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
func (s claimView) successor() string { return s.peerRanking().Successor().Name }

// unfitGrace is how long a holder may be unfit before it hands over. A link that is down for a moment moves nothing.
const unfitGrace = 5 * time.Second

// unfitness follows the findings for which a holder offers its claim unasked.
type unfitness struct {
	since   time.Time // zero: there is none
	gaveWay bool      // this node has handed the claim over since then
}

func (u *unfitness) watch(s claimView) {
	switch unfit := (readiness.Node{Findings: s.findings()}).Unfit(); {
	case unfit.Code == "":
		*u = unfitness{}
	case u.since.IsZero():
		u.since = s.now
	}
}

// relief returns the better node to which this holder should offer the claim now, and why; empty: it keeps the claim.
func (s claimView) relief() (to string, why readiness.Finding) {
	if s.unfitness.since.IsZero() {
		return "", why
	}
	due := later(s.unfitness.since, s.since).Add(unfitGrace)
	if target, dead := s.deadLink(); dead.Code != "" {
		due = later(target.Answered, s.since).Add(s.patience()) // as long as a backup waits for adverts
	}
	if s.healthIs(healthcheck.Down) {
		due = s.now // health_fall was its grace
	}
	if s.early(due) || !s.mayHandOver() {
		return "", why
	}
	ranking := s.ranking()
	self := ranking.Of(s.n.cfg.Name)
	return ranking.Relief(self).Name, self.Unfit()
}

// mayHandOver reports whether the holder may move the claim on its own, and the successor would get it.
func (s claimView) mayHandOver() bool {
	servicesCanMove := s.services.PausedUntil.IsZero() && s.unstoppable().IsZero()
	// If the witness may have an unknown lease of this node, or lacks its records, the successor would get no permission.
	return servicesCanMove && !s.permission.Doubtful() && !s.permission.Behind(s.now)
}
