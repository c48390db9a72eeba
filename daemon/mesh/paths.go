package mesh

import (
	"net/netip"
	"slices"
	"time"

	"github.com/solovip/solovip/internal/async/wait"
	"github.com/solovip/solovip/internal/host/boottime"
)

// A member has one address as its identity, and the configured path leads there. Two nodes may have further paths, by added
// networks. They find and watch those with hellos (hello.go), and use them while the configured one fails (detour.go).

// MaxNetworks is how many added networks a member uses at most.
const MaxNetworks = 8

// downAfter is for how long a path has to be silent, while its member is heard, to count as down.
const downAfter = 3 * time.Second

// Network is an added network.
type Network struct {
	Interface string
	Index     int          // of the interface; one that is created anew needs new sockets
	Own       netip.Prefix // this host's own address there, never a virtual one, with the length of its subnet
}

// Networks is what a node tells its mesh about the host's networks.
type Networks struct {
	Added      []Network           // at most one for each interface; those after MaxNetworks are not used
	Configured string              // the interface that has Config.Bind
	Claims     map[string][]string // the VRRP interfaces of each claim

	// Whole says that a holder's reports are enough to delay or prevent a takeover, as in mode veto or with a bucket. Then an added
	// path carries nothing unless it may carry the votes for all claims.
	Whole bool
}

// UseNetworks replaces the networks. It may be called before and while the mesh runs. Nobody may change n afterwards.
func (m *Mesh) UseNetworks(n Networks) {
	n.Added = n.Added[:min(len(n.Added), MaxNetworks)]
	m.mu.Lock()
	defer m.mu.Unlock()
	m.networks = n
	for at := range m.adverts {
		if !slices.Contains(n.Claims[at.claim], at.iface) {
			delete(m.adverts, at)
		}
	}
	wait.Wake(m.rewired)
}

// PathState says whether a path works.
type PathState uint8

// The states of a path. Only PathDown is a fault of the path.
const (
	PathUnheard PathState = iota // nothing has come by it since this member started: a firewall may always have blocked it
	PathUp                       // the member was heard by it just now
	PathDown                     // it has worked and is silent, while the member is heard by another path or through a third member
	PathSilent                   // it has worked and is silent, and so is the member, or was until just now
)

// Path is a way to a peer, as Mesh.Paths returns it.
type Path struct {
	Member        string
	Added         bool   // false: it is the configured path
	Interface     string // of this host; empty if it is not known
	Local, Remote netip.Addr
	Heard         time.Time // boot clock: when the member was last heard by it; zero: never
	Worked        time.Time // boot clock: when it last worked in both directions; zero: never
	State         PathState

	// Standby says of an added path that it works, and would carry messages now if the configured one failed. It does not
	// if the member is not reached on the VRRP interfaces, or if the configured path is on one of them.
	Standby bool
}

// Paths returns the paths to all peers in the order of Config.Peers, each one's configured path first.
func (m *Mesh) Paths() []Path {
	now := boottime.Now()
	m.mu.Lock()
	defer m.mu.Unlock()
	var all []Path
	for _, p := range *m.peers.Load() {
		all = append(all, Path{
			Member: p.Name, Interface: m.networks.Configured, Local: m.cfg.Bind.Addr(), Remote: p.Addr,
			Heard: p.ways.configured, Worked: p.ways.worked, State: p.ways.state(p.ways.configured, now),
		})
		for _, a := range p.ways.added {
			all = append(all, Path{
				Member: p.Name, Added: true, Interface: a.link.Interface, Local: a.link.Own.Addr(), Remote: a.to.Addr(),
				Heard: a.heard, Worked: a.worked, State: p.ways.state(a.heard, now), Standby: p.ways.open && a.works(now),
			})
		}
	}
	return all
}

// kindOfPath says how a message has come.
type kindOfPath bool

const (
	configured kindOfPath = false
	added      kindOfPath = true
)

