package node

import (
	"fmt"
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/node/permission"
	"github.com/solovip/solovip/node/wording"
	"github.com/solovip/solovip/vrrp"
)

// Most of the time nothing changes: one node holds a claim, and the others hear that it does. This is said again and again, by
// adverts, reports and renewals. With a thousand claims most of a node's time would go into finding out each time that nothing
// follows from it. So a claim rests as long as that is certain. What ends its rest:
//
//   - an event about the claim that says something new
//   - an instant at which the evidence changes by itself: the settle that found the claim at rest has noted it, as always
//   - a change of what concerns all claims: see surroundings

// rest says whether the last settle of a claim has found it at rest.
type rest struct {
	is    bool
	under int // surroundings.number at that time
}

// rests reports whether ordinary news has no consequences for the claim.
func rests(now time.Time, c *claim) bool {
	mayHaveLapsed := passed(now, c.turn.renewal) && !c.waitsToGet() // for those the next Tick finds out
	if !c.undisturbed() || passed(now, c.turn.wake.at) || mayHaveLapsed {
		return false
	}
	if !c.is(Held) || !c.n.keeper.Needed() {
		return true
	}
	return c.permission.Grant(now).Until.Equal(c.verdict.Until)
}

// undisturbed reports whether the claim's last settle has found it at rest, and still counts. One that waits for a place could do nothing
// about new surroundings. On a slow host those change all the time, because reports come late.
func (c *claim) undisturbed() bool {
	return c.turn.rest.is && (c.turn.rest.under == c.n.agenda.around.number || c.waitsToGet())
}

// noteRestless notes the claims of a round: those that do not rest. A claim whose time has come has its Tick.
func (a *agenda) noteRestless(now time.Time, n *Node) {
	if a.standby == (rest{true, a.around.number}) {
		return
	}
	a.standby = rest{true, a.around.number}
	for _, c := range n.inOrder() {
		if !rests(now, c) {
			a.turn = append(a.turn, c)
		} else if !c.is(Idle) {
			a.standby.is = false
		}
	}
}

// renewed reports whether a claim that is held elsewhere goes on resting, because its holder has renewed the lease. If so, it notes the new end.
func renewed(now time.Time, c *claim) bool {
	if !c.is(Idle) || !c.undisturbed() {
		return false
	}
	free := c.permission.Record(now).Free
	if free.IsZero() {
		return false
	}
	c.turn.renewal, c.rival.backed = free, now
	return true
}

// calm reports whether the claim is at rest after a settle with this evidence.
func calm(now time.Time, c *claim, in arbiter.Input) bool {
	switch {
	case !in.Mode.Rests(), c.n.keeper.Bucket != nil: // a bucket is written to only while claims keep asking for it
		return false
	case in.Barred != "" || in.Vouched || in.Outside != "" || in.Bound.Forgotten || !c.since.Before(now):
		return false
	case !c.services.quiet(now) || c.mayShare():
		return false
	case c.waitsToGet(): // it is judged anew when it gets its place
		return true
	case !c.asking.since.IsZero() && (!c.is(Held) || now.Sub(c.asking.since) <= askFor): // a holder never clears it
		return false
	case c.damping.Unfit(), !c.preemption.since.IsZero() && c.mayPreempt(): // the findings of any node may move it
		return false
	case c.link.Disputed() || now.Sub(c.offer.at) < offerFor || now.Sub(c.givenAt) < offerFor:
		return false
	}
	switch p := c.phase.(type) {
	case *held:
		upToDate := in.Bound.Node == "" && p.storing == 0 && c.armed.Equal(c.verdict.Until)
		return c.verdict.Do == arbiter.Hold && (!in.Mode.Consults() || upToDate)
	case *idle:
		if in.Want != arbiter.WantNone || !c.agreed(vrrp.StateBackup) || slices.ContainsFunc(c.instances, func(one *instance) bool { return one.machine.Wants() }) {
			return false
		}
		if !in.Mode.Consults() {
			return hearing(now, c.instances) != nil && !in.Unheard
		}
		return heldByPeer(in)
	}
	return false
}

// heldByPeer reports whether a peer says that it holds the claim, and a lease or this node's vote bears that out.
func heldByPeer(in arbiter.Input) bool {
	return slices.ContainsFunc(in.Peers, func(p arbiter.Peer) bool {
		permitted := in.Lease.State == arbiter.LeaseWaiting || in.Bound.Node == p.Name
		return p.Holds == arbiter.Yes && permitted
	})
}

// mayShare reports whether the claim's addresses on this host may be others than those of its configuration.
func (c *claim) mayShare() bool {
	s := &c.sharing
	return c.n.reports.differs() || len(s.fresh)+len(s.removed)+len(s.without) > 0
}

// Overlooked names a claim that rests although its evidence now leads to another verdict, and says to which; empty: there is none.
// There is never one, unless this file has a mistake: the simulation asks after each Step.
func Overlooked(n *Node, now time.Time) string {
	if due := n.Deadline(); !due.IsZero() && !now.Before(due) {
		return "" // this process was stalled: the Tick that comes next looks at everything
	}
	for _, c := range n.inOrder() {
		if n.stopped || n.agenda.owes || !rests(now, c) {
			continue
		}
		in := c.at(now).evidence()
		v := arbiter.Decide(in)
		if c.waitsToGet() && v.Do != arbiter.Hold {
			continue // it does nothing either way
		}
		otherDeadline := c.is(Held) && !v.Until.Equal(c.verdict.Until)
		// While its own vote for the holder binds it, a backup refuses whether or not it has noticed that the holder's lease has expired.
		boundToRefuse := v.Do == arbiter.Refuse && in.Bound.Node != ""
		otherWant := in.Want != c.want && !boundToRefuse
		if v.Do != c.verdict.Do || otherWant || otherDeadline {
			return fmt.Sprintf("%s: %v until %v, not %v until %v", c.cfg.Name, v.Do, v.Until, c.verdict.Do, c.verdict.Until)
		}
	}
	return ""
}

