package mesh

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/solovip/solovip/daemon/mesh/fresh"
	"github.com/solovip/solovip/internal/host/boottime"
)

// Peer is another member of the cluster: a node or a witness.
type Peer struct {
	Name string     // the same on all members; at most 64 bytes
	Addr netip.Addr // its own address; all members use the same port
}

// Member is the state of a peer, as Mesh.Members returns it. The times are of the boot clock.
type Member struct {
	Name  string
	Addr  netip.Addr
	Alive bool      // its reports arrive, or it has sent none yet and memberlist considers it alive
	Since time.Time // when Alive last changed; zero: never
	Heard time.Time // when it was last heard directly; zero: never

	// These say why it is not heard, by packets that were dropped lately. Anybody on the link can forge or replay those.
	WrongKey bool       // it sends with an earlier or a later key of this cluster
	StillAt  netip.Addr // its former address, if it sends from there
}

// peer is another member and what this one knows about it.
type peer struct {
	Peer
	to     netip.AddrPort
	recent []letter // the letters that were sent recently; only for sendLoop
	parcel parcel

	// Guarded by Mesh.mu.
	ways       ways
	bases      bases
	dropped    dropped
	connecting connecting
	incomplete incomplete
	hellos     *fresh.Book // the stamps of its hellos, by interface
	alive      bool
	known      bool      // a message of it was proven to be new
	spoke      time.Time // when a report of it last came by any path; zero: none since memberlist considers it alive
	leaves     bool      // that report says that it leaves
	since      time.Time
	heard      time.Time
	left       bool       // it said that it leaves when it was last heard
	joining    bool       // memberlist is joining it now
	joined     time.Time  // when that was last tried
	failures   int        // failed joins since alive last changed
	sending    int        // streams to it in progress
	splitting  int        // long messages that are being sent to it in pieces
	doubted    time.Time  // since when none of its messages was proven to be new; zero: the last one was
	doubtful   bool       // that was logged
	other      time.Time  // when OtherCluster or OtherRelease was last delivered for it
	bundles    uint64     // its run that has said that it reads bundles
	lists      knownLists // the lists of claims that it knows, by its last message
	misses     names      // the members that it does not hear directly, by its last message
	selective  bool       // it needs only the reports of those
	lossyUntil time.Time  // until when it counts as missed, after a report of it was late
	refused    time.Time  // when a stream to it last failed; zero: not since it started
}

// busy reports whether a long report would be lost now: another one is on its way, or the peer does not run. The caller
// holds Mesh.mu.
func (p *peer) busy(now time.Time) bool {
	heard := lately(p.ways.configured, now) || slices.ContainsFunc(p.ways.added, func(a *addedPath) bool { return a.works(now) })
	if heard && p.connecting.inDoubt(now) { // it gets pieces
		return p.splitting > 0
	}
	justRefused := !p.alive && !p.refused.IsZero() && now.Sub(p.refused) < joinEvery
	return p.sending > 0 || justRefused
}

func (m *Mesh) newPeer(p Peer) *peer {
	return &peer{Peer: p, to: netip.AddrPortFrom(p.Addr, m.cfg.Bind.Port()), hellos: fresh.NewBook(m.run)}
}

// checkPeers checks the peers as New promises, and returns them with unmapped addresses.
func (c *Config) checkPeers(peers []Peer) ([]Peer, error) {
	if len(peers) >= maxMembers {
		return nil, fmt.Errorf("the cluster has %d members, but the limit is %d", len(peers)+1, maxMembers)
	}
	names, addrs := map[string]bool{c.Name: true}, map[netip.Addr]bool{c.Bind.Addr(): true}
	peers = slices.Clone(peers)
	for i := range peers {
		p := &peers[i]
		p.Addr = p.Addr.Unmap()
		if err := errors.Join(checkText("peer", p.Name, maxName), checkAddr(p.Addr)); err != nil {
			return nil, fmt.Errorf("cannot use peer %q: %w", p.Name, err)
		}
		if names[p.Name] || addrs[p.Addr] {
			return nil, fmt.Errorf("peer %s (%s) has the same name or address as another member", p.Name, p.Addr)
		}
		names[p.Name], addrs[p.Addr] = true, true
	}
	return peers, nil
}

// checkAddr returns an error unless all members can send to the address.
func checkAddr(a netip.Addr) error {
	switch {
	case !a.IsValid() || a.IsUnspecified() || a.IsMulticast():
		return fmt.Errorf("%v is not the address of a host", a)
	case a.Zone() != "":
		return fmt.Errorf("%v includes a zone, which is only valid on one host; use an address without a zone", a)
	}
	return nil
}

