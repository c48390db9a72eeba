package routing

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/vrrp/holding"
)

// errThere means that the kernel has exactly this item already.
var errThere = errors.New("the address, route or rule already exists")

// kernel adds and removes addresses, routes and rules.
type kernel struct {
	*netlink.Handle
	promote func(netlink.Link) error
}

// addAddress adds an address with unlimited lifetime. It returns errThere if the address exists. undo removes it,
// whatever name its interface has by then.
func (k kernel) addAddress(a holding.Address) (undo func() error, err error) {
	link, err := k.LinkByName(a.Interface)
	if err != nil {
		return nil, err
	}
	undo = func() error {
		renamed := a
		renamed.Label = "" // the kernel renames it, too
		return k.deleteAddress(link, renamed)
	}
	return undo, explain(k.AddrAdd(link, address(a)))
}

// keepForEver gives an address an unlimited lifetime, without removing it.
func (k kernel) keepForEver(a holding.Address) error {
	link, err := k.LinkByName(a.Interface)
	if err != nil {
		return err
	}
	return k.AddrReplace(link, address(a))
}

// expires reports whether the place has an address with a limited lifetime, as each virtual one has.
func (k kernel) expires(at holding.Place) bool {
	link, err := k.LinkByName(at.Interface)
	if err != nil {
		return false
	}
	all, _ := k.AddrList(link, netlink.FAMILY_ALL) // the next change asks again
	return slices.ContainsFunc(all, func(a netlink.Addr) bool { return a.IP.Equal(ip(at.Addr)) && a.Flags&unix.IFA_F_PERMANENT == 0 })
}

// firstAddress returns the first IPv4 address of an interface that reaches beyond its link; invalid: there is none.
func (k kernel) firstAddress(iface string) netip.Addr {
	link, err := k.LinkByName(iface)
	if err != nil {
		return netip.Addr{}
	}
	all, _ := k.AddrList(link, netlink.FAMILY_V4) // the next change asks again
	for _, a := range all {
		if addr, _ := netip.AddrFromSlice(a.IP); a.Scope == unix.RT_SCOPE_UNIVERSE {
			return addr.Unmap()
		}
	}
	return netip.Addr{}
}

// around returns the addresses of an IPv4 address's subnet that its interface has ahead of it and behind it.
func (k kernel) around(a holding.Address) (ahead, behind []netlink.Addr) {
	link, err := k.LinkByName(a.Interface)
	if err != nil {
		return nil, nil
	}
	all, _ := k.AddrList(link, netlink.FAMILY_V4) // the next change asks again
	all = slices.DeleteFunc(all, func(o netlink.Addr) bool {
		addr, _ := netip.AddrFromSlice(o.IP.To4())
		bits, _ := o.Mask.Size()
		return bits != a.Prefix.Bits() || !a.Prefix.Contains(addr)
	})
	i := slices.IndexFunc(all, address(a).Equal)
	if i < 0 {
		return nil, nil
	}
	return all[:i], all[i+1:]
}

// putLast makes an address the last one of its subnet.
func (k kernel) putLast(a holding.Address) error {
	defer k.standIn(a, a)()
	if err := k.removeAddress(a); err != nil {
		return err
	}
	_, err := k.addAddress(a)
	return err
}

// standInFor is the lifetime of a stand-in in seconds, in case this process dies.
const standInFor = 5

// standIn keeps an IPv4 address on its interface, with another prefix length, while it is removed and added as next. Otherwise the
// kernel would remove the host's routes that have it as source, or all of the interface. end removes the stand-in.
func (k kernel) standIn(a, next holding.Address) (end func()) {
	bits := 32
	for bits == a.Prefix.Bits() || bits == next.Prefix.Bits() {
		bits--
	}
	link, err := k.LinkByName(a.Interface)
	if err != nil || !a.Prefix.Addr().Is4() {
		return func() {}
	}
	other := address(holding.Address{Prefix: netip.PrefixFrom(a.Prefix.Addr(), bits)})
	other.Flags, other.ValidLft, other.PreferedLft = unix.IFA_F_NOPREFIXROUTE, standInFor, standInFor
	if k.AddrAdd(link, other) != nil { // the host has it already, or the change has to do without it
		return func() {}
	}
	return func() { _ = k.AddrDel(link, other) } // otherwise its lifetime ends
}

// removeAddress removes exactly this address. A missing one is no error.
func (k kernel) removeAddress(a holding.Address) error {
	link, err := k.LinkByName(a.Interface)
	if errors.As(err, new(netlink.LinkNotFoundError)) {
		return nil
	}
	if err == nil {
		err = k.deleteAddress(link, a)
	}
	return err
}

// removeAddressFrom removes an address from the interface with this index, which has another name by now. A missing one is no error.
func (k kernel) removeAddressFrom(index int, a holding.Address) error {
	link, err := k.LinkByIndex(index)
	if errors.As(err, new(netlink.LinkNotFoundError)) {
		return nil
	}
	if err != nil {
		return err
	}
	a.Label = "" // the kernel has renamed it, too
	return k.deleteAddress(link, a)
}

