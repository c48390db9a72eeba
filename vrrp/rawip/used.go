package rawip

import (
	"cmp"
	"net"
	"net/netip"
	"slices"
	"sync"
)

// mostUsed is how many addresses of an interface are remembered. After that the first one is forgotten.
const mostUsed = 16

// Used remembers from which addresses a host has sent unicast adverts. Peers send to one fixed address. If that one is away for a
// while, another one stands in. The kernel then lists the one that returns behind the other, so its order does not tell them apart.
// The earlier address may also have been a provisional one. So the one at which an advert has arrived last is the best. Those in
// the subnet of a peer follow, and then the others, each in the order of their first use.
//
// The zero value is ready for use, by any number of goroutines.
type Used struct {
	mu      sync.Mutex          // guards sources
	sources map[ground][]source // the best one first
}

// source is an address that was used.
type source struct {
	addr   netip.Addr
	likely bool // an advert has arrived there, or a peer is in its subnet
}

// ground is what the instances that choose the same source have in common.
type ground struct {
	iface    string
	six, far bool // far: a peer is not link-local
}

func (c Config) ground() ground {
	far := slices.ContainsFunc(c.Peers, func(p netip.Addr) bool { return !p.IsLinkLocalUnicast() })
	return ground{cmp.Or(c.Base, c.Interface), c.is6(), far}
}

// remembers reports whether the choice of the source depends on Used.
func (c Config) remembers() bool { return c.Used != nil && len(c.Peers) > 0 && !c.Source.IsValid() }

// beside reports whether a peer is in the subnet of one of the interface's addresses.
func (c Config) beside(own netip.Addr) bool {
	link, err := net.InterfaceByName(c.ground().iface)
	if err != nil {
		return false
	}
	all, _ := link.Addrs() // without them the order of use decides
	return slices.ContainsFunc(all, func(a net.Addr) bool {
		p, _ := netip.ParsePrefix(a.String()) // an invalid one does not match
		return p.Addr() == own && slices.ContainsFunc(c.Peers, p.Contains)
	})
}

// Reached notes that an advert has arrived at this address of the host. So it is the one to which the peers send.
func (c Config) Reached(at netip.Addr) {
	if !c.remembers() {
		return
	}
	u, on := c.Used, c.ground()
	u.mu.Lock()
	defer u.mu.Unlock()
	if i := u.index(on, at); i >= 0 {
		all := u.sources[on]
		copy(all[1:], all[:i])
		all[0] = source{at.WithZone(""), true}
	}
}

// index returns the rank of an address; -1: it was not used. The caller holds the lock.
func (u *Used) index(on ground, a netip.Addr) int {
	return slices.IndexFunc(u.sources[on], func(s source) bool { return s.addr == a.WithZone("") })
}

// note adds a source. A link-local one only stands in if the peers have other addresses.
func (u *Used) note(c Config, addr netip.Addr) {
	on := c.ground()
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.index(on, addr) >= 0 || on.far && addr.IsLinkLocalUnicast() {
		return
	}
	if u.sources == nil {
		u.sources = map[ground][]source{}
	}
	all, next := u.sources[on], source{addr, c.beside(addr)}
	all = all[max(0, len(all)+1-mostUsed):]
	at := slices.IndexFunc(all, func(s source) bool { return next.likely && !s.likely })
	if at < 0 {
		at = len(all)
	}
	u.sources[on] = slices.Insert(all, at, next)
}

// prefer moves the addresses that were used to the front, the best one first.
func (u *Used) prefer(on ground, own []netip.Addr) {
	u.mu.Lock()
	defer u.mu.Unlock()
	rank := func(a netip.Addr) int {
		if i := u.index(on, a); i >= 0 {
			return i
		}
		return mostUsed
	}
	slices.SortStableFunc(own, func(a, b netip.Addr) int { return cmp.Compare(rank(a), rank(b)) })
}
