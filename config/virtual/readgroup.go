package virtual

import (
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/solovip/solovip/config/syntax"
)

// maxGroup is the maximum number of services in a virtual_server_group.
const maxGroup = 65536

// serverGroup is a virtual_server_group.
type serverGroup struct {
	name    syntax.Word
	members []groupMember
	bad     bool // an entry was dropped and reported, so that consequences need not be reported
}

// groupMember is one service of a group.
type groupMember struct {
	ServiceAddr
	family bool // inet or inet6 is given for a firewall mark
	word   syntax.Word
}

// readGroup reads a virtual_server_group. If keepalived would drop an entry, that is an error.
func (l *loader) readGroup(block *syntax.Node) {
	g := serverGroup{name: block.Args()[0]}
	if slices.ContainsFunc(l.groups, func(o serverGroup) bool { return o.name.Text == g.name.Text }) {
		l.Fail(g.name, "rename one of the two", "virtual_server_group %s is defined twice: keepalived drops the second one", quote(g.name.Text))
		return
	}
	for _, n := range l.Good(block) {
		before := len(g.members)
		if n.Words[0].Text == "fwmark" {
			l.groupMark(&g, n)
		} else {
			l.groupRange(&g, n)
		}
		g.bad = g.bad || len(g.members) == before
	}
	if len(g.members) == 0 && !g.bad {
		l.Warn(g.name, "list the services as ADDRESS PORT, one per line",
			"virtual_server_group %s is empty: keepalived removes it", quote(g.name.Text))
	}
	l.groups = append(l.groups, g)
}

// groupMark reads fwmark N [inet|inet6].
func (l *loader) groupMark(g *serverGroup, n *syntax.Node) {
	args := n.Args()
	if len(args) == 0 {
		l.Fail(n.Behind(), "add the number of the firewall mark", "fwmark has no value: keepalived drops the line")
		return
	}
	mark, ok := l.LeadingNumber("fwmark", args[0], 1, maxMark, "keepalived drops it")
	if !ok {
		return
	}
	m := groupMember{ServiceAddr: ServiceAddr{FWMark: uint32(mark)}, word: n.Words[0]}
	if len(args) > 1 {
		m.IPv6, m.family, ok = l.family(args[1], syntax.Error)
		if !ok {
			return
		}
	}
	g.members = append(g.members, m)
}

// family reads inet or inet6.
func (l *loader) family(w syntax.Word, sev syntax.Severity) (six, given, ok bool) {
	switch w.Text {
	case "inet":
		return false, true, true
	case "inet6":
		return true, true, true
	}
	l.Mistake(sev, w, "use inet or inet6", "unknown address family %s: it is ignored", quote(w.Text))
	return false, false, false
}

// groupRange reads ADDRESS[-END|/LENGTH] [PORT].
func (l *loader) groupRange(g *serverGroup, n *syntax.Node) {
	first, last, ok := l.addressRange(n.Words[0])
	if !ok {
		return
	}
	port := 0
	if args := n.Args(); len(args) > 0 {
		if port, ok = l.LeadingNumber("port", args[0], 0, 65535, "keepalived drops the line"); !ok {
			return
		}
		if len(args) > 1 {
			l.Advise(args[1], "put each address on a line of its own", "unexpected %s after the port: it is ignored", quote(args[1].Text))
		}
	}
	for a := first; ; a = a.Next() {
		if len(g.members) >= maxGroup {
			l.Fail(n.Words[0],
				"use a firewall mark (fwmark) for this many addresses",
				"this line takes the virtual_server_group over its limit: it would have more than %d services", maxGroup)
			g.bad = true
			return
		}
		g.members = append(g.members, groupMember{
			ServiceAddr: ServiceAddr{Addr: netip.AddrPortFrom(a, uint16(port)), IPv6: a.Is6()}, word: n.Words[0],
		})
		if a == last {
			return
		}
	}
}

