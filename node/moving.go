package node

import (
	"maps"
	"net/netip"
	"reflect"
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/node/wording"
	"github.com/solovip/solovip/vrrp"
)

// A reload may move an instance to another claim: into a sync group or out of one, or to a group that is new or renamed. If this node is
// its master, it stays so. The old claim stays held until the new one is held too, and has permission for the instance's addresses. Then
// the instance changes sides, and the old claim is released without them. Until then the new claim has a stand-in that says nothing.
//
// If that fails, the old claim releases the instance as usual, and the stand-in begins in its place.

// Move names an instance that stays master while a reload moves it from one claim to another.
type Move struct{ Instance, From, To string }

// Moves returns the instances that can stay master through a reload to these claims. Reconfigure needs their names.
func Moves(n *Node, next []ClaimConfig) []Move {
	var all []Move
	for _, cfg := range next {
		all = append(all, movesTo(n, cfg)...)
	}
	return all
}

// movesTo returns the instances that a claim gets from others; none, unless all of them can stay master.
func movesTo(n *Node, cfg ClaimConfig) []Move {
	to := n.claims[cfg.Name]
	if to != nil && (!to.is(Held) || to.replaced || !to.cfg.Same(cfg) || len(to.cfg.shared(cfg)) < len(to.instances)) {
		return nil
	}
	var all []Move
	for _, ic := range cfg.Instances {
		in := n.instance(ic.VRRP.Name)
		if in == nil || in.claim == to {
			continue
		}
		from, services := in.claim, slices.Concat(cfg.Services, cfg.Guards)
		shared := slices.ContainsFunc(slices.Concat(from.cfg.Services, from.cfg.Guards), func(s string) bool { return slices.Contains(services, s) })
		if shared || !from.is(Held) || from.replaced || n.pending.moves[in.name()] != nil || !reflect.DeepEqual(in.cfg.fixed(), ic.fixed()) {
			return nil
		}
		all = append(all, Move{in.name(), from.cfg.Name, cfg.Name})
	}
	return all
}

// move is an instance on its way to another claim.
type move struct {
	from, to *instance // to is the stand-in; nil: its claim has not begun yet
	until    time.Time // when the old claim stops waiting; zero: it has
	since    time.Time // since when the new claim has the addresses; zero: not yet
	undone   bool      // another reload has taken it back
	founds   bool      // the new claim was not held before
}

// moveTakes returns how long the old claim waits for the new one: enough for a take, and for one renewal after it.
func moveTakes(n *Node) time.Duration { return offerFor + 2*n.cfg.Timing.Wait }

// beginMoves notes the instances that are to stay master. Earlier moves that are not among them have failed.
func (p *pending) beginMoves(now time.Time, n *Node, names []string) {
	if p.moves == nil {
		p.moves = map[string]*move{}
	}
	wanted := map[string]bool{}
	for _, name := range names {
		wanted[name] = true
		if in := n.instance(name); in != nil && p.moves[name] == nil {
			p.moves[name] = &move{from: in, until: now.Add(moveTakes(n))}
		}
	}
	for name, m := range p.moves {
		if !wanted[name] && !m.until.IsZero() {
			m.undone = true
		}
	}
}

// expect makes a new instance the stand-in of the one that moves to its claim, if there is one.
func (p *pending) expect(in *instance) {
	if m := p.moves[in.name()]; m != nil && m.from.claim != in.claim {
		in.role, m.to, m.founds = standIn, in, !in.claim.is(Held)
	}
}

// moving returns the move in which the instance takes part, as long as its old claim waits for the new one; nil: there is none.
func moving(in *instance) *move {
	if m := in.claim.n.pending.moves[in.name()]; m != nil && !m.until.IsZero() && (m.from == in || m.to == in) {
		return m
	}
	return nil
}

// lends reports whether the claim stays held for an instance that is on its way to another one.
func lends(c *claim) bool {
	return len(c.n.pending.moves) > 0 && slices.ContainsFunc(c.instances, func(in *instance) bool { return in.role == regular && moving(in) != nil })
}

// inherits reports whether an instance is on its way to the claim.
func inherits(c *claim) bool {
	return slices.ContainsFunc(c.instances, func(in *instance) bool { return in.role == standIn && moving(in) != nil })
}

// spent reports whether the claim has given an instance to another one.
func spent(c *claim) bool {
	return slices.ContainsFunc(c.instances, func(in *instance) bool { return in.role == departed })
}

// deadline returns until when the claim's addresses may answer. Those that are on their way to it are covered by the permission of their
// old claim, and perhaps not yet by its own.
func deadline(c *claim) time.Time {
	until := earliest{c.verdict.Until}
	for _, in := range c.instances {
		if in.role == standIn && moving(in) != nil {
			until.add(moving(in).from.claim.verdict.Until)
		}
	}
	return until.at
}

