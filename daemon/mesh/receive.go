package mesh

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/daemon/mesh/fresh"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/internal/host/boottime"
)

// doubtAfter is after how long it is logged that none of a member's messages is proven to be new. After a start
// that takes one round trip.
const doubtAfter = 3 * time.Second

// take queues a packet for this mesh. It never blocks.
func (m *Mesh) take(p packet) {
	select {
	case m.inbox <- p:
	default:
		m.counts.refused.Add(1)
	}
}

// readLoop opens the packets.
func (m *Mesh) readLoop(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case p := <-m.inbox:
			from, e, v := m.open(p.sealed, p.from.Addr())
			switch {
			case !v.Proven:
			case e.contents == gossip:
				m.members.takePacket(e.body, p.from, p.at)
			case e.contents == hello:
				m.helloFrom(from, e.body)
			default:
				m.handle(from, e, v, configured)
			}
		}
	}
}

// handle handles a proven envelope of a kind that may come by any path. It ignores unknown kinds, which a newer member may send.
func (m *Mesh) handle(from *peer, e envelope, v fresh.Verdict, by kindOfPath) {
	switch e.contents {
	case word:
		m.receive(from, e, v, by)
	case delta:
		m.receiveDelta(from, e, v, by)
	case bundle:
		m.receiveBundle(from, e, v, by)
	case piece:
		m.receivePiece(from, e, v, by)
	case greeting:
		m.met(from)
	case gossip, knock, hello: // each path has its own rules for these
	}
}

// takeStream handles a stream whose first envelope was read. If it returns false, the caller has to close the stream.
func (m *Mesh) takeStream(conn net.Conn, sealed []byte, addr netip.Addr) bool {
	from, e, v := m.open(sealed, addr)
	if v.Proven && e.contents == gossip {
		m.members.takeStream(conn, from, e.body)
		return true
	}
	if v.Proven && e.contents == word {
		m.receive(from, e, v, configured)
	}
	return false
}

// open opens an envelope from the address. Unless the verdict is Proven, the caller has to drop it.
func (m *Mesh) open(sealed []byte, addr netip.Addr) (from *peer, e envelope, v fresh.Verdict) {
	e, err := m.seal.open(sealed)
	switch from = m.peerAt(addr); {
	case errors.Is(err, errWrongKey):
		m.counts.wrongKey.Add(1) // it has this mesh's ID: forged, damaged, or of a member that has missed a change of the key
		m.noteWrongKey(from)
	case err != nil:
		m.counts.malformed.Add(1)
	case e.contents == knock:
		m.knocked(addr, e.body)
	case from == nil: // the key may have leaked, and without a key the address is the only check
		m.noteUnlisted(addr)
		m.counts.notMember.Add(1)
		m.often.Warn("mesh traffic dropped: the source address is not in the cluster block; add a new member with "+
			"`solovip member add`, or use `solovip member replace` for a new machine that has the name of a member; "+
			"in mode veto, edit the cluster block on all members instead", "source", addr)
	default:
		v = m.judge(from, e.proof)
	}
	if v.Proven {
		m.mu.Lock()
		from.ways.configured = boottime.Now()
		from.ways.hear(from.ways.configured)
		from.ways.noteEcho(from.ways.configured, v.Said, m.cfg.Interval)
		m.mu.Unlock()
	}
	return from, e, v
}

// judge decides whether a peer's message was made just now. If not, it tells the peer how to prove the next one.
func (m *Mesh) judge(from *peer, proof fresh.Proof) fresh.Verdict {
	now := boottime.Now()
	m.mu.Lock()
	if !m.has(from) { // it was removed
		m.mu.Unlock()
		return fresh.Verdict{}
	}
	v := m.book.Judge(from.Name, proof, now)
	answer := m.book.Greeting(proof, now)
	tell := from.doubt(v.Proven, now)
	if v.News {
		from.lists, from.refused = knownLists{}, time.Time{}
		from.selective = false
		from.bases.named = 0
		m.forgetSilence(from) // memberlist may not have noticed the end of its former run
	}
	m.mu.Unlock()
	if v.News { // the peer has just started, or this member has
		m.met(from)
	}
	if v.Proven {
		return v
	}
	m.counts.unproven.Add(1)
	if v.Greet {
		m.greet(from, answer)
	}
	if tell {
		m.cfg.Logger.Warn("mesh traffic dropped: it failed the replay check; either this host's packets do not reach that member "+
			"(open mesh_port for UDP in that direction), or somebody is replaying recorded packets",
			"member", from.Name, "source", from.Addr)
	}
	return v
}

