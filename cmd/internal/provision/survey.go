package provision

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"

	"github.com/solovip/solovip/cmd/internal/preset"
	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/daemon/probes/hostcheck"
	"github.com/solovip/solovip/vrrp/vip"
)

// This file surveys the local links, to find out whether another device already uses the VIPs or the router ID that were given to `solovip
// init`. A "stranger" is a device that is not one of the cluster's nodes.

// localNetworks returns the networks on which this host could hold a VIP.
func localNetworks() (all []preset.Network) {
	links, _ := net.Interfaces() // after an error the list is empty
	for _, link := range links {
		if link.Flags&net.FlagUp == 0 || link.Flags&net.FlagLoopback != 0 {
			continue
		}
		addrs, _ := link.Addrs()
		for _, a := range addrs {
			prefix, err := netip.ParsePrefix(a.String())
			if err == nil && prefix.Addr().IsGlobalUnicast() {
				all = append(all, preset.Network{Interface: link.Name, Prefix: withOnLinkNetwork(link, prefix)})
			}
		}
	}
	return all
}

// linkSurvey is what was seen on the link of one instance.
type linkSurvey struct {
	preset.Instance

	nodes    []config.Member
	adverts  []advert
	stations map[netip.Addr][]vip.MAC // the MAC addresses that have answered for the VIPs, the nodes and the senders of adverts
}

type survey []linkSurvey

// surveyLinks listens for adverts and sends ARP or neighbour discovery probes, on the links of all instances in parallel. That takes a few
// seconds.
func surveyLinks(ctx context.Context, instances []preset.Instance, nodes []config.Member) (survey, error) {
	all := make(survey, len(instances))
	errs := make([]error, len(instances))
	var running sync.WaitGroup
	for i, in := range instances {
		all[i] = linkSurvey{Instance: in, nodes: nodes}
		running.Go(func() { errs[i] = all[i].look(ctx) })
	}
	running.Wait()
	return all, errors.Join(errs...)
}

func (l *linkSurvey) look(ctx context.Context) (err error) {
	l.adverts, err = hearAdverts(ctx, l.Instance)
	if err != nil {
		return err
	}
	var addrs []netip.Addr
	for _, v := range l.VIPs {
		addrs = append(addrs, v.Addr())
	}
	for _, n := range l.nodes {
		addrs = append(addrs, n.Addr)
	}
	for _, a := range l.adverts {
		addrs = append(addrs, a.source)
	}
	l.stations, err = hostcheck.WhoHas(ctx, l.Interface, addrs...)
	return err
}

// isNode reports whether a MAC address belongs to one of the cluster's nodes.
func (l *linkSurvey) isNode(station vip.MAC) bool {
	return slices.ContainsFunc(l.nodes, func(n config.Member) bool { return slices.Contains(l.stations[n.Addr], station) })
}

func (l *linkSurvey) sentByNode(a advert) bool {
	listed := slices.ContainsFunc(l.nodes, func(n config.Member) bool { return n.Addr == a.source })
	return listed || slices.ContainsFunc(l.stations[a.source], l.isNode)
}

// nodeAdvert returns the advert in which one of the cluster's nodes announces the VIP.
func (l *linkSurvey) nodeAdvert(addr netip.Addr) (found advert, ok bool) {
	for _, a := range l.adverts {
		if l.sentByNode(a) && slices.Contains(a.vips, addr) {
			return a, true
		}
	}
	return found, false
}

// routerIDs returns the router IDs that strangers use.
func (s survey) routerIDs() (used []uint8) {
	for _, l := range s {
		for _, a := range l.adverts {
			if !l.sentByNode(a) {
				used = append(used, a.routerID)
			}
		}
	}
	return used
}

// checkStrangers returns an error if a stranger uses one of the preset's VIPs, or its router ID.
func (s survey) checkStrangers(p preset.Preset) error {
	for _, l := range s {
		for _, v := range l.VIPs {
			// If a node announces the VIP, an unknown MAC address may just be that node's virtual MAC.
			_, isAnnounced := l.nodeAdvert(v.Addr())
			strangers := slices.DeleteFunc(slices.Clone(l.stations[v.Addr()]), l.isNode)
			if len(strangers) > 0 && !isAnnounced {
				return fmt.Errorf("the VIP %v is in use: the device %v on %s answers for it. Free that address, "+
					"or choose a different address with --vip",
					v.Addr(), strangers[0], l.Interface)
			}
		}
		for _, a := range l.adverts {
			if a.routerID == p.RouterID && !l.sentByNode(a) {
				return fmt.Errorf("the router ID %d is in use: %v sends adverts with it on %s. Choose a free one, such as --router-id %d",
					a.routerID, a.source, l.Interface, p.PickRouterID(s.routerIDs()))
			}
		}
	}
	return nil
}

// nodeChange compares the adverts of the cluster's nodes with the preset. It returns the first difference that it finds, and the address of
// the node that has sent that advert.
func (s survey) nodeChange(p preset.Preset) (source netip.Addr, change preset.Change) {
	for _, l := range s {
		for _, a := range l.adverts {
			shared := 0
			for _, v := range l.VIPs {
				if slices.Contains(a.vips, v.Addr()) {
					shared++
				}
			}
			switch {
			case !l.sentByNode(a):
			case a.routerID != p.RouterID && shared > 0:
				return a.source, preset.OtherRouterID
			case a.routerID == p.RouterID && shared < len(l.VIPs):
				return a.source, preset.OtherVIPs
			}
		}
	}
	return source, preset.Unchanged
}