// SetPeers replaces Config.Peers. It may be called before and while the mesh runs. Peers that keep their name
// and address are not affected. New peers are contacted at once. The mesh stops talking and listening to peers
// that are missing, but events of them that are already queued are still delivered. A peer with a changed
// address is a new peer. SetPeers returns the same errors as New, and changes nothing then.
func (m *Mesh) SetPeers(peers []Peer) error {
	wanted, err := m.cfg.checkPeers(peers)
	if err != nil {
		return fmt.Errorf("mesh: %w", err)
	}
	m.changes.Lock()
	defer m.changes.Unlock()
	old := *m.peers.Load()
	next := make([]*peer, 0, len(wanted))
	var added []*peer
	for _, p := range wanted {
		known := m.peer(p.Name)
		if known == nil || known.Peer != p {
			before := known
			known = m.newPeer(p)
			if before != nil {
				known.dropped.former = before.Addr
			}
			added = append(added, known)
		}
		next = append(next, known)
	}
	m.port.change(m, next)
	m.mu.Lock()
	up := m.up
	for _, p := range next { // a peer that was removed and added again starts as a new one
		if p.alive {
			m.deliver(MemberChanged{Name: p.Name, Alive: true})
		}
	}
	for _, p := range added { // memberlist may know it already, and would not report it again
		m.noteAlive(p)
	}
	for _, p := range old {
		if !slices.Contains(next, p) {
			m.book.Forget(p.Name)
			m.reports.forget(p.Name)
			m.losses.Forget(p.Name)
		}
	}
	m.mu.Unlock()
	if up {
		m.meet(added)
	}
	return nil
}

// otherEvery is the shortest time between two OtherCluster events for a member.
const otherEvery = 500 * time.Millisecond

// other delivers OtherCluster or OtherRelease if traffic that is refused for that reason comes from a member's address.
func (m *Mesh) other(from netip.Addr, why error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, p := range *m.peers.Load() {
		if now := boottime.Now(); p.Addr == from && now.Sub(p.other) >= otherEvery {
			p.other = now
			if newer := errors.Is(why, errNewer); newer || errors.Is(why, errOlder) {
				m.deliver(OtherRelease{p.Name, newer})
			} else {
				m.deliver(OtherCluster{p.Name})
			}
		}
	}
}

// silentAfter is after how many Intervals without a report by any path a member counts as dead. With 30 % loss,
// five consecutive reports, each sent directly and through a third member, are all lost once in ten thousand times.
const silentAfter = 5

// listed reports whether memberlist considers the peer alive. The caller holds Mesh.mu.
func (m *Mesh) listed(p *peer) bool { return m.view[p.Name] == p.Addr }

// silent reports whether the peer was heard before and has said nothing for too long. The caller holds Mesh.mu.
func (m *Mesh) silent(p *peer) bool {
	return !p.spoke.IsZero() && boottime.Now().Sub(p.spoke) > silentAfter*m.cfg.Interval
}

// forgetSilence lets memberlist decide about the new run of a silent peer until it has been heard again. The caller holds Mesh.mu.
func (m *Mesh) forgetSilence(p *peer) {
	if m.silent(p) {
		p.spoke = time.Time{}
	}
	m.noteAlive(p)
}

// said notes that a report of a member has arrived by any path. The caller holds Mesh.mu.
func (m *Mesh) said(name string, leaves bool, now time.Time) {
	if p := m.peer(name); p != nil {
		p.spoke, p.leaves = now, leaves
		p.ways.hear(now)
		m.noteAlive(p)
	}
}

// lookForSilence notices peers that have fallen silent.
func (m *Mesh) lookForSilence() {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, p := range *m.peers.Load() {
		m.noteAlive(p)
	}
}

// noteAlive updates whether a peer is alive. Its reports decide that. memberlist is much slower, and decides only before the
// first report and after the one which says that the peer leaves. The caller holds Mesh.mu.
func (m *Mesh) noteAlive(p *peer) {
	reports := !p.spoke.IsZero() && !p.leaves
	alive := (reports || p.known && m.listed(p)) && !m.silent(p) // a third member may list one that has just died
	if p.alive == alive {
		return
	}
	p.alive, p.since, p.failures = alive, boottime.Now(), 0
	m.deliver(MemberChanged{Name: p.Name, Alive: alive})
}

// meet asks peers for the stamps with which this member proves its messages. It joins the peers when they
// answer, or at the next Interval.
func (m *Mesh) meet(peers []*peer) {
	for _, p := range peers {
		m.greet(p, m.prove(p))
	}
}

// Members returns the state of each peer, in the order of Config.Peers.
func (m *Mesh) Members() []Member {
	peers := *m.peers.Load()
	m.mu.Lock()
	defer m.mu.Unlock()
	members := make([]Member, 0, len(peers))
	for _, p := range peers {
		member := Member{Name: p.Name, Addr: p.Addr, Alive: p.alive, Since: p.since, Heard: p.heard}
		p.dropped.describe(&member, boottime.Now())
		members = append(members, member)
	}
	return members
}

// peer returns the peer with the name, or nil.
func (m *Mesh) peer(name string) *peer {
	return m.find(func(p *peer) bool { return p.Name == name })
}

// peerAt returns the peer with the address, or nil.
func (m *Mesh) peerAt(addr netip.Addr) *peer {
	return m.find(func(p *peer) bool { return p.Addr == addr })
}

// has reports whether p is still a peer.
func (m *Mesh) has(p *peer) bool { return slices.Contains(*m.peers.Load(), p) }

func (m *Mesh) find(is func(*peer) bool) *peer {
	peers := *m.peers.Load()
	if i := slices.IndexFunc(peers, is); i >= 0 {
		return peers[i]
	}
	return nil
}