// deleteAddress removes an address, and leaves the others of its subnet. By default the kernel removes them with the first one.
func (k kernel) deleteAddress(link netlink.Link, a holding.Address) error {
	if a.Prefix.Addr().Is4() {
		if err := k.promote(link); err != nil {
			return gone(err)
		}
	}
	return gone(k.AddrDel(link, address(a)))
}

func address(a holding.Address) *netlink.Addr {
	out := &netlink.Addr{IPNet: &net.IPNet{IP: ip(a.Prefix.Addr()), Mask: net.CIDRMask(a.Prefix.Bits(), a.Prefix.Addr().BitLen())}}
	if a.Prefix.Addr().Is4() {
		out.Label, out.Broadcast = a.Label, net.IPv4zero // the netlink package would compute one for nil
	}
	if a.Broadcast.IsValid() {
		out.Broadcast = ip(a.Broadcast)
	}
	out.Scope, _ = a.ScopeNumber()
	return out
}

// linkOf returns the index of the interface that a hop names, or else of the one that leads to its gateway; 0: it is not known.
func (k kernel) linkOf(h holding.Hop) int {
	if h.Interface != "" {
		if link, err := k.LinkByName(h.Interface); err == nil {
			return link.Attrs().Index
		}
	} else if ways, err := k.RouteGet(ip(h.Via)); err == nil && len(ways) > 0 && ways[0].Gw == nil {
		return ways[0].LinkIndex
	}
	return 0
}

func (k kernel) addRule(r holding.Rule) error {
	if r.L3MDev { // the netlink package does not know it
		return explain(rawOf(r).send(unix.RTM_NEWRULE, unix.NLM_F_EXCL))
	}
	return explain(k.RuleAdd(rule(r)))
}

// removeRule removes the first rule that has all selectors of this one. A missing one is no error.
func (k kernel) removeRule(r holding.Rule) error {
	if r.L3MDev {
		return gone(rawOf(r).send(unix.RTM_DELRULE, 0))
	}
	return gone(k.RuleDel(rule(r)))
}

// explain adds the probable cause to an error of the kernel about a route or rule.
func explain(err error) error {
	switch {
	case errors.Is(err, unix.EEXIST):
		return errThere
	case errors.Is(err, unix.ENETUNREACH):
		return fmt.Errorf("%w: the route's gateway is not in any of this host's subnets", err)
	case errors.Is(err, unix.EINVAL):
		return fmt.Errorf("%w: the route's source must be an address of this host, and the gateway must be a different host", err)
	case errors.Is(err, unix.EPERM):
		return fmt.Errorf("%w: this needs CAP_NET_ADMIN", err)
	}
	return err
}

// gone drops the errors that mean that there was nothing to remove.
func gone(err error) error {
	if errors.Is(err, unix.ESRCH) || errors.Is(err, unix.ENOENT) || errors.Is(err, unix.ENODEV) || errors.Is(err, unix.EADDRNOTAVAIL) {
		return nil
	}
	return err
}

// actions are the kernel's numbers for the actions of rules.
var actions = map[string]uint8{ //nolint:gochecknoglobals // a table
	"": unix.FR_ACT_TO_TBL, "goto": unix.FR_ACT_GOTO, "blackhole": unix.FR_ACT_BLACKHOLE,
	"unreachable": unix.FR_ACT_UNREACHABLE, "prohibit": unix.FR_ACT_PROHIBIT, "nop": unix.FR_ACT_NOP,
}

// rule converts a rule for netlink.
func rule(r holding.Rule) *netlink.Rule {
	out := netlink.NewRule()
	out.Family = netlink.FAMILY_V4
	if r.IPv6 {
		out.Family = netlink.FAMILY_V6
	}
	out.Invert, out.Src, out.Dst, out.IifName, out.OifName = r.Not, network(r.From), network(r.To), r.In, r.Out
	out.Tos, out.Mark, out.IPProto = uint(r.TOS), r.Mark, r.IPProto
	out.Priority, out.Type, out.Table, out.Protocol = r.Priority, actions[r.Type], r.Table, uint8(r.Protocol)
	if r.Mask != 0 {
		out.Mask = &r.Mask
	}
	if r.Sport.Given {
		out.Sport = netlink.NewRulePortRange(uint16(r.Sport.First), uint16(r.Sport.Last))
	}
	if r.Dport.Given {
		out.Dport = netlink.NewRulePortRange(uint16(r.Dport.First), uint16(r.Dport.Last))
	}
	if r.UIDs.Given {
		out.UIDRange = netlink.NewRuleUIDRange(r.UIDs.First, r.UIDs.Last)
	}
	if r.Type == "goto" {
		out.Goto = r.Goto
	}
	if r.Realm != 0 {
		out.Flow = r.Realm
	}
	out.SuppressPrefixlen, out.SuppressIfgroup = r.SuppressLength-1, r.SuppressGroup-1
	return out
}

func ip(a netip.Addr) net.IP {
	if !a.IsValid() {
		return nil
	}
	return slices.Clone(a.AsSlice())
}

func network(p netip.Prefix) *net.IPNet {
	if !p.IsValid() {
		return nil
	}
	return &net.IPNet{IP: ip(p.Masked().Addr()), Mask: net.CIDRMask(p.Bits(), p.Addr().BitLen())}
}
