package node

import (
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
)

// What is due has its Tick, which follows the events that are waiting. On a slow host with many claims that can take seconds. The held
// claims cannot wait so long, so an ordinary event then brings their renewals, gates, lifetimes and adverts along.

// watchLag notes how far the loop is behind its timer, and reports whether this Step has to look after the held claims.
func (a *agenda) watchLag(now time.Time, n *Node, ev Event) (upkeep bool) {
	due := n.Deadline()
	if passed(now, due) {
		a.window.Late(now, now.Sub(due), n.renewPeriod())
	}
	a.awaitLeases(now, n, ev)
	_, tick := ev.(Tick)
	switch {
	case tick, !passed(now, due), !n.batches(), !n.keeper.Needed():
		a.behindSince = time.Time{}
	case isOwnResult(ev): // the loop reads no answer before it has handled those
	case a.behindSince.IsZero():
		a.behindSince = now // not from due: after a freeze the others are heard first
	case now.Sub(a.behindSince) >= n.cfg.Timing.Renew/4:
		a.behindSince = time.Time{} // the upkeep's own time must not count, or each event would bring one
		return true
	}
	return false
}

func isOwnResult(ev Event) bool {
	_, done := ev.(AddressesDone)
	_, extended := ev.(AddressesExtended)
	return done || extended
}

// duePerStep is how many due claims a late loop handles before it looks for the answer to its renewal again.
const duePerStep = 64

// keepUp does for the held claims what their Tick would. Without their adverts each backup would ask about each claim.
func (a *agenda) keepUp(now time.Time, n *Node) {
	due := slices.DeleteFunc(slices.Clone(n.inOrder()), func(c *claim) bool {
		isDue := passed(now, c.due()) || passed(now, c.turn.renewal)
		return !isDue || !c.is(Held)
	})
	if len(due) > duePerStep {
		slices.SortStableFunc(due, func(a, b *claim) int { return a.extend.Compare(b.extend) })
		due = due[:duePerStep]
		a.behindSince = now.Add(-n.cfg.Timing.Renew) // the next event goes on with the rest
	}
	for _, c := range due {
		h, _ := c.phase.(*held)
		c.tick(now, true)
		switch {
		case a.all, slices.Contains(a.turn, c):
		case !rests(now, c) || n.reports.differs():
			a.note(c)
		default:
			if h.extends(now, c) {
				h.extend(now, c)
			}
			a.spared = append(a.spared, c)
		}
	}
}

// awaitLeases puts off the votes for leases that are late only because this loop is. A round of votes for each claim would make it
// later still. The claims are settled at the end of their permission all the same.
func (a *agenda) awaitLeases(now time.Time, n *Node, ev Event) {
	if done, is := ev.(WitnessDone); is {
		a.failedSwaps++
		if done.Err == nil && done.Outcome.Done {
			a.failedSwaps = 0
			a.swappedAt = now
		}
	}
	ownDelay := n.isSwamped(now) && a.failedSwaps <= 1 // a stall of this process fails one, too
	if !ownDelay || !passed(now, a.renewal.at) {
		return
	}
	for _, c := range n.inOrder() {
		if c.is(Held) && c.turn.by == arbiter.ByLease && passed(now, c.turn.renewal) {
			again := earliest{c.verdict.Until}
			again.add(now.Add(n.cfg.Timing.Renew / 4))
			c.turn.renewal = again.at
		}
	}
}

// skipsVotes reports whether a held claim relies on its lease, though little of that is left. A change of the timing settles all claims
// just when the loop is latest. A settle may be their last chance for votes, so the witness must have answered just now.
func (c *claim) skipsVotes(now time.Time) bool {
	a := &c.n.agenda
	witnessAnswers := a.failedSwaps == 0 && now.Sub(a.swappedAt) < c.n.cfg.Timing.Renew
	if !witnessAnswers || !c.n.isSwamped(now) {
		return false
	}
	g := c.permission.Grant(now)
	return g.By == arbiter.ByLease && g.Token == c.token && !c.permission.Vouched(now)
}

// isSwamped reports whether the loop is late, and has too many claims to ask for votes for each.
func (n *Node) isSwamped(now time.Time) bool {
	return len(n.claims) > fewClaims && n.agenda.window.Pressed(now)
}

// goesByReports reports whether this node does not ask about each claim whose adverts are late. The reports say the same, no take
// waits for the answers, and hundreds of questions would make a slow holder later still.
func (n *Node) goesByReports() bool { return len(n.claims) > fewClaims && n.keeper.Needed() }
