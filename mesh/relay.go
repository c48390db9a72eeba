package mesh

import (
	"hash/fnv"
	"slices"
	"time"
)

// In a small cluster each member passes on everything that it hears to everybody, so that a broken link costs no time. That
// work grows with the third power of the size. So in a large cluster a member says whom it misses, and gets only the reports of
// those passed on, by a few members in turn. A request goes through a few relays instead of all. And only a few peers are
// joined at a time: each tells of all others.

const (
	small     = 8 // the largest cluster in which everything is passed on
	fewRelays = 3 // how many members pass a request on in a larger one; one more passes a report on
	fewJoins  = 2 // how many peers are joined at a time there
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

// misses returns the peers whose reports have not come directly in time; none in a small cluster, where nobody has to say that.
// The caller holds Mesh.mu.
func (m *Mesh) misses(now time.Time) (missed names) {
	peers := *m.peers.Load()
	if len(peers) < small {
		return 0
	}
	for _, p := range peers {
		if now.Sub(p.heard) > m.cfg.Interval*3/2 {
			missed |= justOne(p.Name)
		}
	}
	return missed
}

// wanted returns the members whose reports are sent to a peer. The caller holds Mesh.mu.
func (m *Mesh) wanted(p *peer, now time.Time) names {
	peers := uint64(len(*m.peers.Load()))
	switch {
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
