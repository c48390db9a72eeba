package vmac

import (
	"errors"
	"net"
	"slices"

	"github.com/google/nftables"
	"github.com/google/nftables/binaryutil"
	"github.com/google/nftables/expr"
	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/internal/host/nftcheck"
)

// table is the name of the nftables table.
const table = "solovip_vmac"

// hush stops the kernel from sending IGMP and MLD reports and router solicitations from interfaces with a virtual
// MAC. They would make switches look for the virtual MAC at a standby until the holder sends again. VRRP's
// multicast group needs no report: switches forward link-local multicast to all ports (RFC 4541 section 2.1.2).
func (k *Keeper) hush() {
	var names, lent []nftables.SetElement
	for _, l := range k.state.Links {
		if l.MAC != "" {
			names, lent = append(names, element(l.Name, nil)), append(lent, k.lent[l.Name]...)
		}
	}
	err := k.install(names, lent)
	if err != nil && !k.failed {
		k.Log.Warn("the nftables rules for use_vmac cannot be set: switches may learn the virtual MAC address on a backup's port for a moment", "err", err)
	}
	k.hushed, k.failed = len(names) > 0, err != nil
}

// hushLent stops an interface from answering for the link-local addresses of its base. Otherwise a neighbour that asks for a
// standby, or pings all hosts, would get an answer from the virtual MAC.
func (k *Keeper) hushLent(iface string, addrs []netlink.Addr) {
	var now []nftables.SetElement
	for _, a := range addrs {
		now = append(now, element(iface, a.IP))
	}
	before := k.lent[iface]
	if slices.EqualFunc(before, now, func(a, b nftables.SetElement) bool { return slices.Equal(a.Key, b.Key) }) {
		return
	}
	k.lent[iface] = now
	if k.failed || len(before) > 0 || errors.Join(k.rules.SetAddElements(lentSet(table), now), k.rules.Flush()) != nil {
		k.hush() // which takes longer with hundreds of interfaces
	}
}

// element returns the element of a set for the name of an interface, which an address may follow.
func element(iface string, addr net.IP) nftables.SetElement {
	name := make([]byte, unix.IFNAMSIZ)
	copy(name, iface)
	return nftables.SetElement{Key: append(name, addr...)}
}

// lentSet returns the set of interfaces with the addresses that they have got from their bases.
func lentSet(table string) *nftables.Set {
	return &nftables.Set{
		Table: &nftables.Table{Name: table, Family: nftables.TableFamilyINet}, Name: "lent",
		KeyType: nftables.MustConcatSetType(nftables.TypeIFName, nftables.TypeIP6Addr),
	}
}

// namesPerMessage is how many elements of a set fit into a netlink attribute, which has 64 KiB at most.
const namesPerMessage = 1024

// install replaces the table by one for the interfaces with these names. Without names it only removes the table.
func (k *Keeper) install(names, lent []nftables.SetElement) (err error) {
	if k.rules == nil {
		if k.rules, err = nftables.New(nftables.AsLasting()); err != nil { // closing a connection can take seconds, because it waits for the kernel to clean up
			return err
		}
	}
	return errors.Join(queue(k.rules, table, names, lent), nftcheck.First(k.rules.Flush()))
}

// Missing returns why this kernel refuses the nftables rules for interfaces with a virtual MAC. It returns nil if it accepts them,
// or if this process lacks the permission to ask. It changes nothing.
func Missing() error {
	return nftcheck.Run(nftcheck.Step{
		Needs: "nftables rules with sets in the family inet (CONFIG_NF_TABLES_INET; before Linux 5.7: the module nf_tables_set)",
		Queue: func(c *nftables.Conn) error {
			return queue(c, nftcheck.Table, []nftables.SetElement{element("lo", nil)}, []nftables.SetElement{element("lo", net.IPv6loopback)})
		},
	})
}

