package gate

import (
	"bytes"
	"net/netip"
	"slices"
	"time"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"
)

// Offsets of the addresses in the headers, and other constants of the rules.
const (
	ip4Source, ip4Dest       = 12, 16 // RFC 791 section 3.1
	ip6Source, ip6Dest       = 8, 24  // RFC 8200 section 3
	arpOperation             = 6      // RFC 826, with addresses of 6 and 4 bytes
	arpSender, arpTarget     = 14, 24
	ndTarget                 = 8 // RFC 4861 sections 4.3 and 4.4
	ndSolicit, ndAdvertise   = 135, 136
	arpRequest               = 1
	ip4Bytes, ip6Bytes       = 4, 16
	nameBytes                = unix.IFNAMSIZ // of an interface name
	elementsPerMessage       = 1000          // an attribute holds up to 64 KiB, an element takes up to 60 bytes
	setVIPs, setArmed        = "vips", "armed"
	setVIPs6, setArmed6      = "vips6", "armed6"
	setVIPsLL, setArmedLL    = "vips6_link", "armed6_link"
	setHushed, setHushed6    = "hushed", "hushed6"
	setHushedLL              = "hushed6_link"
	setShared, setShared6    = "shared", "shared6"
	setSharedLL              = "shared6_link"
	hookARPInput, hookARPOut = 0, 1 // NF_ARP_IN, NF_ARP_OUT
)

// afterNAT is a priority after source translation (100). Packets whose source was translated
// to a VIP are recognised there.
const afterNAT = 300

// kind is the type of the keys in a set.
type kind uint8

const (
	ip4       kind = iota // addresses
	ip6                   // addresses other than link-local ones
	linkLocal             // interface and link-local address, because the same address may exist on several links
)

func kindOf(a netip.Addr) kind {
	switch {
	case a.Is4():
		return ip4
	case a.IsLinkLocalUnicast():
		return linkLocal
	}
	return ip6
}

// pair is the sets of one table for one kind of keys. VIPs in vips are silent unless they are also in armed or
// in shared. VIPs in shared are silent unless the unspecified address is in common: see shared_linux.go. For VIPs in hushed, only
// queries for the address are dropped. hushed is nil in tables that see no such queries.
type pair struct {
	vips, armed, shared, hushed *nftables.Set
	common                      *nftables.Set // the armed set whose keys are plain addresses of this family
	kind                        kind
}

// chain is a chain with its rules.
type chain struct {
	chain *nftables.Chain
	rules [][]expr.Any
}

// layout is everything that a gate creates in the kernel, except the elements of the sets.
type layout struct {
	tables []*nftables.Table
	pairs  []pair
	chains []chain
	intact []listing // how the kernel lists each of the chains; set once by Open
}

// newLayout describes the two tables.
//
// Guarded VIPs: An incoming ARP packet is dropped only if it is a request for a VIP from a host that does not have a
// VIP as its own address. An outgoing ARP packet is dropped if its sender address is the VIP. So this host can still
// resolve the VIP while another node holds it, and sees the announcement of the new holder. Neighbour discovery is
// treated in the same way: incoming solicitations and outgoing advertisements are dropped.
//
// Hushed VIPs: Only incoming queries are dropped, and only in hooks that see packets for this host itself,
// because this applies permanently on every standby. So traffic that the host bridges for its guests is not
// affected. Packets sent to a VIP on lo still arrive, as needed on a real server of IPVS.
//
// Incoming packets are dropped in prerouting at the raw priority. That is before conntrack, destination
// translation (dstnat, -100), IPVS (input, just before srcnat) and firewall rules. An accept in another table
// ends only that table's chain, so it does not bypass this one. Outgoing packets are dropped in output, and
// again in postrouting after source translation (100). Only there do the replies of containers and of IPVS's
// real servers (forward, 100) have the VIP as their source.
func newLayout(name string) *layout {
	inet := &nftables.Table{Name: name, Family: nftables.TableFamilyINet}
	arp := &nftables.Table{Name: name, Family: nftables.TableFamilyARP}
	v4 := newPair(inet, 1, setVIPs, setArmed, setShared, "", ip4)
	v6 := newPair(inet, 5, setVIPs6, setArmed6, setShared6, setHushed6, ip6)
	ll := newPair(inet, 9, setVIPsLL, setArmedLL, setSharedLL, setHushedLL, linkLocal)
	ll.common = v6.armed
	a4 := newPair(arp, 13, setVIPs, setArmed, setShared, setHushed, ip4)

	const iif, oif = expr.MetaKeyIIFNAME, expr.MetaKeyOIFNAME
	sources := slices.Concat(
		shortcuts(v4, network(ip4Source, ip4Bytes)),
		drop(v4, isFamily(unix.NFPROTO_IPV4), network(ip4Source, ip4Bytes)),
		drop(v6, isFamily(unix.NFPROTO_IPV6), network(ip6Source, ip6Bytes)),
		drop(ll, isFamily(unix.NFPROTO_IPV6), on(oif, network(ip6Source, ip6Bytes))...),
	)
	return &layout{
		tables: []*nftables.Table{inet, arp},
		pairs:  []pair{v4, v6, ll, a4},
		chains: []chain{
			{baseChain(inet, "prerouting", nftables.ChainHookPrerouting, *nftables.ChainPriorityRaw), slices.Concat(
				shortcuts(v4, network(ip4Dest, ip4Bytes)),
				drop(v4, isFamily(unix.NFPROTO_IPV4), network(ip4Dest, ip4Bytes)),
				drop(v6, isFamily(unix.NFPROTO_IPV6), network(ip6Dest, ip6Bytes)),
				drop(ll, isFamily(unix.NFPROTO_IPV6), on(iif, network(ip6Dest, ip6Bytes))...),
				onlyICMPv6(),
				drop(v6, isND(ndSolicit), transport(ndTarget, ip6Bytes)),
				drop(ll, isND(ndSolicit), on(iif, transport(ndTarget, ip6Bytes))...),
			)},
			{baseChain(inet, "input", nftables.ChainHookInput, *nftables.ChainPriorityRaw), slices.Concat(
				onlyICMPv6(),
				hush(v6, isND(ndSolicit), transport(ndTarget, ip6Bytes)),
				hush(ll, isND(ndSolicit), on(iif, transport(ndTarget, ip6Bytes))...),
			)},
			{baseChain(inet, "output", nftables.ChainHookOutput, *nftables.ChainPriorityRaw), slices.Concat(sources,
				onlyICMPv6(),
				drop(v6, isND(ndAdvertise), transport(ndTarget, ip6Bytes)),
				drop(ll, isND(ndAdvertise), on(oif, transport(ndTarget, ip6Bytes))...),
			)},
			{baseChain(inet, "postrouting", nftables.ChainHookPostrouting, afterNAT), sources},
			sharedDeadline(v4),
			{baseChain(arp, "input", nftables.ChainHookRef(hookARPInput), 0), slices.Concat(
				drop(a4, isRequestNotFrom(a4.vips), network(arpTarget, ip4Bytes)),
				hush(a4, isRequestNotFrom(a4.hushed), network(arpTarget, ip4Bytes)),
			)},
			{baseChain(arp, "output", nftables.ChainHookRef(hookARPOut), 0), slices.Concat(
				drop(a4, nil, network(arpSender, ip4Bytes)),
			)},
		},
	}
}

