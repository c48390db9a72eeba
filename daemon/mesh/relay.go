package mesh

import (
	"hash/fnv"
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
)

// A member says whom it misses, and gets only the reports of those passed on. So a link that breaks costs up to three intervals.
// A member of a small cluster that cannot spare that time gets everything, and so does one that does not say whom it misses.
//
// To pass on everything takes work that grows with the third power of the size. So in a large cluster a few members do it in turn,
// and a request goes through a few relays instead of all. And only a few peers are joined at a time: each tells of all others.

const (
	small     = 8 // the largest cluster in which each member passes on
	fewRelays = 3 // how many members pass a request on in a larger one; one more passes a report on
	fewJoins  = 2 // how many peers are joined at a time there
)

const (
	// spareIntervals is the shortest wait of a node, in intervals, beside which a broken link's delay does not matter.
	spareIntervals = 10
	// distrustIntervals is for how many intervals a link that has lost a report counts as missing in a small cluster.
	distrustIntervals = 50
)

// names is a set of members in 64 bits. It may have more members than were added, never fewer. It does not depend on a list of
// members, which two members need not share.
type names uint64

// everybody has all members.
const everybody = ^names(0)

// justOne returns the set of one member.
func justOne(name string) names {
	h := fnv.New32a()
	_, _ = h.Write([]byte(name)) // a hash never fails
	return 1 << (h.Sum32() % 64)
}

// misses returns the peers whose reports have not come directly in time. The caller holds Mesh.mu.
func (m *Mesh) misses(now time.Time) (missed names) {
	peers := *m.peers.Load()
	for _, p := range peers {
		lossy := len(peers) < small && now.Before(p.lossyUntil)
		if lossy || m.overdue(p, now) {
			missed |= justOne(p.Name)
		}
	}
	return missed
}

func (m *Mesh) overdue(p *peer, now time.Time) bool { return now.Sub(p.heard) > m.cfg.Interval*3/2 }

// selective reports whether this member needs only the reports that it misses. In mode veto no node has a wait, because the reports
// alone prevent a second holder. The caller holds Mesh.mu.
func (m *Mesh) selective() bool {
	hurried := func(r *arbiter.Report) bool { return !r.Witness && r.Wait < spareIntervals*m.cfg.Interval }
	for _, o := range m.reports.origins {
		if hurried(&o.direct) {
			return false
		}
	}
	return m.own != nil && !hurried(&m.own.Report)
}

// wanted returns the members whose reports are sent to a peer. The caller holds Mesh.mu.
func (m *Mesh) wanted(p *peer, now time.Time) names {
	peers := uint64(len(*m.peers.Load()))
	switch {
	case peers < small && p.selective && !m.overdue(p, now):
	case peers < small:
		return everybody
	case m.own != nil && !m.own.Witness && (m.seq+m.run)%peers > fewRelays: // a witness may be the only bridge, so it is always its turn
		return justOne(m.cfg.Name)
	case now.Sub(p.heard) > relayIntervals*m.cfg.Interval: // it cannot tell this member, but it tells those that hear it
		return justOne(m.cfg.Name)
	}
	return p.misses | justOne(m.cfg.Name)
}

// joinsEnough reports whether no further peer is joined now. The caller holds Mesh.mu.
func (m *Mesh) joinsEnough(p *peer, now time.Time) bool {
	peers, joining := *m.peers.Load(), 0
	if len(peers) < small {
		return false
	}
	for _, other := range peers {
		if other.joining {
			joining++
		}
	}
	return joining >= fewJoins || now.Sub(p.heard) > joinEvery // one that is off would keep the others waiting
}

// route returns the peers to which a request for the named one is sent. The relays differ from request to request, so a broken one
// does not spoil the next attempt.
func (m *Mesh) route(to string, id uint64) []*peer {
	peers := *m.peers.Load()
	if len(peers) < small {
		return peers
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	route := slices.DeleteFunc(slices.Clone(peers), func(p *peer) bool { return p.Name != to })
	first := int((id + uint64(justOne(to))) * fewRelays % uint64(len(peers))) //nolint:gosec // less than the length
	for _, p := range slices.Concat(peers[first:], peers[:first]) {
		if p.alive && p.Name != to && len(route) <= fewRelays {
			route = append(route, p)
		}
	}
	return route
}
