package config

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"unicode/utf8"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/config/syntax"
	"github.com/solovip/solovip/vrrp/holding"
)

// cross checks what depends on several blocks.
func (l *loader) cross() {
	l.crossStatic()
	l.crossAddresses()
	l.crossMembers()
	l.crossVRIDs()
	l.crossNames()
	l.crossGuards()
	l.byURL.finish(l.Reader, l.cfg)
	l.crossStateful()
	l.crossClaims()
	l.crossPorts()
}

// ownerPriority is that of the node that owns the addresses (RFC 9568 section 5.2.4).
const ownerPriority = 255

// crossStatic looks for virtual addresses that are static ones on the same interface. A node would add the one and remove the other
// without end. If it starts all the same, the static address stays. Where permissions expire it must not start, because nothing would
// silence that address. An address owner may get its address from static_ipaddress.
func (l *loader) crossStatic() {
	static := map[holding.Place]bool{}
	for _, a := range l.cfg.Static.Addresses {
		static[a.Place()] = true
	}
	for _, in := range l.cfg.Instances {
		if in.Priority == ownerPriority && l.cfg.Fencing.Gate != GateLifetime {
			continue
		}
		for _, list := range [][]Address{in.Addresses, in.Excluded} {
			for i := range list {
				a, addr := &list[i], list[i].Prefix.Addr()
				if !static[holding.Place{Interface: a.Interface, Addr: addr}] {
					continue
				}
				a.Unheld = true
				f := Finding{
					Pos: a.Pos, Width: len(addr.String()), Severity: Error,
					Remedy: "remove the address from static_ipaddress or from the instance",
					Text: fmt.Sprintf("%s is also in static_ipaddress, on %s: "+
						"this host would keep the address even while another node holds the VIP", addr, a.Interface),
				}
				if l.Report.Add(f); l.cfg.Permits() {
					l.refuse(f)
				}
			}
		}
	}
}

// entry is an address with its claim and instance.
type entry struct {
	*Address
	claim, instance string
}

// crossAddresses looks for addresses that are configured more than once on an interface. If two claims held
// the same address, the one that releases it first would take it away from the other. So only one entry holds
// it, and the others are only advertised. Where permissions expire, an address must not be held on two
// interfaces either: Linux answers for it on both, and the gate lets it pass while one of them is held.
// Link-local addresses are different on each interface.
//
// The claim with the alphabetically first name holds the address. This must not depend on the order in the
// file, which may differ between nodes.
func (l *loader) crossAddresses() {
	type key struct {
		iface string
		addr  netip.Addr
	}
	everywhere := l.cfg.Permits() && l.cfg.Fencing.Gate == GateOn
	entries := make(map[key][]entry)
	var order []key
	for i := range l.cfg.Instances {
		in := &l.cfg.Instances[i]
		claim := in.Name
		if g := l.groupOf(in.Name); g != nil {
			claim = g.Name
		}
		for _, list := range [][]Address{in.Addresses, in.Excluded} {
			for j := range list {
				a := &list[j]
				if a.Unheld {
					continue
				}
				k := key{a.Interface, a.Prefix.Addr()}
				if everywhere && (k.addr.Is4() || !k.addr.IsLinkLocalUnicast()) {
					k.iface = ""
				}
				if entries[k] == nil {
					order = append(order, k)
				}
				entries[k] = append(entries[k], entry{a, claim, in.Name})
			}
		}
	}
	for _, k := range order {
		l.holdOnce(entries[k])
	}
}

