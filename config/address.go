package config

import (
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/solovip/solovip/config/reading"
	"github.com/solovip/solovip/config/syntax"
)

// maxLabel is the maximum length of a label: IFNAMSIZ less the NUL.
const maxLabel = 15

// addressFlags are the options of an address that take no value. addressParameters are some of those that
// take one. Most of both are ignored, so a remedy suggests only usefulOptions.
//
//nolint:gochecknoglobals // tables
var (
	addressFlags      = []string{"use_vmac", "home", "-nodad", "nodad", "mngtmpaddr", "noprefixroute", "autojoin", "no_track"}
	addressParameters = []string{"peer", "preferred_lft"}
	addressOptions    = slices.Concat(usefulOptions, addressFlags, addressParameters)
	usefulOptions     = []string{"dev", "label", "brd", "broadcast", "scope", "track_group", "use_vmac", "no_track"}
)

// readAddresses reads the entries of virtual_ipaddress or virtual_ipaddress_excluded. If keepalived would
// drop an entry, this is an error, because the virtual address would be missing. d is the instance that
// advertises the addresses, which must then all be of one family; nil: they are not advertised.
func (l *loader) readAddresses(block *syntax.Node, to *[]Address, d *draft) {
	for _, n := range l.Good(block) {
		a, ok := l.readAddress(n)
		if !ok {
			continue
		}
		if d != nil && !d.fits(a.Prefix.Addr()) {
			l.otherFamily(d, n.Words[0], a.Prefix.Addr())
			continue
		}
		*to = append(*to, a)
	}
}

// otherFamily reports a virtual address that does not fit the instance. If a peer or a source has decided the family, the
// mistake is more likely there.
func (l *loader) otherFamily(d *draft, w syntax.Word, a netip.Addr) {
	first, remedy := "the instance's first address", "move the address to virtual_ipaddress_excluded, or to an instance of its own"
	if len(d.Addresses) == 0 {
		role := "source"
		if slices.Contains(d.UnicastPeers, d.family) {
			role = "peer"
		}
		first = fmt.Sprintf("the %s %s", role, d.family)
		remedy = fmt.Sprintf("use a %s address of the same family as the VIPs, or move the VIPs to virtual_ipaddress_excluded", role)
	}
	l.Fail(w, remedy, "%s is not of the same address family as %s: keepalived drops it", a, first)
}

// readAddress reads one entry.
func (l *loader) readAddress(n *syntax.Node) (Address, bool) {
	a := Address{Scope: "global", Pos: n.Words[0].Pos}
	prefix, ok := l.readPrefix(n.Words[0])
	if !ok {
		return a, false
	}
	if prefix.Addr() == netip.IPv4Unspecified() {
		l.Advise(n.Words[0],
			"remove 0.0.0.0 on all nodes; to announce the interface's own address, run arping -U in a notify_master script",
			"solovip ignores 0.0.0.0 as a VIP and sends no gratuitous ARP for it, whereas keepalived announces it on the interface")
		return a, false
	}
	if addr := prefix.Addr(); addr.IsUnspecified() || addr.Is6() && addr.IsMulticast() {
		l.Fail(n.Words[0], "use a unicast host address", "%s cannot be assigned to an interface: keepalived drops it", addr)
		return a, false
	}
	a.Prefix = prefix
	for rest := n.Args(); len(rest) > 0; rest = rest[1:] {
		name := rest[0]
		takes := slices.Contains(addressOptions, name.Text) && !slices.Contains(addressFlags, name.Text)
		if takes && len(rest) == 1 {
			l.Fail(name, "add the missing value", "%s has no value: keepalived drops the address %s", name.Text, prefix.Addr())
			return a, false
		}
		if mask := len(rest) > 1 && strings.HasSuffix(name.Text, "mask"); takes || mask {
			rest = rest[1:]
			if mask {
				l.netmask(name, rest[0], prefix)
				continue
			}
		}
		if !takes && len(rest) > 1 && !slices.Contains(addressOptions, name.Text) && !slices.Contains(addressOptions, rest[1].Text) &&
			!isAddress(name.Text) && !isAddress(rest[1].Text) {
			rest = rest[1:] // the value of an unknown option
		}
		if !l.addressOption(&a, name, rest[0]) {
			return a, false
		}
	}
	if a.Interface == loopback && prefix.Addr().Is4() && !prefix.Addr().IsLoopback() && !prefix.IsSingleIP() {
		l.Advise(n.Words[0], "use "+prefix.Addr().String()+"/32",
			"an address on lo makes the whole network %v local: while this host holds the address, "+
				"it cannot reach any other host in that network", prefix.Masked())
	}
	return a, true
}

