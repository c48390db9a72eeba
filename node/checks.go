package node

import (
	"iter"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/solovip/solovip/internal/core/diagnose"
	"github.com/solovip/solovip/internal/core/readiness"
)

// A check is a tracked script or process: it says whether the service works. One with a positive weight may pass on one node by design,
// as on the primary of a database. Once it has passed on two nodes at the same time, it is known not to.

type (
	// Passed says that a run of a tracked script has succeeded. Tracked tells only of changes.
	Passed struct {
		Tracker Tracker
		Began   time.Time
	}
	// StoreChecks writes to disk which checks have passed on two nodes at once. Nobody waits for it.
	StoreChecks struct{ Common []string }
)

func (Passed) event()       {}
func (StoreChecks) action() {}

// checkHistory is what this node remembers of its checks.
type checkHistory struct {
	passed   map[Tracker]time.Time // when the last successful run began
	together map[Tracker]time.Time // since when it has passed here and on another node
	bonuses  []Track               // the checks with a positive weight, each once
	awaited  time.Time             // until when a claim may be waiting for a Passed
}

// maxBonuses limits the size of reports.
const maxBonuses = 64

func (t Track) isCheck() bool { return (t.Kind == Script || t.Kind == Process) && !t.Advisory }

// commonAfter is for how long a check has to pass on two nodes. After a change of the leader both pass it until the former one has
// counted its failures.
func (t Track) commonAfter() time.Duration { return max(15*time.Second, 4*t.FallTakes) }

// tracks returns those of all instances.
func (c *claim) tracks() iter.Seq[Track] {
	return func(yield func(Track) bool) {
		for _, in := range c.instances {
			for _, t := range in.cfg.Tracks {
				if !yield(t) {
					return
				}
			}
		}
	}
}

// listBonuses finds the checks with a positive weight, after a change of the configuration.
func (n *Node) listBonuses() {
	var all []Track
	for _, c := range n.inOrder() {
		for t := range c.tracks() {
			bonus := t.isCheck() && t.Weight > 0 && !t.Reverse && !t.Leader
			if bonus && len(all) < maxBonuses && !slices.ContainsFunc(all, func(o Track) bool { return o.Tracker == t.Tracker }) {
				all = append(all, t)
			}
		}
	}
	n.checks.bonuses = all
	clear(n.checks.together)
}

// passingBonuses returns those that pass here, for the report.
func (n *Node) passingBonuses() (names []string) {
	for _, t := range n.checks.bonuses {
		if n.tracked[t.Tracker] != 0 {
			names = append(names, t.String())
		}
	}
	return names
}

// learnCommonChecks stores the checks that have passed here and on another node for long enough.
func (n *Node) learnCommonChecks(now time.Time) {
	for _, t := range n.checks.bonuses {
		passesThere := func(name string) bool {
			p := n.peers.by[name]
			return p.heard(now, n.keeper.Fresh()) && slices.Contains(p.report.Passing, t.String())
		}
		switch since := n.checks.together[t.Tracker]; {
		case n.isCommon(t):
		case n.tracked[t.Tracker] == 0 || !slices.ContainsFunc(n.peers.nodes, passesThere):
			delete(n.checks.together, t.Tracker)
		case since.IsZero():
			n.checks.together[t.Tracker] = now
		case now.Sub(since) >= t.commonAfter():
			n.kept.CommonChecks = append(slices.Clip(n.kept.CommonChecks), t.String())
			n.emit(StoreChecks{Common: n.kept.CommonChecks})
		}
	}
}

func (n *Node) isCommon(t Track) bool { return slices.Contains(n.kept.CommonChecks, t.String()) }

// downByDesign reports whether a tracker may be meant to be up on one node only.
func (n *Node) downByDesign(t Track) bool {
	return t.Weight > 0 && (t.Leader || t.Advisory || !n.isCommon(t))
}

// lowers reports whether a tracker lowers the priority at present.
func (n *Node) lowers(t Track) bool {
	if t.Weight == 0 {
		return false
	}
	value, known := n.tracked[t.Tracker]
	return (known || t.Kind == Interface) && t.lowers(value)
}

// lowered reports whether a tracker lowers the priority of one of the claim's instances.
func (c *claim) lowered() bool {
	return slices.ContainsFunc(c.instances, func(in *instance) bool { return slices.ContainsFunc(in.cfg.Tracks, c.n.lowers) })
}

// checkFindings returns a finding for each tracker that lowers the priority.
func (c *claim) checkFindings() (all []readiness.Finding) {
	for t := range c.tracks() {
		if !c.n.lowers(t) {
			continue
		}
		code := readiness.TrackerLowers
		if c.n.downByDesign(t) {
			code = readiness.BonusMissing
		} else if t.isCheck() {
			code = readiness.CheckFails
		}
		all = append(all, readiness.Found(code, t.String(), t.stateInWords(c.n.tracked[t.Tracker])))
	}
	return all
}

// failureConfirmed reports whether trackers lower the priority, and each of them has failed at least twice in a row.
func (c *claim) failureConfirmed() bool {
	for t := range c.tracks() {
		if c.n.lowers(t) && (t.Fall < 2 || t.Reverse) {
			return false
		}
	}
	return c.lowered()
}

// checksPassedSince reports whether the claim has scripts with a weight, and each has passed a run that began after an instant.
func (c *claim) checksPassedSince(at time.Time) bool {
	passed := false
	for t := range c.tracks() {
		if t.Kind != Script || t.Weight == 0 {
			continue
		}
		if c.n.checks.passed[t.Tracker].Before(at) {
			return false
		}
		passed = true
	}
	return passed && !c.lowered()
}

// futileChecks says why this holder would keep the claim if all its checks failed; nil: the claim would move, or has no check.
func (s sight) futileChecks() *diagnose.FutileChecks {
	if !s.is(Held) || len(s.n.peers.nodes) == 0 {
		return nil
	}
	names := map[string]bool{}
	lowest := s.priority()
	for _, in := range s.instances {
		failed := s.n.tracked.hoped(in.cfg)
		for _, t := range in.cfg.Tracks {
			if t.isCheck() {
				failed[t.Tracker] = Up(t.Reverse)
				names[t.String()] = true
			}
		}
		priority, fault := failed.effective(in.cfg)
		if fault.Code != "" {
			return nil
		}
		lowest = min(lowest, priority)
	}
	if len(names) == 0 {
		return nil
	}
	obstacle, backup := s.peerRanking().IfChecksFail(lowest)
	if obstacle == readiness.NoObstacle {
		return nil
	}
	checks := strings.Join(slices.Sorted(maps.Keys(names)), " and ")
	return &diagnose.FutileChecks{
		Checks: checks, Obstacle: obstacle, Priority: lowest, Backup: backup.Name, BackupPriority: backup.Priority,
	}
}