// holdOnce selects the entry that holds an address. All others are marked as Unheld.
func (l *loader) holdOnce(all []entry) {
	holder := slices.MinFunc(all, func(a, b entry) int { return cmp.Compare(a.claim, b.claim) })
	for _, e := range all {
		// The kernel, and so keepalived, has an IPv4 address once for each prefix length. The shortest one has all their routes.
		if e.claim == holder.claim && e.Interface == holder.Interface && e.Prefix.Addr().Is4() && e.Prefix.Bits() < holder.Prefix.Bits() {
			holder = e
		}
	}
	for _, e := range all {
		if e.Address == holder.Address || e.claim == holder.claim && e.Interface != holder.Interface {
			continue
		}
		e.Unheld = true
		text := fmt.Sprintf("%s is given twice", e.Prefix.Addr())
		if e.Prefix != holder.Prefix {
			text += fmt.Sprintf(": %s is used", holder.Prefix)
		}
		if e.instance != holder.instance {
			text = fmt.Sprintf("%s is also in %s, at %s: that instance adds and removes the address, and this instance only "+
				"advertises it",
				e.Prefix.Addr(), quote(holder.instance), holder.Pos)
		}
		l.Report.Add(Finding{Pos: e.Pos, Width: len(e.Prefix.Addr().String()), Severity: Warning, Text: text, Remedy: "remove one of the two"})
	}
}

// crossMembers looks for virtual addresses that are also the address of a member. Where permissions expire, a
// virtual address is silent on every node that does not hold it, so the member could not be reached.
func (l *loader) crossMembers() {
	if !l.cfg.Permits() {
		return
	}
	for _, in := range l.cfg.Instances {
		for _, a := range slices.Concat(in.Addresses, in.Excluded) {
			for _, m := range slices.Concat(l.cfg.Cluster.Nodes, l.cfg.Cluster.Witnesses) {
				if m.Addr == a.Prefix.Addr() {
					f := Finding{
						Pos: a.Pos, Width: len(m.Addr.String()), Severity: Error, Remedy: "give the node a different address in the " +
							"cluster block, or remove this VIP",
						Text: fmt.Sprintf("%s is the address of %s in the cluster block: that member would be unreachable whenever "+
							"another node holds this VIP", m.Addr, m.Name),
					}
					l.Report.Add(f)
					l.refuse(f)
				}
			}
		}
	}
}

// crossVRIDs looks for two instances that would receive each other's adverts with the same VRID.
func (l *loader) crossVRIDs() {
	type router struct {
		link string
		vrid uint8
		six  bool
	}
	before := map[router][]*draft{}
	for i, d := range l.drafts {
		at := router{d.Interface, d.VRID, d.family.Is6()}
		if o := slices.IndexFunc(before[at], func(o *draft) bool { return sameAudience(d, o) }); o >= 0 {
			l.Fail(d.vrid, "give each instance on the interface a different virtual_router_id, and use the same numbers on all nodes",
				"virtual_router_id %d is used twice on %s: the instance %s already uses it", d.VRID, d.Interface,
				quote(before[at][o].Name))
			l.cfg.Instances[i].VRID = 0 // not this one's: see complete
		}
		if d.VRID != 0 {
			before[at] = append(before[at], d)
		}
	}
}

// sameAudience reports whether the adverts of two instances reach the same sockets.
func sameAudience(a, b *draft) bool {
	if (len(a.UnicastPeers) > 0) != (len(b.UnicastPeers) > 0) {
		return false
	}
	if len(a.UnicastPeers) == 0 {
		return a.McastGroup == b.McastGroup
	}
	return slices.ContainsFunc(a.UnicastPeers, func(p netip.Addr) bool { return slices.Contains(b.UnicastPeers, p) })
}

// crossNames looks for a sync group and an instance outside of it with the same name. Both
// would be claims of that name.
func (l *loader) crossNames() {
	for _, g := range l.groups {
		for _, d := range l.drafts {
			if d.Name == g.Name && !slices.Contains(g.Instances, d.Name) {
				l.Fail(g.name, "rename one of the two",
					"%s is the name of both a sync group and an instance outside that group: their names must differ", quote(g.Name))
				if l.cfg.Cluster != nil { // the members would know the claim by different names
					l.refuse(Finding{Pos: g.Pos, Text: "two resource groups have the name " + quote(g.Name)})
				}
				l.cfg.SyncGroups = slices.DeleteFunc(l.cfg.SyncGroups, func(o SyncGroup) bool { return o.Name == g.Name })
			}
		}
	}
}

