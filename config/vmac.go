package config

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/solovip/solovip/config/syntax"
	"github.com/solovip/solovip/vrrp/holding"
)

// vmac contains an instance's settings for virtual MACs.
type vmac struct {
	asked syntax.Word // use_vmac; zero: not given
	name  string      // of the interface
	mac   string      // a MAC other than that of the RFC; empty: that of the RFC
	all   bool        // use_vmac_addr: addresses on other interfaces get a virtual MAC too
	base  bool        // vmac_xmit_base: adverts use the real MAC of the interface

	ipvlan ipvlan
}

// readVMAC reads a keyword about virtual MACs. It returns false for any other keyword.
func (l *loader) readVMAC(v *vmac, n *syntax.Node) bool {
	switch n.Keyword() {
	case "use_vmac":
		v.asked = n.Head()
		l.vmacOptions(v, n.Args())
	case "use_vmac_addr":
		v.all = true
	case "vmac_xmit_base":
		v.base = true
	default:
		return false
	}
	return true
}

// vmacOptions reads the values of use_vmac: the name of the interface, and a hardware address of 5 or 6 bytes.
func (l *loader) vmacOptions(v *vmac, args []syntax.Word) {
	for i, w := range args {
		long, _ := net.ParseMAC(w.Text)
		short, _ := net.ParseMAC(w.Text + ":00")
		switch {
		case w.Text == "netlink_notify_msg": // not needed: interfaces are always announced by netlink
		case w.Text == "group":
			l.Warn(w, "run this in a notify script: ip link set NAME group GROUP",
				"use_vmac group has no effect: the interface stays in the default group")
			return
		case len(long) == 6 || len(short) == 6:
			if v.mac = w.Text; slices.Equal(short[:min(4, len(short))], []byte{0, 0, 0x5e, 0}) || slices.Equal(long[:min(4, len(long))], []byte{0, 0, 0x5e, 0}) {
				v.mac = ""
				l.Warn(w, "remove the MAC address",
					"%s is reserved for virtual routers by RFC 9568: "+
						"the standard MAC address for the virtual_router_id is used instead", w.Text)
			}
		case i == 0 && mayName(w.Text):
			v.name = w.Text
		default:
			l.Warn(w, "use_vmac accepts an interface name of at most 15 characters, followed by a MAC address",
				"use_vmac %s is neither a name nor a MAC address: it is ignored", quote(w.Text))
		}
	}
}

// mayName reports whether the text is valid as the name of an interface.
func mayName(text string) bool { return len(text) <= maxLabel && !strings.ContainsAny(text, ":/") }

// linkPrefix reads the prefix for names of interfaces. With a digit and the virtual_router_id after it, the
// name must not exceed 15 characters.
func (l *loader) linkPrefix(w syntax.Word) string {
	const most = maxLabel - len("9.255")
	if len(w.Text) > most || w.Text == "" {
		l.Advise(w, fmt.Sprintf("use at most %d characters", most),
			"%s is too long as a prefix for interface names: it is ignored", quote(w.Text))
		return ""
	}
	return w.Text
}

// finishVMAC creates an instance's interfaces with a virtual MAC, and moves its addresses there.
func (l *loader) finishVMAC(d *draft) {
	own := ""
	if !d.vmac.asked.Pos.IsZero() && d.Interface != "" {
		own = l.link(d, d.Interface, d.family.Is6(), l.vmacPrefix, d.vmac.name)
		if !d.vmac.base && len(d.UnicastPeers) == 0 {
			d.AdvertBy = own
		}
	}
	for _, list := range [][]Address{d.Addresses, d.Excluded} {
		for i := range list {
			a := &list[i]
			six := a.Prefix.Addr().Is6()
			switch same := a.Interface == d.Interface && six == d.family.Is6(); {
			case own != "" && same:
				a.Interface = own
			case a.OnVMAC || d.vmac.all && !same:
				a.Interface = l.link(d, a.Interface, six, cmp.Or(l.vmacAddrPrefix, l.vmacPrefix), "")
			}
		}
	}
}

