package node

import (
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/solovip/solovip/internal/core/diagnose"
	"github.com/solovip/solovip/internal/core/readiness"
	"github.com/solovip/solovip/internal/core/tracking"
	"github.com/solovip/solovip/internal/core/wording"
)

// In this file, a check is a tracked script or process, as in keepalived's track_script. Its result changes the VRRP priority. The file
// turns failing checks into findings, which are the problems by which the nodes are ranked. It also detects checks that could never move
// their claim (a group of VIPs and services that move together). A "bonus" is a check with a positive weight, n.tracked has the last result
// of each tracker, and a claimView is a claim at one instant.

type (
	// Passed reports a successful run of a tracked script. The node ignores it, because Tracked reports every change of a result.
	Passed struct {
		Tracker Tracker
		Began   time.Time
	}
	// StoreChecks tells the daemon to store which checks have passed on two nodes at once, and so should pass everywhere. No event
	// follows.
	StoreChecks struct{ Common []string }
)

func (Passed) event()       {}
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

// listBonuses gives n.checks the current tracking rules, from which it picks the checks with a positive weight. Call it after the
// configuration has changed.
func (n *Node) listBonuses() {
	var rules []tracking.Rule
	for _, c := range n.inOrder() {
		rules = slices.AppendSeq(rules, c.trackRules())
	}
	n.checks.Configure(rules)
}

// learnCommonChecks stores the checks that have passed here and on another node at the same time for long enough. Such a check is not
// one that passes only on a database's primary, so from now on its failure counts as a problem.
func (n *Node) learnCommonChecks(now time.Time) {
	var onPeers []string
	for _, name := range n.peers.nodes {
		// The last report of a dead primary would make its check look common as soon as this node is promoted.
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

// checkFindings returns a finding for each tracker that lowers the priority.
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
