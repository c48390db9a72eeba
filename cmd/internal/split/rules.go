package split

import (
	"encoding/binary"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"
)

// tableName is the name of our tables. One is in the family inet, one in netdev.
const tableName = "solovip_split"

// first is the priority of our chains. They run before anything else that may see a packet.
const first = -500

// Offsets in the headers.
const (
	ip4Source, ip4Dest   = 12, 16 // RFC 791 section 3.1
	ip6Source, ip6Dest   = 8, 24  // RFC 8200 section 3
	arpSender, arpTarget = 14, 24 // RFC 826, with addresses of 6 and 4 bytes
	arpTargetMAC         = 18
	etherSource          = 6
	ndFirst, ndLast      = 133, 137
)

// term is a rule or a part of one, both as nft writes it and as the kernel needs it.
type term struct {
	text  string
	exprs []expr.Any
}

// rule combines terms into a rule.
func rule(verdict expr.VerdictKind, terms ...term) term {
	var r term
	for _, t := range terms {
		if t.text != "" {
			r.text += t.text + " "
		}
		r.exprs = append(r.exprs, t.exprs...)
	}
	r.text += map[expr.VerdictKind]string{expr.VerdictDrop: "drop", expr.VerdictAccept: "accept"}[verdict]
	r.exprs = append(r.exprs, &expr.Verdict{Kind: verdict})
	return r
}

// table is one of our tables with its content.
type table struct {
	*nftables.Table
	sets   []set
	chains []chain
}

// set has addresses of one family. Each address expires when the cut's time is over.
type set struct {
	*nftables.Set
	typ   string
	addrs []element
}

// element is an address, both as nft writes it and as the kernel needs it.
type element struct {
	text string
	key  []byte
}

type chain struct {
	*nftables.Chain
	text  string
	rules []term
}

// end is one end of a direction. It says where the peer's address is in incoming or outgoing packets.
type end struct {
	name     string // part of the names of the sets
	ip4, ip6 term
	arp      term
	byMAC    []term // the rules at the link layer for the MAC addresses
}

func ends() map[Way]end {
	isARP := term{"meta protocol arp", protocol(unix.ETH_P_ARP)}
	isIP6 := term{exprs: protocol(unix.ETH_P_IPV6)} // nft writes no text for this
	arpToMAC := term{"arp daddr ether @tomac", append(protocol(unix.ETH_P_ARP), inSet(arpTargetMAC, macLength, "tomac")...)}
	return map[Way]end{
		In: {
			"from",
			address("ip saddr @from4", unix.NFPROTO_IPV4, ip4Source, 4, "from4"),
			address("ip6 saddr @from6", unix.NFPROTO_IPV6, ip6Source, 16, "from6"),
			arp("arp saddr ip @from4", arpSender, "from4"),
			[]term{rule(expr.VerdictDrop, isARP, fromMAC()), rule(expr.VerdictDrop, isIP6, neighbours(), fromMAC())},
		},
		Out: {
			"to",
			address("ip daddr @to4", unix.NFPROTO_IPV4, ip4Dest, 4, "to4"),
			address("ip6 daddr @to6", unix.NFPROTO_IPV6, ip6Dest, 16, "to6"),
			arp("arp daddr ip @to4", arpTarget, "to4"),
			// Not by the Ethernet header: nft 1.0 lists such a rule at egress in a form that it cannot load again.
			[]term{rule(expr.VerdictDrop, arpToMAC)},
		},
	}
}

