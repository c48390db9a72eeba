package main

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"

	"github.com/solovip/solovip/cmd/internal/split"
	"github.com/solovip/solovip/config"
)

// drill is a cut, and what the operator has to know before it.
type drill struct {
	cut       split.Cut
	warnings  []string
	mayDouble bool // the cut can make two holders

	cfg     *config.Config // nil: this host has none
	cluster config.Cluster // zero: there is no such block
	named   []netip.Addr   // by --peer, with zones
	routers []net.HardwareAddr
}

// blocks reports whether the operator has named one of these kinds, or all.
func (d *drill) blocks(kinds ...split.Traffic) bool {
	return slices.ContainsFunc(d.cut.Block, func(t split.Traffic) bool { return t == split.All || slices.Contains(kinds, t) })
}

func (d *drill) cuts(addr netip.Addr) bool { return slices.Contains(d.cut.Peers, addr.WithZone("")) }

func (d *drill) nodesCut() (count int) {
	for _, node := range d.cluster.Nodes {
		if d.cuts(node.Addr) {
			count++
		}
	}
	return count
}

func (d *drill) cutsOnlyWitnesses() bool {
	for _, peer := range d.named {
		isMember := slices.ContainsFunc(d.cluster.Witnesses, func(m config.Member) bool { return m.Addr == peer })
		isEtcd := d.cfg != nil && d.cfg.Witness != nil && slices.Contains(d.etcdHosts(), peer.String())
		if !isMember && !isEtcd {
			return false
		}
	}
	return d.nodesCut() == 0 // a node may run etcd
}

// findPeers adds to the cut all addresses by which these hosts are known.
func (d *drill) findPeers(ctx context.Context, hosts []string) error {
	for _, host := range hosts {
		found, err := peerAddrs(ctx, d.cfg, host)
		if err != nil {
			return err
		}
		d.named = append(d.named, found...)
	}
	for _, peer := range d.named {
		d.cut.Peers = append(d.cut.Peers, peer.WithZone(""))
	}
	if err := d.findRouters(); err != nil {
		return err
	}
	for _, peer := range d.named {
		if err := d.addNeighbour(peer); err != nil {
			return err
		}
	}
	slices.SortFunc(d.cut.Peers, netip.Addr.Compare)
	d.cut.Peers = slices.Compact(d.cut.Peers)
	slices.Sort(d.cut.Links)
	d.cut.Links = slices.Compact(d.cut.Links)
	if d.cutsOnlyWitnesses() {
		d.cut.KeepAdverts = !slices.Contains(d.cut.Block, split.VRRP)
	} else if d.cfg != nil {
		d.addInstances()
	}
	return nil
}

// findRouters finds the MAC addresses that must not be cut. A router with proxy ARP need not be in any route. It shows by answering
// for a node, and also for a host that has to stay reachable.
func (d *drill) findRouters() (err error) {
	d.routers, err = split.RouterMACs()
	if err != nil || d.nodesCut() == 0 {
		return err
	}
	bystanders := []netip.Addr{d.cfg.Fencing.Reference}
	for _, witness := range d.cluster.Witnesses {
		bystanders = append(bystanders, witness.Addr)
	}
	for _, addr := range bystanders {
		if !addr.IsValid() || d.cuts(addr) {
			continue
		}
		mac, err := split.MACOf(addr)
		if err != nil {
			return err
		}
		d.routers = append(d.routers, mac)
	}
	return nil
}

// addNeighbour adds the link to a peer, its MAC address, and its addresses of the other family. A peer behind a router has none of them.
func (d *drill) addNeighbour(peer netip.Addr) error {
	links, err := split.LinksTo([]netip.Addr{peer})
	if err != nil && d.blocks(split.ARP) {
		return err
	}
	if len(links) == 0 {
		return nil
	}
	d.cut.Links = append(d.cut.Links, links...)
	mac, err := split.MACOf(peer)
	if err != nil {
		return err
	}
	if mac == nil && d.blocks(split.IP, split.ARP) {
		d.warn("the MAC address of %s could not be resolved, so traffic to and from its VIPs is not blocked: "+
			"check that the host is up", peer)
	}
	if mac == nil || !d.addMAC(mac, peer.String()) {
		return nil
	}
	more, err := split.OtherFamily(peer)
	d.cut.Peers = append(d.cut.Peers, slices.DeleteFunc(more, func(a netip.Addr) bool { return mayBeVirtual(d.cfg, a) })...)
	return err
}

