package hostcheck

import (
	"net/netip"
	"slices"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/config/virtual"
	"github.com/solovip/solovip/internal/host/own"
	"github.com/solovip/solovip/node/diagnose"
	"github.com/solovip/solovip/vrrp/holding"
)

// This file checks whether the host has the routes and sysctls that IPVS needs to forward packets to the real servers.

// eachUpTo is how many real servers are looked up individually. Beyond that, one server represents each /24 or /64 network.
const eachUpTo = 256

// Director checks whether this host, as an IPVS director, can forward to its real servers by the configured methods. It sends no packet,
// and reports only problems that are certain.
type Director struct {
	servers []realServer
	// These are the networks that the configuration's own addresses and routes make reachable, directly or through a router. A backup does
	// not have those routes yet, so their absence is no problem.
	onLink, routed []netip.Prefix
	virtualMACs    bool // if so, replies may arrive on a different interface than the route's
}

type realServer struct {
	addr   netip.Addr
	method virtual.Method
	pos    config.Pos
}

// Obstacle is a requirement that the host does not meet, with the position of the first real server that is affected.
type Obstacle struct {
	diagnose.Obstacle
	Pos config.Pos
}

// NewDirector chooses the real servers to look up. With net_namespace_ipvs it chooses none, because IPVS then uses the routes of a
// different namespace.
func NewDirector(cfg *config.Config) *Director {
	d := &Director{}
	if cfg.Process.IPVS != (own.Network{}) {
		return d
	}
	d.servers = sample(cfg.Virtual.Servers)
	d.expect(cfg.Static)
	for _, in := range cfg.Instances {
		d.expect(in.Extras)
		d.virtualMACs = d.virtualMACs || len(in.Links) > 0
		for _, a := range slices.Concat(in.Addresses, in.Excluded) {
			d.onLink = append(d.onLink, a.Prefix)
		}
	}
	return d
}

// expect records the networks that these addresses and routes make reachable.
func (d *Director) expect(e holding.Extras) {
	for _, a := range e.Addresses {
		d.onLink = append(d.onLink, a.Prefix)
	}
	for _, r := range e.Routes {
		if slices.ContainsFunc(r.Hops, func(hop holding.Hop) bool { return !hop.Via.IsValid() }) {
			d.onLink = append(d.onLink, r.To)
		} else {
			d.routed = append(d.routed, r.To)
		}
	}
}

// sample returns the real and sorry servers to look up.
func sample(all []virtual.Server) (chosen []realServer) {
	seen := map[realServer]bool{} // the keys have no pos
	add := func(s realServer) {
		itself := realServer{addr: s.addr, method: s.method}
		network := realServer{addr: networkOf(s.addr), method: s.method}
		represented := len(chosen) >= eachUpTo && seen[network]
		if seen[itself] || represented || !s.addr.IsGlobalUnicast() {
			return
		}
		seen[itself] = true
		seen[network] = true
		chosen = append(chosen, s)
	}
	for _, v := range all {
		for _, r := range v.RealServers {
			add(realServer{r.Addr.Addr(), r.Forwarding.Method, r.Pos})
		}
		if s := v.Sorry; s != nil {
			add(realServer{s.Addr.Addr(), s.Forwarding.Method, s.Pos})
		}
	}
	return chosen
}

func networkOf(a netip.Addr) netip.Addr {
	bits := 24
	if a.Is6() {
		bits = 64
	}
	return netip.PrefixFrom(a, bits).Masked().Addr()
}

// Obstacles looks up the routes and settings in the kernel, and returns each unmet requirement once.
func (d *Director) Obstacles() (all []Obstacle) {
	known := forwarding{}
	for _, s := range d.servers {
		need, setting := d.unmet(s, known)
		if need == diagnose.NeedsNothing {
			continue
		}
		i := slices.IndexFunc(all, func(o Obstacle) bool { return o.Need == need && o.Setting == setting })
		if i < 0 {
			i = len(all)
			all = append(all, Obstacle{diagnose.Obstacle{Need: need, Setting: setting}, s.pos})
		}
		all[i].Servers = append(all[i].Servers, s.addr.String())
	}
	return all
}

// unmet returns what the host lacks to forward to one server, and the sysctl that would fix it, if there is one.
func (d *Director) unmet(s realServer, known forwarding) (need diagnose.Need, setting string) {
	covers := func(p netip.Prefix) bool { return p.Contains(s.addr) }
	onLink := slices.ContainsFunc(d.onLink, covers)
	expected := onLink || slices.ContainsFunc(d.routed, covers)
	way, link := wayTo(s.addr)
	switch {
	case way == unknownWay, way == ownAddress:
		return diagnose.NeedsNothing, ""
	case way == noWay && !expected:
		return diagnose.NeedsRoute, ""
	case s.method == virtual.DR && way != byLink && !onLink:
		return diagnose.NeedsLink, ""
	case s.method != virtual.NAT: // only NAT sends the replies through the director
		return diagnose.NeedsNothing, ""
	}
	routeMayChange := expected && way != byLink
	if routeMayChange || d.virtualMACs {
		link = anyLink
	}
	setting = known.off(inlet{link: link, six: s.addr.Is6()})
	if setting == "" {
		return diagnose.NeedsNothing, ""
	}
	return diagnose.NeedsForwarding, setting
}
