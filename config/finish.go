package config

import (
	"cmp"
	"net/netip"
	"slices"
	"time"

	"github.com/solovip/solovip/config/reading"
)

// maxAdvertV3 is the longest interval that fits into a version 3 advert: 12 bits of hundredths of a second
// (RFC 9568, section 5.2.7).
const maxAdvertV3 = 4095 * 10 * time.Millisecond

// finishInstances fills in the settings that instances inherit, and resolves contradictions
// in the same way as keepalived.
func (l *loader) finishInstances() {
	l.cfg.Instances = slices.Grow(l.cfg.Instances, len(l.drafts))
	l.reserveNames()
	for _, d := range l.drafts {
		l.dropAuthentication(d)
		l.finishStrict(d)
		l.finishElection(d)
		l.finishVersion(d)
		l.finishTransport(d)
		l.finishSigning(d)
		l.finishAddresses(d)
		l.finishVMAC(d)
		l.finishIPVLAN(d)
		l.finishConduct(d)
		l.finishTracks(d)
		l.finishStatic(d)
		d.GARP = d.garp.over(l.garp)
		if g := l.groupOf(d.Name); g != nil && g.priorities != nil {
			d.NotifyPriority = *g.priorities
		}
		l.cfg.Instances = append(l.cfg.Instances, d.Instance)
	}
}

// finishElection resolves state, priority and preemption.
func (l *loader) finishElection(d *draft) {
	if d.vrid.Pos.IsZero() {
		l.Fail(d.name, "set virtual_router_id to a number from 1 to 255, the same on all nodes",
			"vrrp_instance %s has no virtual_router_id: keepalived drops it", quote(d.Name))
	}
	switch {
	case !d.priority.Pos.IsZero():
		if d.Priority == 255 && d.state.Pos.IsZero() {
			d.State = "MASTER"
		}
	case d.State == "MASTER":
		d.Priority = 255
		l.Advise(d.state, "set a priority",
			"state MASTER without a priority makes the instance the address owner, with priority 255, as in keepalived")
	default:
		d.Priority = 100
	}
	if d.NoPreempt && d.State == "MASTER" && d.Priority != 255 {
		d.NoPreempt = false
		l.Warn(d.noPre, "use state BACKUP on all nodes", "nopreempt does not work with state MASTER, so nopreempt is ignored")
	}
	if d.NoPreempt && d.Priority == 255 {
		d.NoPreempt = false
		l.Warn(d.noPre, "remove nopreempt, or lower the priority", "nopreempt does not work with priority 255, so nopreempt is ignored")
	}
	if d.PreemptDelay > 0 {
		why := ""
		switch {
		case d.NoPreempt:
			why = "nopreempt"
		case d.State == "MASTER":
			why = "state MASTER"
		}
		if why != "" {
			d.PreemptDelay = 0
			l.Warn(d.delay, "remove one of the two", "preempt_delay does not work with %s, so preempt_delay is ignored", why)
		}
	}
}

// finishVersion sets the VRRP version and what depends on it: the advert interval, and authentication.
func (l *loader) finishVersion(d *draft) {
	switch {
	case d.Version != 0:
	case d.family.Is6():
		d.Version = 3
	default:
		d.Version = l.cfg.Global.Version
	}
	if given := d.AdvertInt; d.Version == 2 {
		d.AdvertInt = max(given.Round(time.Second), time.Second)
		if d.AdvertInt != given {
			l.Warn(d.advert, "use whole seconds, or switch to VRRP version 3",
				"VRRP version 2 only supports whole seconds: advert_int %s is used", reading.InSeconds(d.AdvertInt))
		}
	} else {
		d.AdvertInt = min(given.Round(10*time.Millisecond), maxAdvertV3)
		if d.AdvertInt != given {
			l.Warn(d.advert, "use a multiple of 0.01, up to 40.95",
				"VRRP version 3 only supports hundredths of a second, up to 40.95 seconds: advert_int %s is used",
				reading.InSeconds(d.AdvertInt))
		}
	}
	switch {
	case d.auth.Pos.IsZero():
		d.AuthPass, d.AuthAH = "", false
	case d.Version == 3:
		l.Warn(d.auth, "remove the block, or use version 2", "VRRP version 3 has no authentication: the block is ignored")
		d.AuthPass, d.AuthAH = "", false
	case (d.authPass || d.AuthAH) && d.AuthPass == "":
		d.AuthAH = false
		l.Warn(d.auth, "set auth_pass to at most 8 characters", "the authentication block has no password, so the block is ignored")
	case d.family.Is6() && d.AuthAH:
		l.Advise(d.auth, "remove the block", "auth_type AH does not work over IPv6: the block is ignored, as in keepalived")
		d.AuthPass, d.AuthAH = "", false
	case d.family.Is6() && d.authPass:
		l.Fail(d.auth, "remove the authentication block on all nodes",
			"VRRP version 2 over IPv6 cannot carry a password: keepalived nodes would reject each other's adverts, and all of them "+
				"would hold the addresses")
	case !d.authPass && !d.AuthAH && d.AuthPass != "":
		l.Advise(d.auth, "add auth_type PASS", "auth_pass is set without auth_type PASS, so adverts have no authentication")
		d.AuthPass = ""
	}
}