// met sends a peer again what it may have dropped, now that this member can prove its messages.
func (m *Mesh) met(p *peer) {
	m.send(letter{to: p})
	if len(*m.peers.Load()) < small { // otherwise a start of all would send each report to everybody once for each member
		m.announceNow()
	}
}

// doubt notes whether the peer's message was proven to be new. It returns true if none was for a long time and
// that has to be logged. The caller holds Mesh.mu.
func (p *peer) doubt(proven bool, now time.Time) (tell bool) {
	switch {
	case proven:
		p.doubted, p.doubtful, p.known = time.Time{}, false, true
	case p.doubted.IsZero():
		p.doubted = now
	case !p.doubtful && now.Sub(p.doubted) > doubtAfter:
		p.doubtful = true
		return true
	}
	return false
}

// greet sends a peer only a proof. From it the peer learns how to prove its next messages.
func (m *Mesh) greet(to *peer, proof fresh.Proof) {
	if err := m.transmit(to, m.detour(letter{to: to}), m.seal.close(envelope{contents: greeting, proof: proof})); err != nil {
		m.counts.unsent.Add(1)
		m.cfg.Logger.Debug("cannot send a handshake packet to a mesh peer", "peer", to.Name, "err", err)
	}
}

// receive handles a peer's message that is proven to be new. It does not block.
func (m *Mesh) receive(from *peer, e envelope, v fresh.Verdict, by kindOfPath) {
	msg, err := parse(e.body)
	if by == added && (err != nil || !m.admits(from, msg)) {
		m.counts.refused.Add(1)
		return
	}
	if errors.Is(err, errNewer) {
		m.counts.newer.Add(1)
		m.often.Warn("mesh message dropped: the sender runs a newer version of solovip; upgrade solovip on this host too")
		m.other(from.Addr, err)
		return
	}
	if err != nil {
		m.counts.malformed.Add(1)
		m.cfg.Logger.Debug("mesh message dropped", "err", err)
		return
	}
	if msg.From != from.Name {
		m.stranger(msg.From)
		return
	}
	if msg.kind == kindReports {
		m.keepBase(from, e)
		m.countPacket(from, e, msg.Loss, by)
		m.receiveReports(from, msg, e.proof.Made, v)
		return
	}
	m.mu.Lock()
	said, ok := m.book.Relayed(from.Name, fresh.Stamp{}, v, msg.Age, boottime.Now())
	m.mu.Unlock()
	switch {
	case !ok:
		m.counts.unproven.Add(1)
	case msg.kind == kindRequest:
		m.receiveRequest(from, *msg.Request, msg.Run, said)
	case msg.kind == kindAnswer:
		m.receiveAnswer(from, *msg.Answer, msg.Run, said)
	}
}

// stranger counts a name that belongs to no peer, and logs it.
func (m *Mesh) stranger(name string) {
	m.counts.stranger.Add(1)
	m.often.Warn("mesh message dropped: it names a member that is not in the cluster block; "+
		"the block must be the same on all members", "member", name)
}