// giveBack has the old claims arm the gate again for the addresses that a claim takes off before it has inherited them.
func giveBack(c *claim) {
	for _, in := range c.instances {
		if in.role == standIn && moving(in) != nil {
			moving(in).from.claim.armed = time.Time{}
		}
	}
}

// advance completes the moves that can be completed, and gives up those that never will.
func (p *pending) advance(now time.Time, n *Node) {
	if len(p.moves) == 0 {
		return
	}
	n.agenda.all = true // the claims are settled here, whatever the event was about
	for _, name := range slices.Sorted(maps.Keys(p.moves)) {
		if m := p.moves[name]; !m.until.IsZero() {
			if m.advance(now); !lends(m.from.claim) {
				m.from.claim.settle(now)
			}
		}
	}
}

func (m *move) advance(now time.Time) {
	from := m.from.claim
	if m.to != nil && m.to.claim.at(now).awaitsTracker() {
		m.until = now.Add(moveTakes(from.n)) // the time counts from the first result of a new script
	}
	if why := m.obstacle(now); !why.IsZero() {
		m.until = time.Time{}
		from.n.tell(Warning, m.from.name(), wording.MoveNeedsRelease, why)
		from.n.emit(Moved{Instance: m.from.name()})
		return
	}
	if m.to != nil && m.covered(now) {
		m.complete(now)
	}
}

// obstacle says why the move cannot be completed; empty: it still may.
func (m *move) obstacle(now time.Time) wording.Phrase {
	from := m.from.claim
	switch {
	case m.undone || !running(m.from) || m.to != nil && !running(m.to):
		return wording.SecondReload
	case !from.is(Held):
		return wording.NoLongerHeld(from.cfg.Name)
	case !from.early(now, m.until):
		return wording.NewGroupLate
	case m.to == nil:
		return wording.Phrase{}
	}
	to := m.to.claim
	refused := to.is(Idle) && to.verdict.Do == arbiter.Refuse && !to.at(now).awaitsTracker()
	switch {
	case to.is(Leaving, Releasing):
		return wording.NoLongerHeld(to.cfg.Name)
	case refused && (to.verdict.Peer != "" || to.at(now).unable().Code != ""):
		return wording.Verbatim(to.verdict.Why)
	}
	return wording.Phrase{}
}

// covered reports whether the new claim has the instance's addresses, by a permission that it has asked for since then. An earlier one
// would not keep other nodes from taking them under the old name.
func (m *move) covered(now time.Time) bool {
	to := m.to.claim
	withheld := func(a netip.Addr) bool { return heldWithout(to, a) }
	if !to.is(Held) || slices.ContainsFunc(m.to.cfg.virtual(), withheld) {
		m.since = time.Time{}
		return false
	}
	if m.since.IsZero() {
		m.since = now
	}
	return !to.n.keeper.Needed() || to.verdict.Until.After(m.since.Add(to.n.cfg.Timing.Hold))
}

// complete gives the running machine to the stand-in. Nobody on the link notices anything, and the instance's scripts are not run.
func (m *move) complete(now time.Time) {
	old, in, to := m.from, m.to, m.to.claim
	n := to.n
	in.machine, old.machine = old.machine, in.machine
	in.role, old.role, in.apart = regular, departed, false
	in.speaks(now, Speaks{Source: old.cfg.Address, Why: old.mute.Text, Blocked: old.mute.Code != arbiter.ReasonInterface})
	in.machine.Tune(now, in.cfg.VRRP)
	delete(n.pending.moves, in.name())
	n.agenda.changed()
	n.trackClaim(now, to)
	n.tell(Info, in.name(), wording.MovedToGroup(old.claim.cfg.Name, to.cfg.Name), wording.ByReload)
	n.emit(Moved{Instance: in.name(), Done: true})
	if m.founds && to.cfg.Group && to.agreed(vrrp.StateMaster) {
		n.emit(Notify{Name: to.cfg.Name, Group: true, State: vrrp.StateMaster.String(), Priority: in.machine.Priority(), Token: to.token})
	}
	to.settle(now)
}

// succeed lets stand-ins begin whose moves have failed, once the old instance has ended.
func (p *pending) succeed(now time.Time, n *Node) {
	before := len(p.moves)
	maps.DeleteFunc(p.moves, func(_ string, m *move) bool {
		switch {
		case !m.until.IsZero():
			return false
		case m.to == nil:
			return true
		case running(m.from):
			return !running(m.to)
		}
		m.to.role, m.to.apart = regular, true
		n.agenda.changed()
		return true
	})
	if len(p.moves) < before {
		for _, c := range n.inOrder() {
			admit(now, c)
		}
	}
}

// running reports whether the instance still belongs to a claim of the node.
func running(in *instance) bool {
	return in.claim.n.claims[in.claim.cfg.Name] == in.claim && slices.Contains(in.claim.instances, in)
}

// role says whether an instance is the one that runs under its name. While it moves, two claims have one.
type role int

const (
	regular  role = iota
	standIn       // in the new claim, until the move is over
	departed      // in the old claim, after the move
)
