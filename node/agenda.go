package node

import (
	"cmp"
	"container/heap"
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/node/pacing"
	"github.com/solovip/solovip/witness"
)

// agenda says which claims a Step settles, and when. A claim is settled when an event concerns it and when its time
// has come, so that the cost of an advert does not depend on the number of claims. An event that may concern any
// claim settles all, at once or a moment later: see rested.
type agenda struct {
	order []*claim             // all claims by name; nil: has to be rebuilt
	named map[string]*instance // all instances by name; nil: has to be rebuilt

	waiting queue     // claims that are due at some time
	wide    time.Time // when something is due that concerns no single claim
	renewal earliest  // no claim's turn.renewal is before that
	around  surroundings
	turn    []*claim  // claims that the present Step settles
	spared  []*claim  // claims that were due and rest: they are only due again
	all     bool      // the present Step settles all claims instead
	round   bool      // the present Step settles all claims for which ordinary news may matter
	settled int       // how many claims the present Step has settled
	swept   time.Time // when all claims were last settled
	owes    bool      // all claims are to be settled when the pause after that is over
	standby rest      // all claims rest, and none is held here: a round need not look at any

	window      pacing.Window
	behindSince time.Time // since when events have kept a Tick waiting; zero: they do not
	failedSwaps int       // requests in a row that have renewed nothing at the witness
	swappedAt   time.Time // when the answer to the last one before those was handled
}

// turn is a claim's place in the agenda.
type turn struct {
	wake earliest // the next time at which the claim has to be settled, as found by its last settle
	// renewal is when a resting claim has to be settled unless its holder renews the lease before; zero: there is no lease. That is
	// nearly always put off, for all claims at once, so it is not in the queue.
	renewal time.Time
	rest    rest       // whether ordinary news can change anything
	by      arbiter.By // the permission that its last settle has found
	place   int        // index in the queue; -1: it is not in there
}

// queue has the claims in the order in which they are due. It implements heap.Interface.
type queue []queued

// queued is a claim and when it is due. The time is not in the claim, so that ordering a thousand of them reads little memory.
type queued struct {
	due   time.Time
	claim *claim
}

func (q queue) Len() int           { return len(q) }
func (q queue) Less(i, j int) bool { return q[i].due.Before(q[j].due) }
func (q queue) Swap(i, j int) {
	q[i], q[j] = q[j], q[i]
	q[i].claim.turn.place, q[j].claim.turn.place = i, j
}

// Push implements heap.Interface.
func (q *queue) Push(c any) {
	added := c.(*claim) //nolint:forcetypeassert // the queue has nothing else
	added.turn.place = len(*q)
	*q = append(*q, queued{added.due(), added})
}

// Pop implements heap.Interface.
func (q *queue) Pop() any {
	last := len(*q) - 1
	c := (*q)[last].claim
	(*q)[last] = queued{}
	*q = (*q)[:last]
	c.turn.place = -1
	return c
}

// next returns when the first claim is due; zero: never.
func (q *queue) next() time.Time {
	if len(*q) == 0 {
		return time.Time{}
	}
	return (*q)[0].due
}

// changed has to be called after claims were added or removed.
func (a *agenda) changed() { a.order, a.named, a.all, a.standby = nil, nil, true, rest{} }

// popDue notes the claims that are due.
func (a *agenda) popDue(now time.Time, n *Node) {
	if passed(now, a.renewal.at) {
		a.renewal = earliest{}
		for _, c := range n.inOrder() {
			if passed(now, c.turn.renewal) && !renewed(now, c) {
				c.turn.rest.is = false
				a.turn = append(a.turn, c)
			} else {
				a.renewal.add(c.turn.renewal)
			}
		}
	}
	left := len(a.waiting)
	if n.keeper.Needed() && a.window.Overloaded(now) {
		left = min(left, duePerStep)
	}
	for ; left > 0 && !now.Before(a.waiting[0].due); left-- {
		a.turn = append(a.turn, heap.Pop(&a.waiting).(*claim)) //nolint:forcetypeassert // the queue has nothing else
	}
}

