package mesh

import (
	"encoding/json"
	"net/netip"
	"slices"
	"time"

	"github.com/solovip/solovip/daemon/mesh/fresh"
	"github.com/solovip/solovip/internal/host/boottime"
)

// A node with added networks sends the other nodes hellos by all paths. Older releases ignore an envelope of that kind, and send
// none. So they offer no address, and get nothing but by the configured path.
//
// The hellos of each added path prove their age by stamps of their own. So one that counts shows that the path works both ways.
// And a path that carries nothing else does not prove the messages of a member that is deaf on the configured one.
const (
	helloEvery = 700 * time.Millisecond  // at least; they go with the next reports. While the configured path fails, with all of them
	worksFor   = 1500 * time.Millisecond // how long a hello counts
	maxUntold  = 8                       // after so many hellos without one in return, a peer has no added networks any more
)

// lately reports whether what was heard at that time still counts.
func lately(at, now time.Time) bool { return !at.IsZero() && now.Sub(at) <= worksFor }

// helloBody is the contents of an envelope of the kind hello.
type helloBody struct {
	From    string  `json:"from"`
	Offers  []offer `json:"offers"`
	Misses  bool    `json:"misses,omitempty"`  // the sender does not hear the receiver by the configured path
	Adverts bool    `json:"adverts,omitempty"` // the sender hears the adverts of some claim on all its interfaces
}

// offer is an address at which a member listens.
type offer struct {
	Interface string     `json:"interface"`
	Addr      netip.Addr `json:"addr"`
}

// parseHello decodes a hello. It returns false unless that is within the limits.
func parseHello(b []byte) (h helloBody, ok bool) {
	err := json.Unmarshal(b, &h)
	return h, err == nil && len(h.Offers) <= MaxNetworks &&
		!slices.ContainsFunc(h.Offers, func(o offer) bool { return checkAddr(o.Addr) != nil || o.Addr.Is4In6() })
}

// helloTo returns a hello for a peer. The caller holds Mesh.mu.
func (m *Mesh) helloTo(p *peer, now time.Time) []byte {
	h := helloBody{From: m.cfg.Name, Misses: m.missed(p, now), Adverts: m.hearsAdverts(now)}
	for _, l := range m.links {
		h.Offers = append(h.Offers, offer{l.Interface, l.Own.Addr()})
	}
	b, _ := json.Marshal(h) // it is plain data
	return b
}

// hail sends a peer the hellos that are due.
func (m *Mesh) hail(p *peer) {
	now, w := boottime.Now(), &p.ways
	m.mu.Lock()
	m.review(p, now)
	every := helloEvery
	if len(w.added) > 0 && m.fails(p, now) {
		every = m.cfg.Interval / 2
	}
	if len(m.links) == 0 || now.Sub(w.hailed) < every || m.reports.isWitness(p.Name) {
		m.mu.Unlock()
		return
	}
	if w.hailed = now; !m.fails(p, now) {
		w.untold++
	}
	if w.untold > maxUntold { // its file has changed, or it has gone back to an older release
		w.offers, w.added = nil, nil
	}
	body, paths := m.helloTo(p, now), w.added
	settled := len(paths) == len(m.links) && len(paths) == len(w.offers) && !slices.ContainsFunc(paths, func(a *addedPath) bool { return !a.works(now) })
	proofs := make([]fresh.Proof, len(paths))
	for i, a := range paths {
		proofs[i] = p.hellos.Prove(a.link.Interface, now)
	}
	m.mu.Unlock()
	for i, a := range paths {
		a.link.send(m.seal.close(envelope{hello, proofs[i], body}), a.to)
	}
	if !settled { // otherwise each knows all addresses of the other
		_ = m.write(p, hello, body) // the reports fail in the same way, and are counted
	}
}

// helloFrom handles a hello that has come by the configured path.
func (m *Mesh) helloFrom(p *peer, body []byte) {
	h, ok := parseHello(body)
	if !ok || h.From != p.Name {
		m.counts.malformed.Add(1)
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.offered(p, h.Offers)
}

// offered notes a peer's added networks. The caller holds Mesh.mu.
func (m *Mesh) offered(p *peer, offers []offer) {
	if p.ways.untold = 0; !slices.Equal(p.ways.offers, offers) {
		p.ways.offers, p.ways.hailed = offers, time.Time{}
		m.pair(p)
	}
}

// helloBy handles a hello that has come by an added network. With a key it may come from an unknown address, so that a node finds
// the others after a restart. Without one the address is the only check, and has to be offered by the configured path.
func (m *Mesh) helloBy(l *link, addr netip.Addr, e envelope) {
	if reply := m.judgeHello(l, addr, e); reply != nil {
		l.send(reply, netip.AddrPortFrom(addr, m.cfg.Bind.Port()))
	}
}

// judgeHello does the work of helloBy, and returns the packet to reply with, or nil.
func (m *Mesh) judgeHello(l *link, addr netip.Addr, e envelope) (reply []byte) {
	h, ok := parseHello(e.body)
	p, now, keyed := m.peer(h.From), boottime.Now(), m.cfg.Keys.Seal != nil
	m.mu.Lock()
	defer m.mu.Unlock()
	if !ok || p == nil || !keyed && p.ways.from(l, addr) == nil || !slices.ContainsFunc(h.Offers, func(o offer) bool { return o.Addr == addr }) {
		m.counts.notMember.Add(1)
		return nil
	}
	v, w := p.hellos.Judge(l.Interface, e.proof, now), &p.ways
	if v.Greet || v.News { // the path is new, or was silent: the peer need not wait for the next hello
		reply = m.seal.close(envelope{hello, p.hellos.Greeting(e.proof, now), m.helloTo(p, now)})
	}
	if !v.Proven {
		return reply
	}
	if keyed {
		m.offered(p, h.Offers)
	}
	a := w.from(l, addr)
	if a == nil {
		return reply
	}
	used := w.open && m.fails(p, now)
	a.heard, w.misses, w.adverts, w.untold = now, time.Time{}, time.Time{}, 0
	a.worked = bothWays(now, v.Said, helloEvery+m.cfg.Interval)
	w.hear(now)
	if h.Misses {
		w.misses = now
	}
	if h.Adverts {
		w.adverts = now
	}
	if m.review(p, now); !used && w.open && m.fails(p, now) {
		m.announceNow()
	}
	return reply
}