// newPair describes the sets. IDs must be unique within a transaction; the pair uses those from id on.
//
// No set has the flag for concatenations. Only sets of ranges need it, and Linux refuses it before 5.6.
func newPair(t *nftables.Table, id uint32, vips, armed, shared, hushed string, k kind) pair {
	typ := map[kind]nftables.SetDatatype{
		ip4: nftables.TypeIPAddr, ip6: nftables.TypeIP6Addr,
		linkLocal: nftables.MustConcatSetType(nftables.TypeIFName, nftables.TypeIP6Addr),
	}[k]
	p := pair{
		vips:   &nftables.Set{Table: t, ID: id, Name: vips, KeyType: typ},
		armed:  &nftables.Set{Table: t, ID: id + 1, Name: armed, KeyType: typ, HasTimeout: true},
		shared: &nftables.Set{Table: t, ID: id + 3, Name: shared, KeyType: typ},
		kind:   k,
	}
	p.common = p.armed
	if hushed != "" {
		p.hushed = &nftables.Set{Table: t, ID: id + 2, Name: hushed, KeyType: typ}
	}
	return p
}

func baseChain(t *nftables.Table, name string, hook *nftables.ChainHook, prio nftables.ChainPriority) *nftables.Chain {
	accept := nftables.ChainPolicyAccept
	return &nftables.Chain{
		Table: t, Name: name, Hooknum: hook, Priority: &prio,
		Type: nftables.ChainTypeFilter, Policy: &accept,
	}
}

// drop returns the rules for guarded VIPs: one for those with a deadline of their own, and one for those that share one.
func drop(p pair, match []expr.Any, load ...expr.Any) [][]expr.Any {
	address := *load[len(load)-1].(*expr.Payload) //nolint:forcetypeassert // each key ends with the address
	return [][]expr.Any{
		dropUnlessArmed(p.vips, p, match, load),
		slices.Concat(match, load, []expr.Any{isIn(p.shared)}, dropAfterSharedDeadline(p, address)),
	}
}

// dropAfterSharedDeadline drops the packet unless the unspecified address is armed. It makes that key from any address in the packet.
func dropAfterSharedDeadline(p pair, address expr.Payload) []expr.Any {
	address.DestRegister = 1
	zero := make([]byte, address.Len)
	unspecified := &expr.Bitwise{SourceRegister: 1, DestRegister: 1, Len: address.Len, Mask: zero, Xor: zero}
	return []expr.Any{&address, unspecified, notIn(p.common), &expr.Verdict{Kind: expr.VerdictDrop}}
}

// hush returns the rule for hushed VIPs. Those that share a deadline are guarded, too, so they need no second one.
func hush(p pair, match []expr.Any, load ...expr.Any) [][]expr.Any {
	return [][]expr.Any{dropUnlessArmed(p.hushed, p, match, load)}
}