// tables returns the tables that the cut adds to the kernel.
func (c Cut) tables() []table {
	inet := table{Table: &nftables.Table{Name: tableName, Family: nftables.TableFamilyINet}}
	link := table{Table: &nftables.Table{Name: tableName, Family: nftables.TableFamilyNetdev}}
	hooks := map[Way][2]*nftables.ChainHook{
		In:  {nftables.ChainHookInput, nftables.ChainHookIngress},
		Out: {nftables.ChainHookOutput, nftables.ChainHookEgress},
	}
	names := map[Way][2]string{In: {"input", "ingress"}, Out: {"output", "egress"}}
	for _, way := range []Way{In, Out} {
		if c.Way != Both && c.Way != way {
			continue
		}
		e := ends()[way]
		inet.sets = append(inet.sets, sets(inet.Table, e.name, c.ipPeers(way))...)
		peers := []term{e.ip4, e.ip6}
		if way == In && len(c.MACs) > 0 { // an outgoing packet has no Ethernet header yet
			inet.sets = append(inet.sets, c.macSet(inet.Table, e.name))
			peers = append(peers, fromMAC())
		}
		inet.add(names[way][0], hooks[way][0], "", c.ipRules(peers))
		if !c.drops(ARP) {
			continue
		}
		link.sets = append(link.sets, sets(link.Table, e.name, c.linkPeers(way))...)
		if len(c.MACs) > 0 {
			link.sets = append(link.sets, c.macSet(link.Table, e.name))
		}
		for _, device := range c.Links {
			link.add(names[way][1], hooks[way][1], device, c.linkRules(e))
		}
	}
	if len(link.chains) == 0 {
		return []table{inet}
	}
	return []table{inet, link}
}

// add adds a base chain. In the family netdev a chain belongs to a device.
func (t *table) add(name string, hook *nftables.ChainHook, device string, rules []term) {
	accept, priority := nftables.ChainPolicyAccept, nftables.ChainPriority(first)
	on, chainName := "", name
	if device != "" {
		on, chainName = fmt.Sprintf(" device %q", device), name+"_"+clean(device)
	}
	t.chains = append(t.chains, chain{
		Chain: &nftables.Chain{
			Table: t.Table, Name: chainName, Type: nftables.ChainTypeFilter, Hooknum: hook, Priority: &priority,
			Policy: &accept, Device: device,
		},
		text:  fmt.Sprintf("type filter hook %s%s priority %d; policy accept;", name, on, first),
		rules: rules,
	})
}

// clean turns an interface's name into a valid part of a chain's name.
func clean(device string) string {
	return strings.Map(func(r rune) rune {
		if r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' {
			return r
		}
		return '_'
	}, device)
}

// ipPeers returns the addresses that are cut off at the IP layer. Adverts go to everybody by multicast, so outgoing
// ones can only be dropped for all receivers.
func (c Cut) ipPeers(way Way) []netip.Addr {
	addrs := slices.Clone(c.Peers)
	dropsAdverts := c.drops(VRRP) || c.drops(IP)
	if way == Out && dropsAdverts && !c.KeepAdverts {
		// RFC 9568 section 5.1.
		addrs = append(addrs, netip.AddrFrom4([4]byte{224, 0, 0, 18}), netip.MustParseAddr("ff02::12"))
		addrs = append(addrs, c.Groups...)
	}
	return addrs
}

// linkPeers returns the addresses that are cut off at the link layer. An outgoing neighbour solicitation goes to the
// multicast group of its target (RFC 4291 section 2.7.1).
func (c Cut) linkPeers(way Way) []netip.Addr {
	addrs := slices.Clone(c.Peers)
	for _, p := range c.Peers {
		if p.Is6() && way == Out {
			group, of := netip.MustParseAddr("ff02::1:ff00:0").As16(), p.As16()
			copy(group[13:], of[13:])
			addrs = append(addrs, netip.AddrFrom16(group))
		}
	}
	return addrs
}