// fits reports whether an address is of the instance's family. As in keepalived, the family is that of the
// first address in the block, whether it is a virtual address, a peer or a source.
func (d *draft) fits(a netip.Addr) bool {
	if !d.family.IsValid() {
		d.family = a
	}
	return a.Is6() == d.family.Is6()
}

// finishTransport sets how adverts are sent.
func (l *loader) finishTransport(d *draft) {
	if d.Interface == "" && d.iface.Pos.IsZero() && len(d.UnicastPeers) == 0 {
		l.Fail(d.name, "add \"interface NAME\" with the interface that sends the adverts",
			"vrrp_instance %s has no interface: keepalived drops it", quote(d.Name))
	}
	if d.Interface == "" && slices.ContainsFunc(append(d.UnicastPeers, d.UnicastSrc), netip.Addr.IsLinkLocalUnicast) {
		l.Fail(d.name, "add \"interface NAME\" with the interface of those addresses",
			"vrrp_instance %s has link-local addresses and no interface: keepalived drops it", quote(d.Name))
	}
	if len(d.UnicastPeers) == 0 && !d.unicast.Pos.IsZero() {
		l.Warn(d.unicast, "list the addresses of the other nodes in unicast_peer { ... }",
			"unicast is configured without a peer, so adverts are sent by multicast")
		if !d.McastSrc.IsValid() {
			d.McastSrc = d.UnicastSrc
		}
		d.UnicastSrc = netip.Addr{}
	}
	if d.UnicastSrc.IsValid() && slices.Contains(d.UnicastPeers, d.UnicastSrc) {
		l.Advise(d.unicast, "list only the other nodes' addresses in unicast_peer, and put this node's address in unicast_src_ip",
			"%s is both the source of adverts and a peer: the node would receive its own adverts", d.UnicastSrc)
	}
	if len(d.UnicastPeers) > 0 && !d.UnicastSrc.IsValid() {
		d.UnicastSrc = d.McastSrc
	}
	group := l.cfg.Global.McastGroup
	if d.family.Is6() {
		group = l.cfg.Global.McastGroup6
	}
	if d.McastGroup.IsValid() && d.McastGroup.Is6() != group.Is6() {
		l.Warn(d.name, "use a multicast address of the same family as the VIPs",
			"mcast_dst_ip %s is not of the same address family as the VIPs: %s is used", d.McastGroup, group)
		d.McastGroup = group
	}
	if !d.McastGroup.IsValid() {
		d.McastGroup = group
	}
}

// maxAdvertised is the maximum number of addresses in an advert (RFC 9568, section 5.2.5). maxAdvertised6 is
// keepalived's limit for IPv6, which keeps an advert within an Ethernet frame. As in keepalived, further
// addresses are treated as excluded ones.
const (
	maxAdvertised  = 255
	maxAdvertised6 = 89
)

// none reports whether there is no script.
func (n Notify) none() bool {
	return len(n.Lower.Args)+len(n.Master.Args)+len(n.Backup.Args)+len(n.Fault.Args)+len(n.Stop.Args)+len(n.Any.Args) == 0
}

// finishAddresses sets the interfaces of the addresses, and moves those that do not fit into an advert.
func (l *loader) finishAddresses(d *draft) {
	iface := cmp.Or(d.Interface, l.cfg.Global.DefaultIface)
	for _, list := range [][]Address{d.Addresses, d.Excluded} {
		for i := range list {
			list[i].Interface = cmp.Or(list[i].Interface, iface)
		}
	}
	most := maxAdvertised
	if d.family.Is6() {
		most = maxAdvertised6
		if d.Signing != nil {
			most = maxSigned6
		}
	}
	if len(d.Addresses) > most {
		d.Excluded = slices.Concat(d.Addresses[most:], d.Excluded)
		d.Addresses = d.Addresses[:most:most]
	}
	if len(d.Addresses)+len(d.Excluded) == 0 && !d.noVIP && d.Notify.none() {
		l.Warn(d.name, "add virtual_ipaddress { ... }, or add no_virtual_ipaddress if this is intended",
			"vrrp_instance %s has no virtual address", quote(d.Name))
	}
}
