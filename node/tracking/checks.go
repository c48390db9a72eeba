package tracking

import (
	"slices"
	"time"
)

// A tracked script or process with a positive weight may be a health check, which should pass on every node. Or it may pick out one node,
// such as a database's primary. The configuration does not say which, so this file learns it from the results of all nodes.

// Checks remembers the history of tracked scripts and processes, to tell whether a failing one is a problem.
//
// A check with a positive weight, a bonus, may pass on one node by design, as on the primary of a database. Once it has passed on two
// nodes at the same time it is common: it should pass everywhere, and its failure means that the service is down.
//
// A bonus has to pass here and on a peer without a break for commonAfter. If it fails on either before that, the count starts again. Once
// it is common, it stays so, even across restarts.
type Checks struct {
	changed  map[ID]time.Time // when a result last differed from the one before
	together map[ID]time.Time // since when a bonus has passed here and on another node
	bonuses  []Rule           // each tracker once
	common   []string         // as ID.String returns them
}

// NewChecks returns a Checks that starts from the list of common checks which an earlier run has stored.
func NewChecks(common []string) Checks {
	return Checks{changed: map[ID]time.Time{}, together: map[ID]time.Time{}, common: common}
}

// maxBonuses limits the size of reports, which name each bonus that passes.
const maxBonuses = 64

// Configure picks the bonuses from the rules of all instances.
func (c *Checks) Configure(rules []Rule) {
	c.bonuses = nil
	clear(c.together) // a name may stand for another script now
	for _, r := range rules {
		// IsCheck is true for a script or process that tells whether the service works, and IsBonus for a tracker with a positive weight.
		mayBeCommon := r.IsCheck() && r.IsBonus() && !r.Leader // a Leader tracker is up on one node only, by definition
		if !mayBeCommon || len(c.bonuses) == maxBonuses {
			continue
		}
		listed := slices.ContainsFunc(c.bonuses, func(other Rule) bool { return other.ID == r.ID }) // instances share scripts
		if !listed {
			c.bonuses = append(c.bonuses, r)
		}
	}
}

// Passing returns the names of the checks with a positive weight that pass on this node, for its report to the peers.
func (c *Checks) Passing(here Values) (names []string) {
	for _, r := range c.bonuses {
		if here[r.ID] != Down {
			names = append(names, r.String())
		}
	}
	return names
}

// Learn compares the bonuses that pass here with those that peers currently report. If one has just become common, Learn returns the new
// list of common checks, which the caller should store. Otherwise it returns nil.
func (c *Checks) Learn(now time.Time, here Values, onPeers []string) (store []string) {
	for _, r := range c.bonuses {
		if c.isCommon(r) {
			continue
		}
		onBoth := here[r.ID] != Down && slices.Contains(onPeers, r.String())
		switch since := c.together[r.ID]; {
		case !onBoth:
			delete(c.together, r.ID)
		case since.IsZero():
			c.together[r.ID] = now
		case now.Sub(since) >= r.commonAfter():
			c.common = append(slices.Clip(c.common), r.String()) // the list before may still be on its way to the disk
			store = c.common
		}
	}
	return store
}

// commonAfter returns how long a check has to pass on two nodes before it counts as common. After a switch of the primary, a check for
// the primary passes on both nodes until the old one has counted enough failures, and that must not be enough. FallTakes is how long that
// counting takes.
func (r Rule) commonAfter() time.Duration { return max(15*time.Second, 4*r.FallTakes) }

func (c *Checks) isCommon(r Rule) bool { return slices.Contains(c.common, r.String()) }

// DownByDesign reports whether a tracker may be meant to be up on one node only. It is then no problem if it is down here.
func (c *Checks) DownByDesign(r Rule) bool {
	if r.Weight <= 0 {
		return false // only a positive weight can be meant to pick out one node
	}
	return r.Leader || r.Advisory || !c.isCommon(r) // an Advisory tracker is not meant to move the VIP at all
}

// Changed notes that the result of a tracker differs from the one before.
func (c *Checks) Changed(id ID, now time.Time) { c.changed[id] = now }

// ChangedSince reports whether the tracker's result has changed at or after the given time. A holder asks that about a bonus that is down.
// If the bonus has changed since this node took the VIP, it is taken for a real failure, even if it is not known to be common.
func (c *Checks) ChangedSince(id ID, at time.Time) bool { return !c.changed[id].Before(at) }