// addMAC adds a MAC address to the cut, unless it is a router's.
func (d *drill) addMAC(mac net.HardwareAddr, owner string) (isCut bool) {
	same := func(other net.HardwareAddr) bool { return slices.Equal(mac, other) }
	if slices.ContainsFunc(d.routers, same) {
		d.warn("%s is behind a router, so only the addresses given with --peer are blocked, not the VIPs: to block the VIPs too, "+
			"cut the traffic at the switch", owner)
		return false
	}
	if !slices.ContainsFunc(d.cut.MACs, same) {
		d.cut.MACs = append(d.cut.MACs, mac)
	}
	return true
}

// addInstances adds the multicast groups and the virtual MAC addresses. All nodes share the latter, so they stand for the peers
// only if no other node is left.
func (d *drill) addInstances() {
	othersLeft := d.nodesCut() < len(d.cluster.Nodes)-1
	for _, in := range d.cfg.Instances {
		if in.McastGroup.IsValid() {
			d.cut.Groups = append(d.cut.Groups, in.McastGroup)
		}
		for _, link := range in.Links {
			mac, err := net.ParseMAC(link.MAC)
			switch {
			case err != nil: // an ipvlan has none of its own
			case !slices.Contains(d.cut.Links, link.Base):
			case othersLeft:
				d.warn("virtual MAC addresses are not blocked, because all nodes share them: to block them, " +
					"add a --peer for every other node")
			case d.cfg.Cluster != nil:
				d.addMAC(mac, link.Name)
			case d.blocks(split.ARP):
				d.warn("virtual MAC addresses are blocked no matter which node uses them, because there is no cluster block that lists " +
					"the nodes")
				d.addMAC(mac, link.Name)
			}
		}
	}
}

// mayBeVirtual reports whether an address of the peer may move to this host, which must not be cut off from it.
func mayBeVirtual(cfg *config.Config, addr netip.Addr) bool {
	if cfg == nil {
		return !addr.IsLinkLocalUnicast()
	}
	for _, in := range cfg.Instances {
		if slices.ContainsFunc(slices.Concat(in.Addresses, in.Excluded), func(a config.Address) bool { return a.Prefix.Addr() == addr }) {
			return true
		}
	}
	return false
}

// peerAddrs returns the addresses of another host. It returns an error if they belong to this host.
func peerAddrs(ctx context.Context, cfg *config.Config, word string) ([]netip.Addr, error) {
	addrs, err := hostAddrs(ctx, cfg, word)
	if err != nil {
		return nil, err
	}
	own, err := net.InterfaceAddrs()
	if err != nil {
		return nil, fmt.Errorf("cannot list this host's addresses: %w", err)
	}
	for _, a := range own {
		prefix, err := netip.ParsePrefix(a.String())
		if err == nil && slices.ContainsFunc(addrs, func(p netip.Addr) bool { return p.WithZone("") == prefix.Addr() }) {
			return nil, fmt.Errorf("--peer %s is this host itself: specify a different host", word)
		}
	}
	return addrs, nil
}

func hostAddrs(ctx context.Context, cfg *config.Config, word string) ([]netip.Addr, error) {
	if a, err := netip.ParseAddr(word); err == nil {
		return []netip.Addr{a.Unmap()}, nil
	}
	if cfg != nil && cfg.Cluster != nil {
		for _, m := range slices.Concat(cfg.Cluster.Nodes, cfg.Cluster.Witnesses) {
			if m.Name == word {
				return []netip.Addr{m.Addr}, nil
			}
		}
	}
	found, err := net.DefaultResolver.LookupNetIP(ctx, "ip", word)
	if err != nil {
		return nil, fmt.Errorf("--peer %s is not an address or a name in the configuration, and the DNS lookup failed: %w", word, err)
	}
	for i := range found {
		found[i] = found[i].Unmap()
	}
	return found, nil
}