// addressRange reads an address, a prefix, or FIRST-LAST, where LAST may be only the last part of an address:
// 10.0.0.1-10, 2001:db8::1-ff.
func (l *loader) addressRange(w syntax.Word) (first, last netip.Addr, ok bool) {
	text, end, ranged := strings.Cut(w.Text, "-")
	if strings.Contains(text, "/") {
		return l.prefixRange(w)
	}
	first, ok = l.plainAddress(w, text, "keepalived drops the line")
	if !ok || !ranged {
		return first, first, ok
	}
	last, err := netip.ParseAddr(end)
	if err != nil {
		if i := strings.LastIndexAny(text, ".:"); i >= 0 {
			last, err = netip.ParseAddr(text[:i+1] + end)
		}
	}
	switch {
	case err != nil || last.Is6() != first.Is6():
		l.Fail(w, "use the form FIRST-LAST, for example 10.0.0.1-10.0.0.9 or 10.0.0.1-9",
			"%s is not a range: keepalived drops the line", quote(w.Text))
	case last.Less(first) || last == first:
		l.Fail(w, "put the lower address first",
			"the range %s must end with a higher address than it starts with: keepalived drops the line", w.Text)
	default:
		return first, last, true
	}
	return first, last, false
}

// prefixRange reads ADDRESS/LENGTH as the range of all addresses in the prefix.
func (l *loader) prefixRange(w syntax.Word) (first, last netip.Addr, ok bool) {
	p, err := netip.ParsePrefix(w.Text)
	if err != nil {
		l.Fail(w, "use the form ADDRESS/LENGTH, for example 10.0.0.8/29",
			"%s is not a network prefix: keepalived drops the line", quote(w.Text))
		return first, last, false
	}
	if p.Masked() != p {
		l.Fail(w, "use "+p.Masked().String(), "%s is not the first address of its network: keepalived drops the line", w.Text)
		return first, last, false
	}
	first = p.Addr()
	bytes := first.AsSlice()
	for i := p.Bits(); i < first.BitLen(); i++ {
		bytes[i/8] |= 0x80 >> (i % 8)
	}
	last, _ = netip.AddrFromSlice(bytes) // the length is always valid
	return first, last, true
}

// plainAddress reads an address without a prefix length or zone. Anything else is an error that ends with effect.
func (l *loader) plainAddress(w syntax.Word, text, effect string) (netip.Addr, bool) {
	a, err := netip.ParseAddr(text)
	if err == nil && a.Zone() == "" {
		if a.Is4In6() { // keepalived balances for such a service, to which no packet comes, and the kernel refuses such a real server
			l.Warn(w, "use "+a.Unmap().String(), "no packet is ever sent to the IPv4-mapped address %s: it is ignored", w.Text)
		}
		return a, !a.Is4In6()
	}
	remedy := "use an IP address without a prefix length, for example 10.0.0.1"
	if ap, err := netip.ParseAddrPort(text); err == nil {
		remedy = fmt.Sprintf("use an address and a port separated by a space: %s %d", ap.Addr(), ap.Port())
	}
	l.Fail(w, remedy, "%s is not an address: %s", quote(w.Text), effect)
	return netip.Addr{}, false
}

// endpoint reads ADDRESS [PORT], for example of a real server. Without a port it is 0.
func (l *loader) endpoint(n *syntax.Node, effect string) (netip.AddrPort, bool) {
	args := n.Args()
	host, _, _ := strings.Cut(args[0].Text, "/") // a prefix length has no meaning for a single host
	first, _, ranged := strings.Cut(host, "-")
	if _, err := netip.ParseAddr(first); ranged && err == nil {
		l.Advise(args[0], "put the address range in a virtual_server_group",
			"%s accepts only one address, not a range: %s is used, as in keepalived", n.Keyword(), first)
		host = first
	}
	a, ok := l.plainAddress(args[0], host, effect)
	if !ok || len(args) == 1 {
		return netip.AddrPortFrom(a, 0), ok
	}
	port, ok := l.LeadingNumber("port", args[1], 0, 65535, effect)
	if len(args) > 2 {
		l.Advise(args[2], "use the form "+n.Keyword()+" ADDRESS PORT", "unexpected %s after the port: it is ignored", quote(args[2].Text))
	}
	return netip.AddrPortFrom(a, uint16(port)), ok
}

// String returns the service as written in the configuration.
func (a ServiceAddr) String() string {
	switch {
	case a.FWMark != 0:
		return "fwmark " + strconv.FormatUint(uint64(a.FWMark), 10)
	case a.Addr.Port() == 0:
		return a.Addr.Addr().String()
	}
	return fmt.Sprintf("%s %d", a.Addr.Addr(), a.Addr.Port())
}