// schedule updates when the settled claims are due again.
func (a *agenda) schedule(looked []*claim) {
	if a.all {
		clear(a.waiting)
		a.waiting, a.renewal = a.waiting[:0], earliest{}
	}
	for _, c := range looked {
		a.renewal.add(c.turn.renewal)
		a.standby.is = a.standby.is && c.turn.rest == a.standby && c.is(Idle)
		switch due := c.due(); {
		case a.all && !due.IsZero():
			a.waiting.Push(c)
		case a.all:
			c.turn.place = -1
		case c.turn.place >= 0 && due.IsZero():
			heap.Remove(&a.waiting, c.turn.place)
		case c.turn.place >= 0:
			a.waiting[c.turn.place].due = due
			heap.Fix(&a.waiting, c.turn.place)
		case !due.IsZero():
			heap.Push(&a.waiting, c)
		}
	}
	if a.all {
		heap.Init(&a.waiting)
	}
	a.all = false
}

// again makes the claim due at that instant. Each settle begins without any.
func (c *claim) again(at time.Time) { c.turn.wake.add(at) }

// early reports whether the instant is still to come, and if so makes the claim due then. So whatever was too early
// is retried at the right time.
func (c *claim) early(now, at time.Time) bool {
	before := now.Before(at)
	if before {
		c.again(at)
	}
	return before
}

// due returns when the claim has to be settled if there is no event before; zero: never.
func (c *claim) due() time.Time {
	d := c.turn.wake
	if c.is(Held) {
		d.add(c.extend)
	}
	for _, in := range c.instances {
		d.add(in.machine.Deadline())
	}
	return d.at
}

// earliest is the earliest of several instants. Zero instants are ignored.
type earliest struct{ at time.Time }

func (e *earliest) add(t time.Time) {
	if !t.IsZero() && (e.at.IsZero() || t.Before(e.at)) {
		e.at = t
	}
}

// passed reports whether the instant has come; zero: it never does.
func passed(now, at time.Time) bool { return !at.IsZero() && !now.Before(at) }

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// Deadline returns when the next Tick is due; zero: only events matter.
func (n *Node) Deadline() time.Time {
	if n.stopped {
		return time.Time{}
	}
	var d earliest
	d.add(n.agenda.wide)
	d.add(n.agenda.waiting.next())
	d.add(n.agenda.renewal.at)
	return d.at
}

// call notes the claims that have to be settled at this instant.
func (n *Node) call(now time.Time, ev Event) {
	a := &n.agenda
	clear(a.turn)
	a.turn, a.round = a.turn[:0], false
	a.settled = 0
	// Node.schedule overwrites a.wide, so this has to come before the early return below. Otherwise an overdue round would be lost.
	if passed(now, a.wide) || a.around.aged(now, n) {
		a.owes = true
	}
	switch a.concern(now, n, ev) {
	case onlyThese:
		return
	case these:
	case allSoon:
		a.owes = true
	case allNow:
		a.all = true
	}
	if n.pending.claims != nil || n.keeper.Awaited() {
		a.all = true
	}
	_, tick := ev.(Tick)
	if tick {
		a.admit(now, n)
	}
	if a.all {
		a.swept, a.owes = now, false
		return
	}
	// On a slow host a round outlasts the pause. If any event could begin one, each would, and a renewal would wait behind them all.
	mayBegin := tick || !n.batches()
	a.round = mayBegin && a.owes && !now.Before(a.rested(n))
	if a.round {
		a.swept, a.owes = now, false
		n.agenda.around.look(now, n)
		a.noteRestless(now, n)
	}
	// What is due has its Tick. If each event settled it, too, a host that is too slow for all claims at once would never
	// finish with the events of all claims.
	if tick {
		a.popDue(now, n)
	}
	slices.SortFunc(a.turn, func(a, b *claim) int { return cmp.Compare(a.cfg.Name, b.cfg.Name) })
	a.turn = slices.Compact(a.turn)
}

// batchFrom is from how many claims on it pays to leave work to the next Tick, which follows the events that are waiting.
const batchFrom = 16

