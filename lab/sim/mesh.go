package sim

import (
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/daemon/mesh/fresh"
	"github.com/solovip/solovip/internal/disk/format"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/node/loss"
)

// party is a process that takes part in the mesh: a daemon, or the mesh witness.
type party interface { //nolint:interfacebloat // what package mesh asks of a daemon, and tells it
	runs() bool
	receive(kind traffic, fn func())
	talks() *membership
	now() time.Time // on the boot clock
	heard(r arbiter.Report, p arbiter.Path)
	asks(r arbiter.Request)
	answered(a arbiter.Answer, p arbiter.Path)
	notices(name string, alive bool)
}

// membership is what package mesh knows in one process.
type membership struct {
	world *World
	self  int              // the member's number
	run   int              // identifies the process; no other one has the same number
	list  arbiter.Members  // the list that the process follows
	told  arbiter.Members  // the last list that the process was told to use
	book  []arbiter.Member // the members that it talks to

	dropped []arbiter.Member // dropped by a reset; the process still talks to them

	heard [maxMembers]time.Duration // when each member was last heard, on any path
	alive [maxMembers]bool
	news  [maxMembers]stamp // the newest report of each member
	floor uint64            // a peer remembers a later incarnation of this member: continue from there
	own   stamp             // of the last report sent
	asked asked

	losses loss.Meter
	fresh  *fresh.Book
	recent [maxMembers][]packet // requests and answers that a member may have refused: see met
	said   arbiter.Report       // the last report published
}

// stamp orders reports.
type stamp struct{ incarnation, seq uint64 }

func (s stamp) newer(o stamp) bool {
	return s.incarnation > o.incarnation || s.incarnation == o.incarnation && s.seq > o.seq
}

// asked has the requests that have arrived, with their answers. Each request is delivered only once.
type asked map[askedKey]*reply

// reply is the answer to a request; answer is nil until there is one.
type reply struct {
	kind   arbiter.RequestKind
	answer *arbiter.Answer
	epoch  uint64 // of the list that the asking node follows
	mine   uint64 // of this member's list when the request arrived
}

// askedKey identifies a request. It includes the run of the asking process, because another run may use the same ID.
type askedKey struct {
	run int
	id  uint64
}

// maxAsked is how many requests are remembered. Beyond that all are forgotten, and a late copy is answered again, which
// must do no harm.
const maxAsked = 1024

const (
	// memberTimeout is how long a member may be silent before the mesh takes it for dead.
	memberTimeout = 800 * time.Millisecond
	// relayEvery is the longest time that a relay keeps a report before it passes it on.
	relayEvery = 200 * time.Millisecond
	// relayShare: one in so many mesh messages is relayed although it also arrives directly. The others are not, to
	// save time, because such a copy says nothing new.
	relayShare = 16
	// goodbyeFor is how long the process still talks to a removed member.
	goodbyeFor = 10 * time.Second
)

// newMembership joins the mesh of all members of the lists. If two members have the same name or address, the first one
// counts.
func newMembership(w *World, self int, dropped []arbiter.Member, lists ...arbiter.Members) membership {
	w.runs++
	m := membership{world: w, self: self, run: w.runs, dropped: dropped, fresh: fresh.NewBook(uint64(w.runs))}
	for _, list := range lists {
		if len(m.list.List) == 0 {
			m.list, m.told = list, list
		}
	}
	m.use(lists...)
	return m
}

func (m *membership) use(lists ...arbiter.Members) {
	m.book = nil
	for _, list := range append(lists, arbiter.Members{List: m.dropped}) {
		for _, o := range list.List {
			known := slices.ContainsFunc(m.book, func(p arbiter.Member) bool { return p.Name == o.Name || p.Address == o.Address })
			if o.Name != m.world.memberName(m.self) && o.Address != m.world.address(m.self) && !known {
				m.book = append(m.book, o)
			}
		}
	}
}