// addedPath leads to a peer by an added network.
type addedPath struct {
	link  *link
	to    netip.AddrPort
	heard time.Time // when a hello last came by it; guarded by Mesh.mu

	worked time.Time // see bothWays; guarded by Mesh.mu
}

func (a *addedPath) works(now time.Time) bool { return lately(a.heard, now) }

// bothWays returns until when a path has worked in both directions, by a message that has come now. It echoes what this member sent at
// the time echoed. This member sends once in a period, so an echo that is older shows a loss on the way there.
func bothWays(now, echoed time.Time, period time.Duration) time.Time {
	return echoed.Add(min(now.Sub(echoed), period))
}

// noteEcho notes the echo in a message that has come by the configured path.
func (w *ways) noteEcho(now, echoed time.Time, period time.Duration) {
	byDetour := lately(w.misses, now)
	if at := bothWays(now, echoed, period); at.After(w.worked) && !byDetour {
		w.worked = at
	}
}

// ways is what is known about the paths to a peer. Guarded by Mesh.mu.
type ways struct {
	configured time.Time // when it was last heard by the configured path
	last       time.Time // the same by any path, or through a third member
	worked     time.Time // see bothWays; of the configured path
	since      time.Time // since when it has been heard without a gap

	offers []offer // its added networks
	added  []*addedPath
	untold int       // hellos to it since its last one, while the configured path worked
	hailed time.Time // when hellos were last sent to it

	misses  time.Time // when it last said that it does not hear this member by the configured path
	adverts time.Time // when it last said that it hears a holder's adverts
	asked   time.Time // when a request of it last came by an added path
	open    bool      // see Mesh.review
}

// hear notes a sign of life.
func (w *ways) hear(now time.Time) {
	if !lately(w.last, now) {
		w.since = now
	}
	w.last = now
}

// state returns the state of a path that was last heard at that time.
func (w *ways) state(heard, now time.Time) PathState {
	switch {
	case heard.IsZero():
		return PathUnheard
	case lately(w.last, now) && min(w.last.Sub(heard), w.last.Sub(w.since)) > downAfter:
		return PathDown
	case now.Sub(heard) <= downAfter || lately(w.last, now) && w.since.Before(heard):
		return PathUp
	}
	return PathSilent
}

// on returns the added path by an interface, or nil.
func (w *ways) on(iface string) *addedPath {
	if i := slices.IndexFunc(w.added, func(a *addedPath) bool { return a.link.Interface == iface }); i >= 0 {
		return w.added[i]
	}
	return nil
}

// from returns the added path by which a packet has come, or nil.
func (w *ways) from(l *link, addr netip.Addr) *addedPath {
	if a := w.on(l.Interface); a != nil && a.link == l && a.to.Addr() == addr {
		return a
	}
	return nil
}

// pair finds a peer's address on each link: one in the same subnet, or else that on its interface of the same name. The caller
// holds Mesh.mu.
func (m *Mesh) pair(p *peer) {
	offers := slices.DeleteFunc(slices.Clone(p.ways.offers), func(o offer) bool { // such as docker0, which has the same address on all hosts
		return o.Addr == m.cfg.Bind.Addr() || m.peerAt(o.Addr) != nil ||
			slices.ContainsFunc(m.links, func(l *link) bool { return l.Own.Addr() == o.Addr })
	})
	var paths []*addedPath
	for _, l := range m.links {
		i := slices.IndexFunc(offers, func(o offer) bool { return l.Own.Contains(o.Addr) })
		if i < 0 {
			i = slices.IndexFunc(offers, func(o offer) bool { return o.Interface == l.Interface && o.Addr.Is4() == l.Own.Addr().Is4() })
		}
		if i < 0 {
			continue
		}
		a := p.ways.from(l, offers[i].Addr)
		if a == nil {
			a = &addedPath{link: l, to: netip.AddrPortFrom(offers[i].Addr, m.cfg.Bind.Port())}
		}
		paths = append(paths, a)
	}
	p.ways.added = paths
}