// readPrefix reads an address with an optional prefix length.
func (l *loader) readPrefix(w syntax.Word) (netip.Prefix, bool) {
	if w.Open && w.Text == "" {
		return netip.Prefix{}, false // the open quote was already reported
	}
	text, length, has := strings.Cut(w.Text, "/")
	addr, err := netip.ParseAddr(text)
	// $VIP, VIP_ADDRESS or <address>/24 stand for an address that somebody has forgotten to put in.
	placeholder := has || strings.ContainsAny(text, "$<{[") || text != "" && text == strings.ToUpper(text)
	if err != nil && !strings.ContainsAny(text, ".:") && !placeholder {
		l.Warn(w, "remove it, or replace it with an IP address", "%s is not an address: it is ignored", quote(w.Text))
		return netip.Prefix{}, false
	}
	if i := slices.IndexFunc(l.Report.Findings, func(f Finding) bool { return f.Pos == w.Pos && f.Unexpanded }); err != nil && i >= 0 {
		told := &l.Report.Findings[i]
		told.Severity, told.Text = Error, told.Text+": keepalived drops the address"
		return netip.Prefix{}, false
	}
	if err != nil || addr.Zone() != "" {
		remedy := "use the form ADDRESS/PREFIX, for example 10.0.0.3/24"
		if alone, ends := strings.CutSuffix(w.Text, ";"); ends {
			remedy = "remove the semicolon: " + alone
		} else if strings.ContainsAny(w.Text, ",;") {
			remedy = "put each address on a line of its own, without commas"
		}
		l.Fail(w, remedy, "%s is not an address: keepalived drops it", quote(w.Text))
		return netip.Prefix{}, false
	}
	addr = addr.Unmap()
	if !has {
		return netip.PrefixFrom(addr, addr.BitLen()), true
	}
	length, more, _ := strings.Cut(strings.TrimRight(length, ",;"), ",")
	if more != "" {
		l.Fail(w, "put each address on a line of its own, without commas",
			"%s contains more than one address: keepalived drops everything after the comma", quote(w.Text))
		return netip.Prefix{}, false
	}
	if bits, err := strconv.Atoi(length); err == nil && bits >= 0 && bits <= addr.BitLen() {
		return netip.PrefixFrom(addr, bits), true
	}
	remedy := "use a prefix length of at most " + strconv.Itoa(addr.BitLen())
	if mask, err := netip.ParseAddr(length); err == nil && mask.Is4() && addr.Is4() {
		remedy = "use a prefix length instead: " + text + "/" + strconv.Itoa(maskBits(mask))
	}
	l.Warn(w, remedy, "bad prefix length in %s: the prefix length %d is used", quote(w.Text), addr.BitLen())
	return netip.PrefixFrom(addr, addr.BitLen()), true
}

// netmask warns about a netmask after an address, and says how to write it as a prefix length. name is the word before
// the netmask, or the netmask itself.
func (l *loader) netmask(name, value syntax.Word, p netip.Prefix) {
	remedy := "put a prefix length after the address instead, as in 10.0.0.3/24"
	if mask, err := netip.ParseAddr(value.Text); err == nil && mask.Is4() == p.Addr().Is4() {
		remedy = fmt.Sprintf("use a prefix length instead: %s/%d", p.Addr(), maskBits(mask))
	}
	what := "netmask"
	if name != value {
		what = name.Text
	}
	l.Warn(name, remedy, "a %s after an address is not supported: the prefix length %d is used", what, p.Bits())
}

// isMask reports whether an address is a netmask. No host has an address that begins like one.
func isMask(a netip.Addr) bool {
	b := a.AsSlice()
	return a.Is4() && b[0] == 0xff || a.Is6() && b[0] == 0xff && b[1] == 0xff
}

// maskBits returns the number of leading one bits of a netmask.
func maskBits(mask netip.Addr) int {
	n := 0
	for _, b := range mask.AsSlice() {
		for ; b&0x80 != 0; b <<= 1 {
			n++
		}
	}
	return n
}