// goBy changes the list. The process talks to removed members a little longer.
func (m *membership) goBy(list arbiter.Members) {
	m.use(list, m.told)
	m.list, m.told = list, list
	w, run := m.world, m.run
	w.After(goodbyeFor, func() {
		if p := w.party(m.self); p != nil && p.talks().run == run && m.list.Epoch == list.Epoch {
			m.use(list)
		}
	})
}

// knows reports whether this member talks to the other one: its list has the other one's name with the present address.
func (m *membership) knows(other int) bool {
	name, addr := m.world.memberName(other), m.world.address(other)
	for i := range m.book {
		if m.book[i].Address == addr {
			return m.book[i].Name == name
		}
	}
	return false
}

// number finds the member with this name by the address in this member's list, and returns its number; -1: there is
// none.
func (m *membership) number(name string) int {
	for i := range m.book {
		if m.book[i].Name == name {
			return m.world.addressed(m.book[i].Address)
		}
	}
	return -1
}

// letter is a message of one member to another.
type letter struct {
	from, to int
	run      int // the run of the process that sent the request

	report  *arbiter.Report
	yours   stamp // with a report: the newest report of the receiver that the sender knows
	request *arbiter.Request
	answer  *arbiter.Answer
}

// party returns the process that runs on the member with this number; nil: none runs.
func (w *World) party(i int) party {
	switch {
	case i < 0: // nobody has the address
	case i < len(w.Hosts) && w.Hosts[i].daemon != nil:
		return w.Hosts[i].daemon
	case i == len(w.Hosts) && w.voter != nil && w.voter.up:
		return w.voter
	}
	return nil
}

// publish sends a report to all other members.
func (m *membership) publish(r arbiter.Report) {
	m.own = stamp{max(r.Incarnation, m.floor), m.own.seq + 1}
	r.Incarnation, r.Seq = m.own.incarnation, m.own.seq
	if hosts := m.world.Hosts; m.self == len(hosts) || !hosts[m.self].Lags {
		r.Format = format.Current
	}
	m.said = r
	for i := range len(m.world.Hosts) + 1 {
		if i != m.self && m.world.party(i) != nil {
			m.carry(letter{from: m.self, to: i, report: &r, yours: m.news[i]})
		}
	}
}

// hear handles a report. It ignores reports that are older than the newest one.
func (m *membership) hear(p party, l letter, path arbiter.Path) {
	if path.Via == "" && l.yours.newer(stamp{max(m.own.incarnation, m.floor), m.own.seq}) {
		m.floor = l.yours.incarnation + 1
	}
	m.heard[l.from] = m.world.Now
	if !m.alive[l.from] && !l.report.Leaving {
		m.alive[l.from] = true
		p.notices(l.report.Node, true)
	}
	if s := (stamp{l.report.Incarnation, l.report.Seq}); s.newer(m.news[l.from]) {
		m.news[l.from] = s
		p.heard(*l.report, path)
	}
}

// miss declares the members dead that were not heard for a while.
func (m *membership) miss(p party) {
	for i := range m.alive {
		if m.alive[i] && m.world.Now-m.heard[i] > memberTimeout {
			m.alive[i] = false
			p.notices(m.world.memberName(i), false)
		}
	}
}

// ask sends a request. The answer counts only for this run of the process.
func (m *membership) ask(r arbiter.Request) {
	r.From = m.world.memberName(m.self)
	m.carry(letter{from: m.self, to: m.number(r.To), run: m.run, request: &r})
}

// first reports whether this is the first copy of a request. For a later copy it sends the answer again, if there is
// one.
func (a *asked) first(key askedKey, kind arbiter.RequestKind, again func(arbiter.Answer)) bool {
	if *a == nil || len(*a) > maxAsked {
		*a = asked{}
	}
	was, known := (*a)[key]
	if !known {
		(*a)[key] = &reply{kind: kind}
		return true
	}
	if was.answer != nil {
		again(*was.answer)
	}
	return false
}

