package mesh

import (
	"net/netip"
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/daemon/mesh/fresh"
	"github.com/solovip/solovip/internal/host/boottime"
)

// While the configured path to a peer fails, messages also go by the added ones. But that must not keep a claim on a node that its
// clients cannot reach. So a vote or a handover takes an added path only while the two nodes reach each other on each VRRP interface
// of the claim, and both check that. Everything else takes it while this is true of any claim (but see Networks.Whole).
// Otherwise it is as if there were no added path.

// place is a claim on one of its VRRP interfaces.
type place struct{ claim, iface string }

// Advertised notes that another node's advert for a claim has come by a VRRP interface, and how long that counts.
func (m *Mesh) Advertised(claim, iface string, lasts time.Duration) {
	until := boottime.Now().Add(lasts)
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(m.links) > 0 {
		m.adverts[place{claim, iface}] = until
	}
}

// hearsAdverts reports whether the adverts of some claim come by all its interfaces. The caller holds Mesh.mu.
func (m *Mesh) hearsAdverts(now time.Time) bool {
	for at := range m.adverts {
		if !slices.ContainsFunc(m.networks.Claims[at.claim], func(iface string) bool { return now.After(m.adverts[place{at.claim, iface}]) }) {
			return true
		}
	}
	return false
}

// reaches reports whether the peer is reached on each VRRP interface of a claim. Hellos show that. Where none has ever come, because of
// a firewall or for lack of an address, the holder's adverts do. Only a backup hears those: ofHolder says that this node may be the
// holder, and goes by the peer's word. The caller holds Mesh.mu.
func (m *Mesh) reaches(p *peer, claim string, ofHolder bool, now time.Time) bool {
	ifaces := m.networks.Claims[claim]
	return len(ifaces) > 0 && !slices.ContainsFunc(ifaces, func(iface string) (silent bool) {
		if iface == m.networks.Configured {
			return true // either the configured path works, or the clients' network does not
		}
		if a := p.ways.on(iface); a != nil && !a.heard.IsZero() {
			return !a.works(now)
		}
		return now.After(m.adverts[place{claim, iface}]) && (!ofHolder || !lately(p.ways.adverts, now))
	})
}

// review decides whether the added paths to a peer are open for what is no vote or handover. The caller holds Mesh.mu.
func (m *Mesh) review(p *peer, now time.Time) {
	if p.ways.open = false; !slices.ContainsFunc(p.ways.added, func(a *addedPath) bool { return a.works(now) }) {
		return
	}
	for claim := range m.networks.Claims {
		if p.ways.open = m.reaches(p, claim, true, now); p.ways.open != m.networks.Whole {
			return // one claim decides
		}
	}
}

// direction says whether a message is sent or received.
type direction bool

const (
	outbound direction = false
	inbound  direction = true
)

// passes reports whether a message may take an added path to or from the peer. The caller holds Mesh.mu.
func (m *Mesh) passes(p *peer, msg message, way direction, now time.Time) bool {
	switch r, a := msg.Request, msg.Answer; {
	case !p.ways.open:
		return false
	case r != nil && r.Kind == arbiter.RequestPromise:
		return m.reaches(p, r.Claim, way == outbound, now)
	case r != nil && r.Kind == arbiter.RequestHandover:
		return m.reaches(p, r.Claim, way == inbound, now)
	case a != nil && a.Yes && a.Bind > 0: // a promise; its request may have come by the configured path
		return m.reaches(p, a.Claim, way == inbound, now)
	}
	return true
}

// admits reports whether a message counts that has come by an added path.
func (m *Mesh) admits(from *peer, msg message) bool {
	now := boottime.Now()
	m.mu.Lock()
	defer m.mu.Unlock()
	if msg.kind == kindRequest {
		from.ways.asked = now
	}
	return m.passes(from, msg, inbound, now)
}

// peerBy returns the peer to which an open path leads from the link to the address, or nil.
func (m *Mesh) peerBy(l *link, addr netip.Addr) *peer {
	now := boottime.Now()
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.find(func(p *peer) bool {
		a := p.ways.from(l, addr)
		return a != nil && a.works(now) && p.ways.open
	})
}

// missed reports whether the peer is not heard by the configured path, and fails whether that path fails in either direction.
// The caller holds Mesh.mu.
func (m *Mesh) missed(p *peer, now time.Time) bool {
	return p.ways.configured.IsZero() || now.Sub(p.ways.configured) > 2*m.cfg.Interval
}

func (m *Mesh) fails(p *peer, now time.Time) bool {
	return m.missed(p, now) || lately(p.ways.misses, now)
}

// detour returns the added path that a message takes besides the configured one, or nil. A request that is repeated does not wait until
// that one is known to fail, and neither does its answer: with a fast timing the permission would end before.
func (m *Mesh) detour(l letter) *addedPath {
	now, w := boottime.Now(), &l.to.ways
	m.mu.Lock()
	defer m.mu.Unlock()
	needed := l.again || l.msg.kind == kindAnswer && lately(w.asked, now) || m.fails(l.to, now)
	if !needed || len(w.added) == 0 || !m.passes(l.to, l.msg, outbound, now) {
		return nil
	}
	return slices.MaxFunc(w.added, func(a, b *addedPath) int { return a.heard.Compare(b.heard) })
}

// inVain reports whether a letter asks for a promise that could not come back. Without added paths the voter would drop it, because a
// member that hears nobody cannot prove its messages. With them it would bind the voter, and keep it from taking the claim.
func (m *Mesh) inVain(l letter) bool {
	r, now := l.msg.Request, boottime.Now()
	if r == nil || r.Kind != arbiter.RequestPromise {
		return false
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	return len(m.links) > 0 && nil == m.find(func(p *peer) bool {
		return !p.ways.configured.IsZero() && now.Sub(p.ways.configured) <= fresh.Limit || m.passes(p, l.msg, outbound, now)
	})
}