// ipRules returns the rules of one direction at the IP layer. The verdict accept only ends our own chain.
func (c Cut) ipRules(peers []term) []term {
	var rules []term
	for _, p := range c.SSH {
		rules = append(rules, rule(expr.VerdictAccept, port(unix.IPPROTO_TCP, 2, p)), rule(expr.VerdictAccept, port(unix.IPPROTO_TCP, 0, p)))
	}
	var what []term
	if c.drops(VRRP) {
		what = append(what, term{"meta l4proto 112", layer4(112)})
	}
	if c.drops(Mesh) {
		for _, proto := range []byte{unix.IPPROTO_TCP, unix.IPPROTO_UDP} {
			what = append(what, port(proto, 0, c.MeshPort), port(proto, 2, c.MeshPort))
		}
	}
	if c.drops(Witness) {
		for _, p := range c.WitnessPorts {
			what = append(what, port(unix.IPPROTO_TCP, 0, p), port(unix.IPPROTO_TCP, 2, p))
		}
	}
	for _, w := range what {
		for _, peer := range peers {
			rules = append(rules, rule(expr.VerdictDrop, peer, w))
		}
	}
	if c.drops(IP) {
		isIP6 := term{exprs: family(unix.NFPROTO_IPV6)} // nft writes no text for this
		rules = append(rules, rule(expr.VerdictAccept, isIP6, neighbours()))
		for _, peer := range peers {
			rules = append(rules, rule(expr.VerdictDrop, peer))
		}
	}
	return rules
}

// linkRules returns the rules of one direction at the link layer. They are not in the family arp, because packet
// sockets bypass it.
func (c Cut) linkRules(e end) []term {
	isIP6 := term{exprs: protocol(unix.ETH_P_IPV6)} // nft writes no text for this
	onLink := term{e.ip6.text, e.ip6.exprs[2:]}     // without the check of the family, which does not exist here
	rules := []term{
		rule(expr.VerdictDrop, e.arp),
		rule(expr.VerdictDrop, isIP6, neighbours(), onLink),
	}
	if len(c.MACs) > 0 {
		rules = append(rules, e.byMAC...)
	}
	return rules
}

// macSet returns the set of MAC addresses of one direction.
func (c Cut) macSet(t *nftables.Table, name string) set {
	macs := set{&nftables.Set{Table: t, Name: name + "mac", KeyType: nftables.TypeEtherAddr, HasTimeout: true}, "ether_addr", nil}
	for _, mac := range c.MACs {
		macs.add(element{mac.String(), mac})
	}
	return macs
}

func (s *set) add(e element) {
	if !slices.ContainsFunc(s.addrs, func(other element) bool { return other.text == e.text }) {
		s.addrs = append(s.addrs, e)
	}
}

// sets returns the sets of one direction.
func sets(t *nftables.Table, name string, addrs []netip.Addr) []set {
	four := set{&nftables.Set{Table: t, Name: name + "4", KeyType: nftables.TypeIPAddr, HasTimeout: true}, "ipv4_addr", nil}
	six := set{&nftables.Set{Table: t, Name: name + "6", KeyType: nftables.TypeIP6Addr, HasTimeout: true}, "ipv6_addr", nil}
	for _, a := range addrs {
		if a.Is4() {
			four.add(element{a.String(), a.AsSlice()})
		} else {
			six.add(element{a.String(), a.AsSlice()})
		}
	}
	return []set{four, six}
}

// address matches packets of a family whose address at this offset is in a set.
func address(text string, proto byte, offset, length uint32, set string) term {
	return term{text, append(family(proto), inSet(offset, length, set)...)}
}

func family(proto byte) []expr.Any {
	return []expr.Any{&expr.Meta{Key: expr.MetaKeyNFPROTO, Register: 1}, equals(proto)}
}

// fromMAC matches incoming frames from one of the cut's MAC addresses.
func fromMAC() term {
	return term{"ether saddr @frommac", []expr.Any{
		&expr.Meta{Key: expr.MetaKeyIIFTYPE, Register: 1},
		equals(binary.NativeEndian.AppendUint16(nil, unix.ARPHRD_ETHER)...),
		&expr.Payload{DestRegister: 1, Base: expr.PayloadBaseLLHeader, Offset: etherSource, Len: macLength},
		&expr.Lookup{SourceRegister: 1, SetName: "frommac"},
	}}
}