// dropUnlessArmed returns a rule that applies match, loads the key, and drops the packet if the key is in set
// but has no deadline.
func dropUnlessArmed(set *nftables.Set, p pair, match, load []expr.Any) []expr.Any {
	return slices.Concat(match, load, []expr.Any{isIn(set), notIn(p.armed), notIn(p.shared), &expr.Verdict{Kind: expr.VerdictDrop}})
}

// isIn matches if the loaded key is in the set.
func isIn(set *nftables.Set) *expr.Lookup {
	return &expr.Lookup{SourceRegister: 1, SetName: set.Name, SetID: set.ID}
}

// notIn matches if the loaded key is not in the set.
func notIn(set *nftables.Set) *expr.Lookup {
	return &expr.Lookup{SourceRegister: 1, SetName: set.Name, SetID: set.ID, Invert: true}
}

// on loads the interface name and the address into consecutive registers, which is the key of kind linkLocal.
func on(iface expr.MetaKey, addr *expr.Payload) []expr.Any {
	addr.DestRegister = 2 // register 1 has 16 bytes, so this is next to it
	return []expr.Any{&expr.Meta{Key: iface, Register: 1}, addr}
}

func network(offset, length uint32) *expr.Payload {
	return &expr.Payload{DestRegister: 1, Base: expr.PayloadBaseNetworkHeader, Offset: offset, Len: length}
}

func transport(offset, length uint32) *expr.Payload {
	return &expr.Payload{DestRegister: 1, Base: expr.PayloadBaseTransportHeader, Offset: offset, Len: length}
}

func equals(value ...byte) *expr.Cmp {
	return &expr.Cmp{Op: expr.CmpOpEq, Register: 1, Data: value}
}

func isFamily(nfproto byte) []expr.Any {
	return []expr.Any{&expr.Meta{Key: expr.MetaKeyNFPROTO, Register: 1}, equals(nfproto)}
}

// isND matches one type of neighbour discovery message.
func isND(icmpType byte) []expr.Any {
	return append(isFamily(unix.NFPROTO_IPV6),
		&expr.Meta{Key: expr.MetaKeyL4PROTO, Register: 1}, equals(unix.IPPROTO_ICMPV6),
		transport(0, 1), equals(icmpType))
}

// isRequestNotFrom matches ARP requests whose sender address is not in the set.
func isRequestNotFrom(vips *nftables.Set) []expr.Any {
	return []expr.Any{
		network(arpOperation, 2), equals(0, arpRequest),
		network(arpSender, ip4Bytes),
		notIn(vips),
	}
}

// install queues the commands that replace all tables of these names by the layout, with empty sets.
func (l *layout) install(c *nftables.Conn) error {
	for _, t := range l.tables {
		c.AddTable(t) // so that the deletion cannot fail
		c.DelTable(t)
		c.AddTable(t)
	}
	if err := l.addSets(c); err != nil {
		return err
	}
	l.addChains(c)
	return nil
}

func (l *layout) addSets(c *nftables.Conn) error {
	for _, p := range l.pairs {
		for _, s := range []*nftables.Set{p.vips, p.armed, p.shared, p.hushed} {
			if s == nil {
				continue
			}
			if err := c.AddSet(s, nil); err != nil {
				return err
			}
		}
	}
	return nil
}

func (l *layout) addChains(c *nftables.Conn) {
	for _, ch := range l.chains {
		c.AddChain(ch.chain) // before any rule goes to it
	}
	for _, ch := range l.chains {
		for _, exprs := range ch.rules {
			c.AddRule(&nftables.Rule{Table: ch.chain.Table, Chain: ch.chain, Exprs: exprs})
		}
	}
}

// elements returns elements for those addresses that are of the pair's kind, in portions that fit into one
// message. A timeout of zero means none.
func (p pair) elements(addrs []netip.Addr, timeout func(netip.Addr) time.Duration) [][]nftables.SetElement {
	var all [][]nftables.SetElement
	for _, a := range addrs {
		if kindOf(a) != p.kind {
			continue
		}
		if len(all) == 0 || len(all[len(all)-1]) == elementsPerMessage {
			all = append(all, nil)
		}
		last := &all[len(all)-1]
		*last = append(*last, nftables.SetElement{Key: p.kind.key(a), Timeout: timeout(a)})
	}
	return all
}

// key returns the set element for an address.
func (k kind) key(a netip.Addr) []byte {
	if k != linkLocal {
		return a.AsSlice()
	}
	key := make([]byte, nameBytes, nameBytes+ip6Bytes)
	copy(key, a.Zone())
	return append(key, a.AsSlice()...)
}

// addr returns the address of a set element, or false if the element is not valid for the kind.
func (k kind) addr(key []byte) (netip.Addr, bool) {
	if k != linkLocal {
		return netip.AddrFromSlice(key)
	}
	if len(key) != nameBytes+ip6Bytes {
		return netip.Addr{}, false
	}
	a, ok := netip.AddrFromSlice(key[nameBytes:])
	return a.WithZone(string(bytes.TrimRight(key[:nameBytes], "\x00"))), ok
}