// addressOption reads one option of an address. For an option without a value, value is the option itself. It
// returns false if keepalived would drop the address because of the option.
func (l *loader) addressOption(a *Address, name, value syntax.Word) bool {
	switch name.Text {
	case "dev":
		if value.Text = l.InterfaceName(value.Text); len(value.Text) > maxLabel {
			l.Fail(value, "use a name of at most 15 characters",
				"%s is not a valid interface name: keepalived drops the address %s", quote(value.Text), a.Prefix.Addr())
			return false
		}
		l.noLabel(value)
		a.Interface = value.Text
	case "label":
		if len(value.Text) > maxLabel {
			l.Fail(value, "use a name of at most 15 characters",
				"label %s is longer than 15 characters: keepalived drops the address %s", quote(value.Text), a.Prefix.Addr())
			return false
		}
		a.Label = value.Text
	case "use_vmac":
		a.OnVMAC = true
	case "track_group":
		a.TrackGroup = l.knownGroup(value)
	case "brd", "broadcast":
		return l.broadcast(a, value)
	case "scope":
		n, err := strconv.Atoi(value.Text)
		known := slices.Contains([]string{"global", "site", "link", "host", "nowhere"}, value.Text)
		if !known && (err != nil || n < 0 || n > 255) {
			l.Warn(value, "use global, site, link, host, nowhere or a number up to 255",
				"unknown scope %s: global is used", quote(value.Text))
			return true
		}
		a.Scope = value.Text
	case "-nodad", "nodad":
		l.Warn(name, "remove the option",
			"%s is ignored, because solovip always adds %s without duplicate address detection", name.Text, a.Prefix.Addr())
	case "preferred_lft":
		if a.Prefix.Addr().Is6() {
			a.Preferred = readPreferred(l.Reader, value)
		}
	case "noprefixroute":
		if !a.Prefix.IsSingleIP() { // otherwise there is no such route
			l.Advise(name, fmt.Sprintf("use %s/%d, which adds no route to the network", a.Prefix.Addr(), a.Prefix.Addr().BitLen()),
				"noprefixroute has no effect: the host still gets a route to %s when %s is added", a.Prefix.Masked(), a.Prefix.Addr())
		}
	case "no_track": // an address that somebody removes is put back all the same
		a.Untracked = true
	default:
		switch {
		case slices.Contains(addressOptions, name.Text):
			l.Advise(name, "remove the option", "the address %s is used, but its option %s has no effect", a.Prefix.Addr(), name.Text)
		case isAddress(name.Text):
			second, _ := netip.ParseAddr(name.Text) // not valid with a prefix length
			if isMask(second) {
				l.netmask(name, name, a.Prefix)
				return true
			}
			if a.Prefix.Addr().Is4() && a.Prefix.Bits() <= 30 && second == lastAddr(a.Prefix) {
				l.Warn(name, "change it to brd "+name.Text,
					"the broadcast address %s is ignored, because the keyword brd is missing before it", second)
				return true
			}
			l.Fail(name, "put each address on a line of its own", "there are two addresses on one line: keepalived drops %s", name.Text)
		default:
			l.Warn(name, reading.DidYouMean(name.Text, usefulOptions), "unknown address option %s: it is ignored", quote(name.Text))
		}
	}
	return true
}

// broadcast reads the value of brd: an address, + for all host bits one, or - for all host bits zero.
func (l *loader) broadcast(a *Address, w syntax.Word) bool {
	p := a.Prefix
	if w.Text != "+" && w.Text != "-" {
		b, err := netip.ParseAddr(w.Text)
		if err != nil || !b.Is4() {
			l.Fail(w, "use an IPv4 address, or + to derive it from the prefix length",
				"brd %s is not an address: keepalived drops the address %s", quote(w.Text), p.Addr())
			return false
		}
		a.Broadcast = b
		return true
	}
	if p.Addr().Is6() {
		l.Warn(w, "remove brd and its value", "IPv6 has no broadcast addresses: brd is ignored")
		return true
	}
	if p.Bits() > 30 {
		l.Warn(w, "give the address a prefix length of at most 30",
			"the prefix of %s is too long for a broadcast address: brd is ignored", p)
		return true
	}
	a.Broadcast = p.Masked().Addr()
	if w.Text == "+" {
		a.Broadcast = lastAddr(p)
	}
	return true
}

// lastAddr returns the address of an IPv4 prefix with all host bits one.
func lastAddr(p netip.Prefix) netip.Addr {
	bytes := p.Masked().Addr().As4()
	for i := p.Bits(); i < 32; i++ {
		bytes[i/8] |= 0x80 >> (i % 8)
	}
	return netip.AddrFrom4(bytes)
}

// isAddress reports whether a word is an address, with or without a prefix length.
func isAddress(s string) bool {
	s, _, _ = strings.Cut(s, "/")
	_, err := netip.ParseAddr(s)
	return err == nil
}