func (n *Node) batches() bool { return len(n.claims) >= batchFrom }

// reach says which claims an event concerns.
type reach int

const (
	these     reach = iota // those that were noted
	onlyThese              // those that were noted, and nothing else is looked at
	allSoon                // possibly any, and it is not urgent except for those that were noted
	allNow                 // possibly any
)

// concern notes the claims that the event is about.
func (a *agenda) concern(now time.Time, n *Node, ev Event) reach {
	switch ev := ev.(type) {
	case Tick, Rehearse, Rehearsed, CheckDone:
	case PeerReport:
		if ev.isOld(now) {
			return these
		}
		return a.noteReport(now, n, ev.Report)
	case WitnessSeen:
		a.noteSeen(n, ev.Observation)
		return allSoon
	case WitnessDone:
		a.noteSeen(n, ev.Outcome.Observation)
		a.noteSwapping(n)
		return allSoon
	case StoreTried:
		if (ev.Err != nil) != (n.disk != "") {
			n.agenda.around.number++
		}
		return allSoon
	case PeerAlive:
		n.agenda.around.number++
		return allSoon
	case Advert:
		a.noteInstance(n, ev.Instance)
	case Speaks:
		a.noteInstance(n, ev.Instance)
	case PeerAsked:
		return a.noteNamed(n, ev.Request.Claim)
	case PeerAnswered:
		return a.noteAnswered(now, n, ev.Answer)
	case AddressesDone:
		// This result comes right after the action. If other claims were settled too, a node on a host that is too
		// slow for all that is due would never finish.
		a.noteDone(n, ev)
		return onlyThese
	case AddressesExtended:
		for _, name := range ev {
			a.noteDone(n, AddressesDone{Claim: name, On: true})
		}
		return onlyThese
	case FencingWritten:
		return onlyThese
	case TokenStored:
		a.note(n.claims[ev.Claim])
	case TokensStored:
		for _, stored := range ev {
			a.note(n.claims[stored.Claim])
		}
	case AddressesProbed:
		a.note(n.claims[ev.Claim])
	case AddressSeen:
		a.note(n.claims[ev.Claim])
	case Lacking:
		a.note(n.claims[ev.Claim])
	case UnitsSurveyed:
		a.note(n.claims[ev.Claim])
	default:
		return allNow
	}
	return these
}

// note notes a claim. nil stands for an event that is about the members, or may concern any claim.
func (a *agenda) note(c *claim) reach {
	if c == nil {
		return allNow
	}
	a.turn = append(a.turn, c)
	return these
}

func (a *agenda) noteNamed(n *Node, claim string) reach {
	if claim == arbiter.AboutRehearsal {
		return these
	}
	return a.note(n.claims[claim])
}

// noteAnswered notes the claim of an answer. A vote for one of many held claims counts at once, but the gate follows at the next
// Tick: together with the others, in a few transactions.
func (a *agenda) noteAnswered(now time.Time, n *Node, answer arbiter.Answer) reach {
	c := n.claims[answer.Claim]
	renews := c != nil && c.is(Held) && answer.Yes && answer.Bind > 0
	if !renews || !n.batches() || a.all {
		return a.noteNamed(n, answer.Claim)
	}
	c.again(now)
	a.schedule([]*claim{c})
	return these
}

// noteSwapping notes the claims whose take or release waits for the witness's answer. Their VIPs are off, so they wait for no round.
func (a *agenda) noteSwapping(n *Node) {
	for _, c := range n.inOrder() {
		takes := c.verdict.Do == arbiter.Obtain && c.permission.Doubtful()
		if takes || c.is(Releasing) {
			a.note(c)
		}
	}
}

func (a *agenda) noteDone(n *Node, ev AddressesDone) {
	if c := n.claims[ev.Claim]; c != nil && !ev.merelyExtended(c) {
		a.note(c)
	}
}

func (a *agenda) noteInstance(n *Node, name string) {
	if in := n.instance(name); in != nil {
		a.note(in.claim)
	}
}

