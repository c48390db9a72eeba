package rehearsal

import (
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/daemon/mesh"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/vrrp"
)

// This file tracks on which interfaces this node is in contact with the other nodes, and what those nodes report about their targets.
// port.go uses that to decide when to probe.

const (
	// liveFor is how long a node still counts as alive after its last report. The reports may have stopped only because a port is dead,
	// which is when the link test matters most.
	liveFor = 5 * time.Second
	// reachedFor is how long a path to another node still counts as working after the mesh has last confirmed the path. The mesh confirms a
	// path on any network other than its configured one every 0.8 s.
	reachedFor = 1200 * time.Millisecond
	// advertSlack is the minimum delay after which an advert counts as missing.
	advertSlack = 300 * time.Millisecond
)

// heard holds the reports and adverts that have arrived from the other nodes. The daemon's loop writes it, and the link test reads it.
type heard struct {
	mu      sync.Mutex
	peers   map[string]peer
	adverts map[sender]time.Time // for each sender, when its next advert counts as missing
}

// sender is a source of adverts on an interface.
type sender struct {
	iface  string
	source netip.Addr
}

// peer is what the link test needs from the last report of another node.
type peer struct {
	at                time.Time
	answering, silent []netip.Addr
}

func (p peer) state(target netip.Addr) node.TargetState {
	switch {
	case slices.Contains(p.silent, target):
		return node.TargetSilent
	case slices.Contains(p.answering, target):
		return node.TargetAnswers
	}
	return node.TargetUnsteady
}

func (h *heard) report(now time.Time, r *arbiter.Report) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if r.Witness {
		return
	}
	if h.peers == nil {
		h.peers = map[string]peer{}
	}
	h.peers[r.Node] = peer{at: now, answering: r.Answering, silent: r.Silent}
}

// advert records when the sender's next advert is due. After an advert with priority 0, which announces a stop, none is expected.
func (h *heard) advert(now time.Time, from sender, p vrrp.Packet) {
	const maxSenders = 4096 // anybody on the link can send adverts
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.adverts == nil {
		h.adverts = map[sender]time.Time{}
	}
	delete(h.adverts, from)
	if p.Priority != 0 && len(h.adverts) < maxSenders {
		h.adverts[from] = now.Add(p.AdvertInterval + max(p.AdvertInterval/2, advertSlack))
	}
}

// view is a snapshot of this node's contact with the other nodes. All maps except peers are keyed by the name of an interface.
type view struct {
	now        time.Time
	peers      map[string]peer // the nodes that have reported within liveFor, by name
	neighbours node.Neighbours
	worked     map[string]time.Time // when another node was last reached on the interface
	ceased     map[string]bool      // adverts have stopped arriving on the interface since the previous view
}

// takeView returns the current view. It forgets the peers and the senders of adverts that have gone silent.
func (h *heard) takeView(now time.Time, paths []mesh.Path) view {
	h.mu.Lock()
	defer h.mu.Unlock()
	maps.DeleteFunc(h.peers, func(_ string, p peer) bool { return now.Sub(p.at) > liveFor })
	v := view{
		now: now, peers: maps.Clone(h.peers),
		neighbours: node.Neighbours{}, worked: map[string]time.Time{}, ceased: map[string]bool{},
	}
	for from, late := range h.adverts {
		if now.After(late) {
			v.ceased[from.iface] = true
			delete(h.adverts, from)
		}
	}
	for _, path := range paths {
		if _, live := h.peers[path.Member]; !live || path.Interface == "" {
			continue
		}
		v.worked[path.Interface] = later(v.worked[path.Interface], path.Worked)
		if now.Sub(path.Worked) <= reachedFor {
			v.neighbours[path.Interface] = append(v.neighbours[path.Interface], path.Member)
		}
	}
	return v
}

func (v view) reaches(iface, name string) bool { return slices.Contains(v.neighbours[iface], name) }

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