// surroundings are what the verdicts about all claims depend on alike.
type surroundings struct {
	number  int // another number means that something has changed
	facts   facts
	members []presence

	witnessAnswers bool
}

// facts are the surroundings except for the other members.
type facts struct {
	permission permission.Conditions
	watchdog   wording.Phrase // why this node could hold nothing
	disk       string         // the same
	differ     bool           // see reports.differs
	standby    bool
	stopping   bool
}

// presence says whether a member is there.
type presence struct {
	name  string
	alive arbiter.Tri
	heard bool
}

// look notices changes of the surroundings.
func (s *surroundings) look(now time.Time, n *Node) {
	is := facts{
		permission: n.keeper.Conditions(now), watchdog: n.watchdogBar(), disk: n.disk,
		differ: n.reports.differs(), standby: n.kept.Standby, stopping: n.stopping,
	}
	s.witnessAnswers = !n.keeper.Silent(now)
	changed, place := is != s.facts, 0
	for _, names := range [][]string{n.peers.nodes, n.peers.witnesses} {
		for _, name := range names {
			p := n.peers.by[name]
			there := presence{name, p.alive, p.heard(now, n.keeper.Fresh())}
			if place == len(s.members) {
				s.members = append(s.members, presence{})
			}
			changed = changed || s.members[place] != there
			s.members[place] = there
			place++
		}
	}
	if changed || place != len(s.members) {
		s.facts, s.members = is, s.members[:place]
		s.number++
	}
}

// aged reports whether a member or the witness has been silent for too long since the last look. No event says so.
func (s *surroundings) aged(now time.Time, n *Node) bool {
	if s.witnessAnswers && n.keeper.Silent(now) {
		return true
	}
	return slices.ContainsFunc(s.members, func(m presence) bool {
		p := n.peers.by[m.name]
		return m.heard && p != nil && !p.heard(now, n.keeper.Fresh())
	})
}

// lookAgain notices what the event of a round has changed of the surroundings. The claims of the round were chosen before that,
// so another round is due.
func (a *agenda) lookAgain(now time.Time, n *Node) {
	if !a.round {
		return
	}
	before := a.around.number
	a.around.look(now, n)
	a.owes = a.owes || a.around.number != before
}

// heard notes a member's report: whether it says something new that concerns all claims.
func (s *surroundings) heard(before, after arbiter.Report) {
	if before.Incarnation != after.Incarnation || before.Mode != after.Mode || before.Leaving != after.Leaving || before.Left != after.Left ||
		before.Wait != after.Wait || before.Store != after.Store || before.Epoch != after.Epoch || before.Members != after.Members || before.Founding != after.Founding ||
		before.Disk != after.Disk || before.Layout != after.Layout || !slices.Equal(before.Apart, after.Apart) ||
		!slices.Equal(before.Answering, after.Answering) || !slices.Equal(before.Silent, after.Silent) {
		s.number++
	}
}

// periodic reports whether the event is of a kind that keeps coming while nothing happens.
func periodic(ev Event) bool {
	switch ev.(type) {
	case Tick, Advert, PeerReport, PeerAsked, PeerAnswered, WitnessDone, WitnessSeen, AddressesDone, AddressesExtended:
		return true
	default:
		return false
	}
}

// routine reports whether the event was one more advert for a claim that rests, and nothing else is due. It has put off a timer
// of that claim, and no other part of the node has to look at it.
func (a *agenda) routine(now time.Time, n *Node, ev Event) bool {
	if _, advert := ev.(Advert); !advert || a.all || a.round || passed(now, a.wide) || len(n.out) > 0 || len(a.turn) != 1 {
		return false
	}
	return a.turn[0].is(Idle) && rests(now, a.turn[0])
}

// spare leaves out of the Step the claims that rest: their machines have handled the event, and nothing else follows from it. Only
// the lifetimes of their addresses may have to be extended.
func (a *agenda) spare(now time.Time, ev Event) {
	a.spared = a.spared[:0]
	_, tick := ev.(Tick)
	if _, advert := ev.(Advert); a.all || !advert && !tick {
		return
	}
	a.turn = slices.DeleteFunc(a.turn, func(c *claim) bool {
		if !rests(now, c) {
			return false
		}
		if h, holds := c.phase.(*held); holds && h.extends(now, c) {
			if c.n.reports.differs() { // the next round will end its rest
				return false
			}
			h.extend(now, c)
		}
		a.spared = append(a.spared, c)
		return true
	})
}

// prolong arms the gates of all held claims whose lease was renewed. That comes before anything else of the Step, and waits for no round.
func (a *agenda) prolong(now time.Time, n *Node, ev Event) {
	if _, is := ev.(WitnessDone); !is || a.all || a.standby.is || n.cfg.ByLifetime {
		return
	}
	a.renewal = earliest{}
	for _, c := range n.inOrder() {
		armedByLease := c.is(Held) && c.turn.by == arbiter.ByLease && c.armed.Equal(c.verdict.Until)
		if armedByLease && !c.mayShare() {
			if g := c.permission.Grant(now); g.Lasting && g.Until.After(c.verdict.Until) && c.verdict.Until.After(now) {
				c.verdict.Until, c.armed = g.Until, g.Until
				c.turn.renewal = renewBy(now, c)
				n.emit(ArmGate{Claim: c.cfg.Name, Until: g.Until, Prolongs: true})
			}
		}
		a.renewal.add(c.turn.renewal)
	}
}