// rested returns when ordinary news, as of a renewal or a peer's report, settles all claims again. Such news comes a
// dozen times a second. With a thousand claims that would take more time than everything else. A claim of which the
// news itself says something new does not wait.
func (a *agenda) rested(n *Node) time.Time {
	pause := time.Duration(len(n.claims)) * n.cfg.Pause
	if n.keeper.Needed() {
		pause = min(pause, n.cfg.Timing.Renew/2)
	}
	return a.swept.Add(pause)
}

// noteReport notes what is new in a member's report. One that repeats the last only shows that the member is still there. It needs no
// round if all claims rest, unless this node's own report follows it.
func (a *agenda) noteReport(now time.Time, n *Node, r arbiter.Report) reach {
	p := n.peers.by[r.Node]
	if p == nil {
		return allSoon
	}
	a.around.heard(p.report, r)
	a.noteChanged(n, p.report, r)
	repeats := p.heard(now, n.keeper.Fresh()) && r.Same(p.report)
	if !repeats {
		n.reports.changes++
		return allSoon
	}
	restless := func(c *claim) bool { return !c.undisturbed() }
	if n.reports.dueSoon(now) || slices.ContainsFunc(n.inOrder(), restless) {
		return allSoon
	}
	return these
}

// noteChanged notes the claims of which a peer says something else than before. Both reports are sorted.
func (a *agenda) noteChanged(n *Node, before, after arbiter.Report) {
	if arbiter.SameClaims(before.Claims, after.Claims) {
		return
	}
	others := len(before.Claims) != len(after.Claims)
	for _, cr := range after.Claims {
		was, known := before.Claim(cr.Claim)
		if !known || was != cr {
			a.note(n.claims[cr.Claim])
		}
		others = others || !known
	}
	if others {
		n.agenda.around.number++ // one that is missing now has no report to note it
	}
}

// noteSeen notes the claims of which the witness shows another record.
func (a *agenda) noteSeen(n *Node, o witness.Observation) {
	if n.keeper.Knows(o) {
		return
	}
	for name, record := range o.Claims {
		if c := n.claims[name]; c != nil && !c.permission.Seen(record.Version) {
			a.note(c)
		}
	}
}

// called returns the claims that the present Step settles, sorted by name so that runs can be repeated exactly.
func (n *Node) called() []*claim {
	if n.agenda.all {
		return n.inOrder()
	}
	return n.agenda.turn
}

// Settled returns how many claims the last Step has settled. The simulation takes it as the measure of that Step's work.
func Settled(n *Node) int { return n.agenda.settled }

// schedule sets when the next Tick is due.
func (n *Node) schedule(now time.Time) {
	n.agenda.schedule(n.called())
	n.agenda.schedule(n.agenda.spared)
	var d earliest // for what concerns no single claim
	d.add(n.keeper.Deadline(now))
	d.add(n.watchdog.Deadline(now))
	if len(n.peers.by) > 0 {
		d.add(n.reports.due())
	}
	if n.keeper.Awaited() {
		d.add(now.Add(askEvery))
	}
	if n.agenda.window.Ready(now) {
		d.add(now)
	}
	d.add(n.former.due())
	d.add(n.health.Deadline())
	if n.agenda.owes {
		d.add(n.agenda.rested(n))
	}
	n.agenda.wide = d.at
}

// inOrder returns the claims, sorted by name so that runs can be repeated exactly.
func (n *Node) inOrder() []*claim {
	if n.agenda.order == nil {
		for _, name := range n.claimNames() {
			n.agenda.order = append(n.agenda.order, n.claims[name])
		}
	}
	return n.agenda.order
}

// instances returns all instances in the order of their claims.
func (n *Node) instances() []*instance {
	var all []*instance
	for _, c := range n.inOrder() {
		all = append(all, c.instances...)
	}
	return all
}

// instance returns the instance of that name, or nil.
func (n *Node) instance(name string) *instance {
	if n.agenda.named == nil {
		n.agenda.named = map[string]*instance{}
		for _, in := range n.instances() {
			if in.role == regular {
				n.agenda.named[in.name()] = in
			}
		}
	}
	return n.agenda.named[name]
}