// virtualMAC identifies an interface with a virtual MAC, whatever its name is.
type virtualMAC struct{ base, mac string }

// reserveNames keeps the names of running interfaces for their instances. A name depends on how many instances before it have the
// same virtual_router_id, and an instance whose interface gets another name loses its addresses.
func (l *loader) reserveNames() {
	l.links, l.staying = map[string]bool{}, map[virtualMAC]string{}
	if len(l.opt.Running) == 0 {
		return
	}
	possible, given := map[virtualMAC]bool{}, map[string]bool{}
	for _, d := range l.drafts {
		given[d.vmac.name] = true
		for _, a := range slices.Concat(d.Addresses, d.Excluded, []Address{{}}) { // the last one stands for the instance's interface
			base := cmp.Or(a.Interface, d.Interface)
			possible[virtualMAC{base, d.mac(false)}], possible[virtualMAC{base, d.mac(true)}] = true, true
		}
	}
	for _, k := range l.opt.Running {
		if at := (virtualMAC{k.Base, k.MAC}); possible[at] && !given[k.Name] {
			l.staying[at], l.links[k.Name] = k.Name, true
		}
	}
}

// mac returns the instance's virtual MAC for one address family.
func (d *draft) mac(six bool) string {
	switch given, _ := net.ParseMAC(d.vmac.mac); {
	case len(given) == 6:
		return given.String()
	case d.vmac.mac != "":
		return fmt.Sprintf("%s:%02x", d.vmac.mac, d.VRID)
	case six:
		return fmt.Sprintf("00:00:5e:00:02:%02x", d.VRID) // RFC 9568, section 7.3
	}
	return fmt.Sprintf("00:00:5e:00:01:%02x", d.VRID)
}

// link returns the name of the instance's interface with a virtual MAC on top of base, for one address
// family. If there is none, it adds one, with the same name as in keepalived.
func (l *loader) link(d *draft, base string, six bool, prefix, name string) string {
	mac := d.mac(six)
	for i := range d.Links {
		if k := &d.Links[i]; k.Base == base && k.MAC == mac {
			k.IPv4, k.IPv6 = k.IPv4 || !six, k.IPv6 || six
			return k.Name
		}
	}
	if was := l.staying[virtualMAC{base, mac}]; name == "" && isFormed(was, cmp.Or(prefix, "vrrp"), d.VRID) {
		name = was
		delete(l.staying, virtualMAC{base, mac})
	} else {
		name = l.linkName(d, six, prefix, name)
	}
	d.Links = append(d.Links, holding.Link{Name: name, Base: base, MAC: mac, IPv4: !six, IPv6: six})
	return name
}

// isFormed reports whether linkName may have formed the name from this prefix.
func isFormed(name, prefix string, vrid uint8) bool {
	rest, has := strings.CutPrefix(name, prefix)
	return has && strings.TrimLeft(rest, "0123456789") == fmt.Sprint(".", vrid)
}

// linkName returns the name for a new interface of an instance. It is the given name if neither an instance nor the host
// has it already, else one formed as in keepalived.
func (l *loader) linkName(d *draft, six bool, prefix, name string) string {
	prefix = cmp.Or(prefix, "vrrp")
	taken := func() bool { return name == "" || l.links[name] }
	if name != "" && l.opt.Interface(name) {
		l.Warn(d.name, "give use_vmac or use_ipvlan a different interface name, or omit the name",
			"this host already has an interface %s, so %s gets an interface with a different name, as in keepalived", name, d.Name)
		name = ""
	}
	for i := -1; taken() && i < 1000; i++ {
		switch i {
		case -1:
			name = fmt.Sprintf("%s.%d", prefix, d.VRID)
		case 0:
			if six {
				name = fmt.Sprintf("%s6.%d", prefix, d.VRID)
			}
		default:
			number := fmt.Sprintf("%d.%d", i, d.VRID)
			name = prefix[:min(len(prefix), maxLabel-len(number))] + number
		}
	}
	l.links[name] = true
	return name
}
