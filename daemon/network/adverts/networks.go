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
	"github.com/solovip/solovip/daemon/mesh"
	"github.com/solovip/solovip/daemon/settings"
	"github.com/solovip/solovip/internal/async/wait"
)

// Besides its configured address, the mesh can reach its peers over the host's other networks, such as those of the VRRP interfaces. This
// file finds those networks, and keeps the mesh informed when the host's addresses change.

// The host's addresses are listed after each change that concerns a socket, but at most once per lookPause. They are also listed every
// lookEvery, to catch all other changes.
const (
	lookPause = time.Second
	lookEvery = 30 * time.Second
)

// networks is the state that the daemon's loop shares with the goroutine watchNetworks.
type networks struct {
	plan    atomic.Pointer[plan]
	changed chan struct{} // wakes watchNetworks; nil until the first plan is stored
}

// plan is the part of the settings that decides which networks the mesh may use.
type plan struct {
	cluster config.Cluster
	self    netip.Addr          // this node's configured address in the cluster
	claims  map[string][]string // the VRRP interfaces of each claim
	vrrp    map[string]bool     // the VRRP interfaces of all claims
	virtual map[netip.Addr]bool // all VIPs, including those of an address owner, because another node may take them
	whole   bool                // a holder's reports alone can delay a takeover: see mesh.Networks.Whole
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

// tellNetworks passes the current settings to watchNetworks, and starts that goroutine at the first call.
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

// watchNetworks lists the host's addresses again and again, and tells the mesh which ones it may use. It runs outside the daemon's loop,
// because listing takes long on a host with many addresses.
func (so *Sockets) watchNetworks() {
	for {
		next := lookEvery
		if all, err := hostAddresses(); err != nil {
			next = lookPause
			so.bg.Log.Debug("cannot list this host's addresses to find the networks that the mesh can use; retrying", "err", err)
		} else {
			// The plan knows only the VIPs of the current settings. The placer, which adds and removes VIPs, also knows those of previous
			// settings.
			all = slices.DeleteFunc(all, func(a hostAddress) bool { return so.host.Placer.Virtual(a.Interface)(a.Own.Addr()) })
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

// choose selects, from the host's addresses, those that the mesh may use in addition to its configured address.
//
// Each interface contributes at most one address: the first one that a mesh_network line adds or, if there is none, the first address of a
// VRRP interface. If a mesh_network line switches an address off, no other address of that interface is used in its place, unless a line
// names it too.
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

// hostAddresses returns the addresses at which other hosts can reach this one. It leaves out IPv6 addresses that are temporary or have
// failed duplicate address detection. IPv4 addresses come first, and each family is in the kernel's order.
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