// receiveReports handles the reports in a peer's message: its own and those that it has heard.
func (m *Mesh) receiveReports(from *peer, msg message, made fresh.Stamp, v fresh.Verdict) {
	now := boottime.Now()
	var news []Event
	var strangers []string
	leaving := false
	m.mu.Lock()
	if !m.has(from) { // it was removed
		msg.Reports = nil
	}
	for _, r := range msg.Reports {
		r.Problems = health.Told(r.Problems)
		h := hearing{at: now, said: v.Said, made: made, list: r.List}
		via := ""
		switch {
		case r.Node == m.cfg.Name:
			continue
		case r.Node == from.Name:
			leaving = r.Leaving
		case m.peer(r.Node) == nil:
			strangers = append(strangers, r.Node)
			continue
		default:
			via = from.Name
			var ok bool
			if h.said, ok = m.book.Relayed(r.Node, r.Made, v, r.Age, now); !ok {
				m.counts.unproven.Add(1)
				continue
			}
		}
		if !m.reports.complete(&r, via) {
			continue // the next one has its claims: this member does not say that it knows them
		}
		if m.reports.see(r.Report, via, h) {
			m.said(r.Node, r.Leaving, now)
			news = append(news, ReportSeen{Report: r.Report, Path: arbiter.Path{Via: via}, Said: h.said})
		}
	}
	missesMore := from.selective && msg.Misses&^from.misses&^justOne(m.cfg.Name) != 0
	if missesMore && len(*m.peers.Load()) < small {
		m.announceNow()
	}
	from.selective = msg.Selective
	from.bases.named = msg.Base
	from.lists = knownLists{numbers: msg.Lists, patches: msg.Patches}
	from.misses = msg.Misses
	if msg.Bundles {
		from.bundles = made.Run
	}
	raised := m.catchUp(msg.Yours)
	m.mu.Unlock()
	if raised != 0 {
		m.cfg.Logger.Info("a peer remembers a higher start counter for this member; "+
			"this member has raised its own counter so that its reports are accepted",
			"peer", from.Name, "incarnation", raised)
	}
	for _, name := range strangers {
		m.stranger(name)
	}
	m.heard(from, now, leaving)
	for _, e := range news {
		m.deliver(e)
	}
}

// catchUp raises the incarnation if a peer knows a report of this member that is newer than any that this run
// has sent. It returns the new incarnation, or 0. The caller holds Mesh.mu.
func (m *Mesh) catchUp(yours *stamp) uint64 {
	if yours == nil || yours.Incarnation >= maxNumber || m.own == nil || !yours.newer(stamp{max(m.own.Incarnation, m.floor), m.seq}) {
		return 0
	}
	m.floor = yours.Incarnation + 1
	return m.floor
}

// heard notes that a peer was heard directly. If memberlist considers the peer dead, heard joins it now instead
// of at the next attempt, unless the peer is leaving.
func (m *Mesh) heard(from *peer, now time.Time, leaving bool) {
	m.mu.Lock()
	if m.overdue(from, now) && !from.heard.IsZero() {
		from.lossyUntil = now.Add(distrustIntervals * m.cfg.Interval)
	}
	from.heard, from.left = now, leaving
	joins := !leaving && !m.missed(from, now) // memberlist has only the configured path
	m.mu.Unlock()
	if joins {
		m.join(from, m.cfg.Interval)
	}
}

// receiveRequest delivers a request to this member, or passes on a request to another one. It passes on only
// what comes from the origin itself, so there is one relay at most.
func (m *Mesh) receiveRequest(from *peer, r arbiter.Request, run uint64, said time.Time) {
	if m.peer(r.From) == nil {
		m.stranger(r.From)
		return
	}
	if r.To != m.cfg.Name {
		if to := m.peer(r.To); to != nil && r.From == from.Name {
			m.send(letter{to: to, msg: message{kind: kindRequest, From: m.cfg.Name, Run: run, Request: &r}, said: said})
		}
		return
	}
	via := viaOf(from, r.From)
	m.mu.Lock()
	first, answer := m.requests.arrive(r, run, via)
	m.mu.Unlock()
	switch {
	case first:
		m.deliver(Asked{Request: r, Path: arbiter.Path{Via: via}})
	case answer != nil:
		m.sendAnswer(*answer, run, []string{from.Name})
	}
}

// receiveAnswer does the same with an answer. It drops answers to another run of this member, because their IDs
// may be in use again.
func (m *Mesh) receiveAnswer(from *peer, a arbiter.Answer, run uint64, said time.Time) {
	if m.peer(a.From) == nil {
		m.stranger(a.From)
		return
	}
	if a.To != m.cfg.Name {
		if to := m.peer(a.To); to != nil && a.From == from.Name {
			m.send(letter{to: to, msg: message{kind: kindAnswer, From: m.cfg.Name, Run: run, Answer: &a}, said: said})
		}
		return
	}
	if run == m.run {
		m.unanswered.answered(a)
		m.deliver(Answered{Answer: a, Path: arbiter.Path{Via: viaOf(from, a.From)}})
	}
}

// viaOf returns the relay; empty if the sender is the origin.
func viaOf(from *peer, origin string) string {
	if from.Name == origin {
		return ""
	}
	return from.Name
}