// reply answers a request, and keeps the answer for copies of the request that are still on their way. It returns what
// was asked for. False: there was no request, or the process that sent it is gone.
func (m *membership) reply(a arbiter.Answer) (reply, bool) {
	to := m.world.party(m.number(a.To))
	if to == nil {
		return reply{}, false
	}
	run := to.talks().run
	r := m.asked[askedKey{run, a.ID}]
	if r == nil {
		return reply{}, false
	}
	r.answer = &a
	m.send(run, a)
	return *r, true
}

// send sends an answer.
func (m *membership) send(run int, a arbiter.Answer) {
	if !a.Yes && a.Why != "" && m.world.Trace {
		m.world.note("%s refuses %s to %s: %s", a.From, a.Claim, a.To, a.Why)
	}
	m.carry(letter{from: m.self, to: m.number(a.To), run: run, answer: &a})
}

func (d *daemon) talks() *membership { return &d.mesh }

func (d *daemon) now() time.Time { return d.host.boot() }

func (d *daemon) heard(r arbiter.Report, p arbiter.Path) {
	r.Claims = slices.Clone(r.Claims)
	d.step(node.PeerReport{Report: r, Path: p})
	if verdict := d.mesh.losses.Judge(d.now()); verdict != d.tests.portLoss && d.runs() {
		d.tests.portLoss = verdict
		d.step(node.LossMeasured{Verdict: verdict})
	}
}

func (d *daemon) answered(a arbiter.Answer, p arbiter.Path) {
	d.step(node.PeerAnswered{Answer: a, Path: p})
}

func (d *daemon) notices(name string, alive bool) { d.step(node.PeerAlive{Name: name, Alive: alive}) }

// say sends the node's messages to others.
func (d *daemon) say(a node.Action) {
	h := d.host
	w := h.world
	switch a := a.(type) {
	case node.SendAdvert:
		for i, o := range w.Hosts {
			if o == h || w.net.mute || !w.passes(h.number, i, VRRP) {
				continue
			}
			copies := 1
			if w.net.twice > 0 && w.Rand.Float64() < w.net.twice {
				copies++
			}
			for range copies {
				w.After(w.latency(h.number, i, VRRP), func() { o.advert(node.Advert{Instance: a.Instance, Packet: a.Packet, Source: h.addr}) })
			}
		}
	case node.Publish:
		for _, c := range a.Report.Claims {
			if claim := w.Shape.claim(c.Claim); w.Shape.permits() && !h.exposed {
				w.Check.Denied(w.Now, c.Claim, h.sighting(claim), c.Holds, c.Guards)
			}
		}
		w.report()
		d.mesh.publish(a.Report)
	case node.Question:
		if r := a.Request; r.Kind == arbiter.RequestReleased && w.Shape.permits() {
			w.Check.Released(w.Now, r.Claim, h.sighting(w.Shape.claim(r.Claim)))
			w.report()
		}
		d.mesh.ask(a.Request)
	case node.Reply:
		if r, asked := d.mesh.reply(a.Answer); asked && a.Answer.Yes && r.kind == arbiter.RequestPromise && w.Shape.permits() {
			w.Check.Promises(w.Now, h.Name, a.Answer.To, r.mine, r.epoch)
			d.promises(a.Answer)
		}
	default: // nothing is sent
	}
}

func (h *Host) advert(a node.Advert) {
	number := int(a.Packet.VRID - vrid(0, 0))
	a.Instance = h.instanceName(number/2, number%2) // the sender may have another name for it
	if d := h.daemon; d != nil {
		d.receive(traffic(VRRP), func() { d.step(a) })
	}
}

// asks passes a request to the node. A holder that is asked for a handover has a reason to let go.
func (d *daemon) asks(r arbiter.Request) {
	claim := d.host.world.Shape.claim(r.Claim)
	if r.Kind == arbiter.RequestHandover && r.Priority > d.host.world.Shape.priority(claim, d.host.number) {
		d.handing[claim] = true
	}
	d.step(node.PeerAsked{Request: r})
	if claim >= 0 && d.holds[claim] {
		d.handing[claim] = false
	}
}