// crossGuards gives a guard the name of its claim: that of the sync group, if it protects one of its instances.
func (l *loader) crossGuards() {
	for i, g := range l.cfg.Guards {
		if at := slices.IndexFunc(l.cfg.SyncGroups, func(s SyncGroup) bool { return slices.Contains(s.Instances, g.Protects) }); at >= 0 {
			l.cfg.Guards[i].Protects = l.cfg.SyncGroups[at].Name
		}
	}
}

// quorumClaims is how many claims mode quorum is known to carry: see docs/internals/scale.md.
const quorumClaims = 255

// crossClaims looks for claims of which a node could not tell the other members. It would not be heard at all then.
func (l *loader) crossClaims() {
	if l.cfg.Cluster == nil {
		return
	}
	var names []syntax.Word
	for _, g := range l.groups {
		names = append(names, g.name)
	}
	for _, d := range l.drafts {
		if l.groupOf(d.Name) == nil {
			names = append(names, d.name)
		}
	}
	if len(names) > quorumClaims && l.cfg.Permits() && l.cfg.Witness == nil {
		l.Advise(names[quorumClaims], "add a witness block, so that one lease renewal covers all VIPs, "+
			"or combine instances that can fail over together in a vrrp_sync_group",
			"in mode quorum, the permission for each resource group is renewed separately: with more than %d groups, "+
				"renewals may be too late, leaving no node with the VIPs", quorumClaims)
	}
	for i, name := range names {
		f := Finding{Pos: name.Pos, Width: 1, Severity: Error, Remedy: "use a shorter name on all nodes"}
		switch {
		case i == arbiter.MaxClaims:
			f.Text = fmt.Sprintf("a cluster can have at most %d resource groups, and this group is beyond that limit",
				arbiter.MaxClaims)
			f.Remedy = "combine instances that can fail over together in a vrrp_sync_group"
		case len(name.Text) > arbiter.MaxClaimName:
			f.Text = fmt.Sprintf("this name is %d bytes long, but the limit in a cluster is %d", len(name.Text), arbiter.MaxClaimName)
		case !utf8.ValidString(name.Text):
			f.Text, f.Remedy = "this name is not in UTF-8, but names in a cluster must be",
				"on all nodes, change the name or convert the file to UTF-8 with iconv"
		default:
			continue
		}
		l.Report.Add(f)
		l.refuse(f)
	}
}

// crossPorts looks for a port that the API would take from the mesh or from the metrics.
func (l *loader) crossPorts() {
	api, c := l.cfg.API, l.cfg.Cluster
	if api == nil || c == nil || api.Listen.Port() == 0 {
		return
	}
	// No address stands for the member's own.
	own := func(a netip.Addr) bool {
		return !a.IsValid() || slices.ContainsFunc(slices.Concat(c.Nodes, c.Witnesses), func(m Member) bool { return m.Addr == a })
	}
	clashes := func(with netip.AddrPort) bool {
		a, b := api.Listen.Addr(), with.Addr()
		return api.Listen.Port() == with.Port() && (a == b || own(a) && own(b) || a.IsUnspecified() || b.IsUnspecified())
	}
	other := "the mesh"
	if clashes(c.Metrics) {
		other = "the metrics"
	} else if !clashes(netip.AddrPortFrom(netip.Addr{}, c.MeshPort)) {
		return
	}
	f := Finding{
		Pos: api.Pos, Width: len("api"), Severity: Error,
		Text:   fmt.Sprintf("the API and %s are both configured to use the same port %d", other, api.Listen.Port()),
		Remedy: "set listen to a different port",
	}
	l.Report.Add(f)
	l.refuse(f)
}