// queue adds the commands of install for a table of this name.
func queue(c *nftables.Conn, table string, names, lent []nftables.SetElement) error {
	addresses := lentSet(table)
	t := addresses.Table
	c.AddTable(t) // so that DelTable does not fail
	c.DelTable(t)
	if len(names) == 0 {
		return nil
	}
	c.AddTable(t)
	set := &nftables.Set{Table: t, Name: "interfaces", KeyType: nftables.TypeIFName, KeyByteOrder: binaryutil.NativeEndian}
	err := errors.Join(c.AddSet(set, nil), c.AddSet(addresses, nil))
	for some := range slices.Chunk(lent, namesPerMessage) {
		err = errors.Join(err, c.SetAddElements(addresses, some))
	}
	for some := range slices.Chunk(names, namesPerMessage) {
		err = errors.Join(err, c.SetAddElements(set, some))
	}
	chain := c.AddChain(&nftables.Chain{Table: t, Name: "output", Type: nftables.ChainTypeFilter, Hooknum: nftables.ChainHookOutput, Priority: nftables.ChainPriorityFilter})
	from := []expr.Any{&expr.Meta{Key: expr.MetaKeyOIFNAME, Register: 1}, &expr.Lookup{SourceRegister: 1, SetName: set.Name, SetID: set.ID}}
	c.AddRule(&nftables.Rule{Table: t, Chain: chain, Exprs: says(from, unix.IPPROTO_IGMP)})
	for _, kind := range []byte{131, 132, 133, 143} { // MLD reports and done, router solicitation
		c.AddRule(&nftables.Rule{Table: t, Chain: chain, Exprs: says(from, unix.IPPROTO_ICMPV6, kind)})
	}
	deafen(c, set, addresses)
	return err
}

// deafen adds the rules for what must not reach these interfaces.
func deafen(c *nftables.Conn, interfaces, lent *nftables.Set) {
	t := lent.Table
	chain := c.AddChain(&nftables.Chain{Table: t, Name: "input", Type: nftables.ChainTypeFilter, Hooknum: nftables.ChainHookInput, Priority: nftables.ChainPriorityFilter})
	name := &expr.Meta{Key: expr.MetaKeyIIFNAME, Register: 1}
	to := []expr.Any{name, &expr.Lookup{SourceRegister: 1, SetName: interfaces.Name, SetID: interfaces.ID}}
	multicast := []expr.Any{
		&expr.Meta{Key: expr.MetaKeyNFPROTO, Register: 1}, &expr.Cmp{Op: expr.CmpOpEq, Register: 1, Data: []byte{unix.NFPROTO_IPV6}},
		&expr.Payload{DestRegister: 1, Base: expr.PayloadBaseNetworkHeader, Offset: 24, Len: 1}, &expr.Cmp{Op: expr.CmpOpEq, Register: 1, Data: []byte{0xff}},
	}
	forLent := []expr.Any{
		name, &expr.Payload{DestRegister: 2, Base: expr.PayloadBaseTransportHeader, Offset: 8, Len: net.IPv6len}, // the target: RFC 4861 section 4.3
		&expr.Lookup{SourceRegister: 1, SetName: lent.Name, SetID: lent.ID},
	}
	for _, rule := range [][]expr.Any{
		says(to, unix.IPPROTO_ICMPV6, 134),                                // a router advertisement would bring an address that all nodes have
		says(slices.Concat(to, multicast), unix.IPPROTO_ICMPV6, 128),      // a ping of all hosts
		says(slices.Concat(multicast, forLent), unix.IPPROTO_ICMPV6, 135), // a neighbour solicitation: the base answers it
	} {
		c.AddRule(&nftables.Rule{Table: t, Chain: chain, Exprs: rule})
	}
}

// auditRules makes the table again if that has failed, or if somebody has removed it, as `nft flush ruleset` does.
func (k *Keeper) auditRules() {
	if !k.hushed {
		return
	}
	if k.failed {
		k.hush()
		return
	}
	if _, err := k.rules.ListTableOfFamily(table, nftables.TableFamilyINet); errors.Is(err, unix.ENOENT) {
		if k.hush(); !k.failed {
			k.Mended(table, "the nftables table for use_vmac had been removed")
		}
	}
}

// says returns expressions that drop packets of a protocol or, with first, only those that begin with this byte.
func says(match []expr.Any, protocol byte, first ...byte) []expr.Any {
	all := append(slices.Clip(match), &expr.Meta{Key: expr.MetaKeyL4PROTO, Register: 1}, &expr.Cmp{Op: expr.CmpOpEq, Register: 1, Data: []byte{protocol}})
	if len(first) > 0 {
		all = append(all, &expr.Payload{DestRegister: 1, Base: expr.PayloadBaseTransportHeader, Len: 1}, &expr.Cmp{Op: expr.CmpOpEq, Register: 1, Data: first})
	}
	return append(all, &expr.Verdict{Kind: expr.VerdictDrop})
}