func arp(text string, offset uint32, set string) term {
	return term{text, append(protocol(unix.ETH_P_ARP), inSet(offset, 4, set)...)}
}

func inSet(offset, length uint32, set string) []expr.Any {
	return []expr.Any{
		&expr.Payload{DestRegister: 1, Base: expr.PayloadBaseNetworkHeader, Offset: offset, Len: length},
		&expr.Lookup{SourceRegister: 1, SetName: set},
	}
}

func equals(value ...byte) expr.Any {
	return &expr.Cmp{Op: expr.CmpOpEq, Register: 1, Data: value}
}

func protocol(etherType uint16) []expr.Any {
	return []expr.Any{&expr.Meta{Key: expr.MetaKeyPROTOCOL, Register: 1}, equals(binary.BigEndian.AppendUint16(nil, etherType)...)}
}

func layer4(proto byte) []expr.Any {
	return []expr.Any{&expr.Meta{Key: expr.MetaKeyL4PROTO, Register: 1}, equals(proto)}
}

// port matches a source port, at offset 0, or a destination port, at offset 2.
func port(proto byte, offset uint32, number uint16) term {
	which := map[uint32]string{0: "sport", 2: "dport"}[offset]
	name := map[byte]string{unix.IPPROTO_TCP: "tcp", unix.IPPROTO_UDP: "udp"}[proto]
	return term{
		fmt.Sprintf("%s %s %d", name, which, number),
		append(layer4(proto),
			&expr.Payload{DestRegister: 1, Base: expr.PayloadBaseTransportHeader, Offset: offset, Len: 2},
			equals(binary.BigEndian.AppendUint16(nil, number)...)),
	}
}

// neighbours matches neighbour and router discovery (RFC 4861 section 4).
func neighbours() term {
	return term{
		fmt.Sprintf("icmpv6 type %d-%d", ndFirst, ndLast),
		append(layer4(unix.IPPROTO_ICMPV6),
			&expr.Payload{DestRegister: 1, Base: expr.PayloadBaseTransportHeader, Len: 1},
			&expr.Cmp{Op: expr.CmpOpGte, Register: 1, Data: []byte{ndFirst}},
			&expr.Cmp{Op: expr.CmpOpLte, Register: 1, Data: []byte{ndLast}}),
	}
}

// Text returns the cut's rules in nft's format, which nft can also read.
func (c Cut) Text() string {
	var b strings.Builder
	for _, t := range c.tables() {
		family := map[nftables.TableFamily]string{nftables.TableFamilyINet: "inet", nftables.TableFamilyNetdev: "netdev"}[t.Family]
		fmt.Fprintf(&b, "table %s %s {\n", family, t.Name)
		for _, s := range t.sets {
			fmt.Fprintf(&b, "\tset %s {\n\t\ttype %s\n\t\tflags timeout\n%s\t}\n\n", s.Name, s.typ, s.elements(c))
		}
		for i, ch := range t.chains {
			if i > 0 {
				b.WriteString("\n")
			}
			fmt.Fprintf(&b, "\tchain %s {\n\t\t%s\n", ch.Name, ch.text)
			for _, r := range ch.rules {
				fmt.Fprintf(&b, "\t\t%s\n", r.text)
			}
			b.WriteString("\t}\n")
		}
		b.WriteString("}\n")
	}
	return b.String()
}

func (s set) elements(c Cut) string {
	if len(s.addrs) == 0 {
		return ""
	}
	words := make([]string, len(s.addrs))
	for i, a := range s.addrs {
		words[i] = fmt.Sprintf("%s timeout %s", a.text, span(c.For))
	}
	return "\t\telements = { " + strings.Join(words, ",\n\t\t\t     ") + " }\n"
}
