package node

import (
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter/readiness"
	"github.com/solovip/solovip/node/diagnose"
	"github.com/solovip/solovip/node/tracking"
	"github.com/solovip/solovip/node/wording"
)

// A check is a tracked script or process, as in keepalived's track_script, whose result changes the VRRP priority. This file turns failing
// checks into findings. A finding is a problem that a node reports to its peers, so that the healthiest node can be chosen for a claim.
//
// The file also detects checks whose failure could never move the claim to another node, so that the operator can be warned.

type (
	// StoreChecks tells the daemon to store which checks have passed on two nodes at once, and so should pass everywhere. No event
	// follows.
	StoreChecks struct{ Common []string }
)

func (StoreChecks) action() {}

// trackRules iterates over the tracking rules of all VRRP instances of the claim.
func (c *claim) trackRules() iter.Seq[tracking.Rule] {
	return func(yield func(tracking.Rule) bool) {
		for _, in := range c.instances {
			for _, rule := range in.trackers.Rules {
				if !yield(rule) {
					return
				}
			}
		}
	}
}

// listBonuses tells n.checks which tracking rules are configured. n.checks keeps the "bonuses", which are the checks with a positive
// weight, for learnCommonChecks. Call listBonuses after the configuration has changed.
func (n *Node) listBonuses() {
	var rules []tracking.Rule
	for _, c := range n.inOrder() {
		rules = slices.AppendSeq(rules, c.trackRules())
	}
	n.checks.Configure(rules)
}

// learnCommonChecks finds out which bonuses should pass on every node, and has them stored.
//
// A bonus may be an ordinary health check, or it may ask "is this the database's primary?" and fail on every backup by design. The
// configuration does not say which. A bonus that has passed here and on a peer at the same time for long enough must be a health check. It
// is then called "common", and from then on its failure counts as a problem.
func (n *Node) learnCommonChecks(now time.Time) {
	var onPeers []string
	for _, name := range n.peers.nodes {
		// Only recent reports count. If the primary dies and this node is promoted, the primary's last report still lists the check as
		// passing, and the check would seem to pass on two nodes.
		if p := n.peers.by[name]; p.heard(now, n.keeper.Fresh()) {
			onPeers = append(onPeers, p.report.Passing...)
		}
	}
	common := n.checks.Learn(now, n.tracked, onPeers)
	if common != nil {
		n.emit(StoreChecks{Common: common})
	}
}

// lowered reports whether a tracker lowers the priority of one of the claim's instances.
func (c *claim) lowered() bool {
	for rule := range c.trackRules() {
		if c.n.tracked.Lowers(rule) {
			return true
		}
	}
	return false
}

// checkFindings returns a finding for each tracker whose last result (in n.tracked) lowers the priority.
func (s claimView) checkFindings() (all []readiness.Finding) {
	for rule := range s.trackRules() {
		if !s.n.tracked.Lowers(rule) {
			continue
		}
		reading, _ := s.n.tracked.Read(rule)
		all = append(all, readiness.Found(s.codeOfTracker(rule), rule.String(), wording.TrackerState(reading)))
	}
	return all
}

// futileChecks explains why this holder would keep the claim even if all its checks failed, for example because their weights are too
// small. The status warns about that. It returns nil if the claim would move, or has no checks.
func (s claimView) futileChecks() *diagnose.FutileChecks {
	if !s.is(Held) || len(s.n.peers.nodes) == 0 {
		return nil
	}
	if len(s.ownChecks()) > 0 {
		return nil // the claim also has a health URL, whose failure moves it whatever the priorities are
	}
	names := map[string]bool{}
	for rule := range s.trackRules() {
		// IsCheck leaves out interfaces, files and advisory scripts, which do not tell whether the service works.
		if rule.IsCheck() {
			names[rule.String()] = true
		}
	}
	if len(names) == 0 {
		return nil
	}
	lowest := s.priority()
	for _, in := range s.instances {
		priority, fault := s.n.tracked.IfChecksFail(in.trackers)
		if fault.Cause != tracking.NoFault {
			return nil // an instance in FAULT gives the claim up, whatever the priorities are
		}
		lowest = min(lowest, priority)
	}
	// The obstacle is why no backup would take over at that priority: either none would have a higher one, or none preempts.
	obstacle, backup := s.peerRanking().IfChecksFail(lowest)
	if obstacle == readiness.NoObstacle {
		return nil
	}
	checks := wording.AllOf(slices.Sorted(maps.Keys(names)))
	return &diagnose.FutileChecks{
		Checks: checks, Obstacle: obstacle, Priority: lowest, Backup: backup.Name, BackupPriority: backup.Priority,
	}
}
