package adverts

import (
	"cmp"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/internal/wait"
	"github.com/solovip/solovip/mesh"
	"github.com/solovip/solovip/node/settings"
)

// The host's addresses are listed after each change that concerns a socket, but not more often than lookPause. lookEvery is for
// the other changes.
const (
	lookPause = time.Second
	lookEvery = 30 * time.Second
)

// networks tells the mesh which of the host's networks it may use.
type networks struct {
	plan    atomic.Pointer[plan]
	changed chan struct{} // nil until the first plan
}

// plan is what the settings say about the networks.
type plan struct {
	cluster config.Cluster
	self    netip.Addr
	claims  map[string][]string // the VRRP interfaces of each
	vrrp    map[string]bool     // all of them
	virtual map[netip.Addr]bool // also those of an owner, which another node may take
	whole   bool                // see mesh.Networks
}

// hostAddress is an address of the host, as the mesh would use it.
type hostAddress = mesh.Network

func planOf(s *settings.Settings) *plan {
	p := &plan{
		cluster: *s.Config.Cluster, self: s.Self.Addr, whole: s.Node.Mode == arbiter.ModeVeto || s.Config.Bucket != nil,
		claims: map[string][]string{}, vrrp: map[string]bool{}, virtual: map[netip.Addr]bool{},
	}
	for _, in := range s.Instances {
		if p.vrrp[in.Socket.Base] = true; !slices.Contains(p.claims[in.Claim], in.Socket.Base) {
			p.claims[in.Claim] = append(p.claims[in.Claim], in.Socket.Base)
		}
	}
	for _, in := range s.Config.Instances {
		for _, a := range slices.Concat(in.Addresses, in.Excluded) {
			p.virtual[a.Prefix.Addr()] = true
		}
	}
	return p
}

// tellNetworks makes the mesh follow the present settings.
func (so *Sockets) tellNetworks() {
	if so.Mesh == nil {
		return
	}
	if so.networks.plan.Swap(planOf(so.claims.Settings())) != nil {
		wait.Wake(so.networks.changed)
		return
	}
	so.networks.changed = make(chan struct{}, 1)
	so.bg.Go(so.watchNetworks)
}

// watchNetworks runs beside the loop, because its work grows with the host.
func (so *Sockets) watchNetworks() {
	for {
		next := lookEvery
		if all, err := hostAddresses(); err != nil {
			next = lookPause
			so.bg.Log.Debug("cannot list this host's addresses to find the networks that the mesh can use; retrying", "err", err)
		} else {
			all = slices.DeleteFunc(all, func(a hostAddress) bool { return so.host.Placer.Virtual(a.Interface)(a.Own.Addr()) }) // those of former settings, too
			so.Mesh.UseNetworks(so.networks.plan.Load().choose(all))
		}
		wait.Pause(so.bg.Ctx, lookPause)
		select {
		case <-so.bg.Ctx.Done():
			return
		case <-so.networks.changed:
		case <-time.After(next):
		}
	}
}

// choose returns the networks of a host with these addresses. Each interface gives one address at most: the first one that
// mesh_network adds, or else on a VRRP interface the first of all. If mesh_network removes an address, the others on its
// interface do not stand in for it.
func (p *plan) choose(all []hostAddress) mesh.Networks {
	n := mesh.Networks{Claims: p.claims, Whole: p.whole}
	var named, implied []hostAddress
	removed := map[string]bool{}
	for _, a := range all {
		switch line, there := p.cluster.NetworkOf(a.Own.Addr()); {
		case a.Own.Addr() == p.self:
			n.Configured = a.Interface
		case p.virtual[a.Own.Addr()]:
		case there && line.Off:
			removed[a.Interface] = true
		case there:
			named = append(named, a)
		case p.vrrp[a.Interface]:
			implied = append(implied, a)
		}
	}
	used := map[string]bool{n.Configured: true}
	for _, a := range slices.Concat(named, slices.DeleteFunc(implied, func(a hostAddress) bool { return removed[a.Interface] })) {
		if !used[a.Interface] {
			used[a.Interface] = true
			n.Added = append(n.Added, a)
		}
	}
	return n
}

// hostAddresses returns the addresses at which other hosts can reach this one: those of IPv4 first, each family in the kernel's order.
func hostAddresses() ([]hostAddress, error) {
	ifaces, err := net.Interfaces()
	if err != nil {
		return nil, fmt.Errorf("cannot list interfaces: %w", err)
	}
	names := map[int]string{}
	for _, iface := range ifaces {
		names[iface.Index] = iface.Name
	}
	list, err := netlink.AddrList(nil, netlink.FAMILY_ALL)
	if err != nil {
		return nil, fmt.Errorf("cannot list addresses: %w", err)
	}
	var all []hostAddress
	for _, a := range list {
		addr, _ := netip.AddrFromSlice(a.IP)
		addr = addr.Unmap()
		bits, _ := a.Mask.Size()
		passing := addr.Is6() && a.Flags&(unix.IFA_F_TEMPORARY|unix.IFA_F_DADFAILED) != 0
		if name := names[a.LinkIndex]; name != "" && addr.IsGlobalUnicast() && !passing {
			all = append(all, hostAddress{Interface: name, Index: a.LinkIndex, Own: netip.PrefixFrom(addr, bits)})
		}
	}
	slices.SortStableFunc(all, func(a, b hostAddress) int { return cmp.Compare(a.Own.Addr().BitLen(), b.Own.Addr().BitLen()) })
	return all, nil
}
