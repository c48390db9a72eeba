package rehearsal

import (
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/mesh"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/vrrp"
)

const (
	// liveFor is how long a node counts after its last report. A dead port may be why no more come.
	liveFor = 5 * time.Second
	// reachedFor is how long a path counts after it has worked. An added one shows that every 0.8 s.
	reachedFor = 1200 * time.Millisecond
	// advertSlack is the least by which an advert has to be late.
	advertSlack = 300 * time.Millisecond
)

// heard is what the loop has heard of the other nodes, for the link test.
type heard struct {
	mu      sync.Mutex
	peers   map[string]peer
	adverts map[sender]time.Time // when the next one is late
}

// sender is a source of adverts on an interface.
type sender struct {
	iface  string
	source netip.Addr
}

// peer is the last report of another node.
type peer struct {
	at                time.Time
	older             bool // its release acts on the targets even while the nodes reach each other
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
	h.peers[r.Node] = peer{at: now, older: !r.Ranks, answering: r.Answering, silent: r.Silent}
}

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

// view is how this node stands with the others at one instant. All but the peers is by interface.
type view struct {
	now        time.Time
	peers      map[string]peer // the live ones
	neighbours node.Neighbours
	worked     map[string]time.Time // when another node was last reached there
	ceased     map[string]bool      // adverts have stopped coming since the last view
}

// takeView returns the present view, and forgets what is over.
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
