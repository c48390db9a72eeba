package sim

import (
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/daemon/executor"
	"github.com/solovip/solovip/daemon/mesh/fresh"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/node/loss"
)

// packet is a letter on its way between two members, one of which may be a relay. A stranger on the link can record it
// and send it again. It is handled as in package mesh: package daemon/mesh/fresh recognises old packets.
type packet struct {
	letter
	by, at int         // sender and receiver of this packet
	proof  fresh.Proof // proves that the packet is new
	said   time.Time   // when the origin sent the letter, on the sender's clock

	number loss.Head // only in a packet that takes a report from its origin straight to its receiver

	// Only in relayed packets:
	made fresh.Stamp // with a report: the origin's
	age  uint64

	greeting bool // the packet has no letter
}

// maxRecent is how many requests and answers are sent again to a member that may have refused them.
const maxRecent = 4

// carry sends a letter to its receiver, directly and through the other members.
func (m *membership) carry(l letter) {
	w := m.world
	if l.to < 0 || l.to == m.self {
		return
	}
	p := packet{letter: l, said: w.party(m.self).now()}
	if m.post(l.to, p) && !w.chance(relayShare) {
		return
	}
	for i := range len(w.Hosts) + 1 {
		if i != m.self && i != l.to && w.party(i) != nil {
			m.post(i, p)
		}
	}
}

// post sends a packet to a member, and reports whether it will get there.
func (m *membership) post(to int, p packet) bool {
	w := m.world
	if !m.knows(to) {
		return false
	}
	self := w.party(m.self)
	p.by, p.at = m.self, to
	p.proof = m.fresh.Prove(w.memberName(to), self.now())
	if p.report == nil && !p.greeting {
		if len(m.recent[to]) == maxRecent {
			m.recent[to] = m.recent[to][1:]
		}
		m.recent[to] = append(m.recent[to], p)
	}
	if p.report != nil && p.from == m.self && p.to == to {
		p.number = m.losses.Next(self.now(), w.memberName(to))
		if m.fresh.CanProve(w.memberName(to), self.now()) {
			m.losses.Sent(w.memberName(to))
		}
	}
	w.record(p)
	if !w.carries(m.self, to) {
		return false
	}
	w.fly(w.latency(m.self, to, Mesh), p)
	if w.net.twice > 0 && w.Rand.Float64() < w.net.twice {
		w.fly(w.latency(m.self, to, Mesh)+w.upTo(relayEvery), p)
	}
	return true
}

// fly delivers a packet after a time.
func (w *World) fly(after time.Duration, p packet) {
	w.After(after, func() {
		to := w.party(p.at)
		read := func() { to.talks().take(to, p) }
		isVote := p.answer != nil && executor.Urgent(node.PeerAnswered{Answer: *p.answer})
		if d, isNode := to.(*daemon); isNode && isVote {
			d.receiveUrgent(traffic(Mesh), read)
		} else if to != nil {
			to.receive(traffic(Mesh), read)
		}
	})
}

// take reads a packet, if it comes from a member and is proven to be new.
func (m *membership) take(self party, p packet) {
	if !m.knows(p.by) {
		return
	}
	w, now := m.world, self.now()
	from := w.memberName(p.by)
	v := m.fresh.Judge(from, p.proof, now)
	if v.News || v.Proven && p.greeting {
		m.met(p.by, now)
	}
	switch {
	case !v.Proven:
		if v.Greet && w.carries(m.self, p.by) {
			answer := packet{by: m.self, at: p.by, proof: m.fresh.Greeting(p.proof, now), greeting: true}
			w.record(answer)
			w.fly(w.latency(m.self, p.by, Mesh), answer)
		}
	case p.greeting:
	case p.to != m.self:
		m.relay(p, v)
	case p.from == p.by:
		m.losses.Receive(now, from, p.proof.Made.Run, p.number)
		m.open(self, p.letter, arbiter.Path{})
	default:
		if _, ok := m.fresh.Relayed(w.memberName(p.from), p.made, v, p.age, now); ok && m.names(p.from) {
			m.open(self, p.letter, arbiter.Path{Via: from})
		}
	}
}

// names reports whether the other member's name is in this one's list, with whatever address.
func (m *membership) names(other int) bool {
	for i := range m.book {
		if m.book[i].Name == m.world.memberName(other) {
			return true
		}
	}
	return false
}

// relay passes on a letter that came directly from its origin. Reports wait for the relay's next round, everything else
// is sent at once.
func (m *membership) relay(p packet, v fresh.Verdict) {
	if p.from != p.by || !m.names(p.from) {
		return
	}
	w, run := m.world, m.run
	wait := time.Duration(0)
	if p.report != nil {
		wait, p.made = w.upTo(relayEvery), p.proof.Made
	}
	w.After(wait, func() {
		if self := w.party(m.self); self != nil && self.runs() && self.talks().run == run {
			p.age = fresh.Age(v.Said, self.now())
			m.post(p.to, p)
		}
	})
}

// met sends a member again what it may have refused. This member can now prove that its packets are new.
func (m *membership) met(other int, now time.Time) {
	recent := m.recent[other]
	m.recent[other] = nil
	for _, p := range recent {
		if now.Sub(p.said) <= fresh.Limit {
			m.post(other, p)
		}
	}
	if m.said.Node != "" {
		r := m.said
		m.own.seq++
		r.Seq = m.own.seq
		m.post(other, packet{letter: letter{from: m.self, to: other, report: &r, yours: m.news[other]}, said: now})
	}
}

// open passes a letter to the receiving process.
func (m *membership) open(self party, l letter, path arbiter.Path) {
	switch {
	case l.report != nil:
		m.hear(self, l, path)
	case l.request != nil:
		if m.asked.first(askedKey{l.run, l.request.ID}, l.request.Kind, func(a arbiter.Answer) { m.send(l.run, a) }) {
			r := m.asked[askedKey{l.run, l.request.ID}]
			r.epoch, r.mine = l.request.Epoch, m.list.Epoch
			self.asks(*l.request)
		}
	case m.run == l.run: // the answer counts only for the run that asked
		self.answered(*l.answer, path)
	}
}
