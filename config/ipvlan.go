package config

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"

	"github.com/solovip/solovip/config/syntax"
	"github.com/solovip/solovip/vrrp/holding"
)

// ipvlan contains the settings of use_ipvlan: an interface for adverts that has the hardware
// address of the interface below it.
type ipvlan struct {
	asked  syntax.Word  // use_ipvlan; zero: not given
	name   string       // of the new interface
	source netip.Prefix // the source address of adverts; invalid: not given
	mode   string
}

// readIPVLAN reads the values of use_ipvlan: the interface's name, an address for adverts, and the ipvlan mode.
func (l *loader) readIPVLAN(v *ipvlan, n *syntax.Node, d *draft) {
	v.asked = n.Head()
	for i, w := range n.Args() {
		text := w.Text
		if !strings.Contains(text, "/") {
			text += "/32"
			if strings.Contains(text, ":") {
				text = w.Text + "/128"
			}
		}
		source, err := netip.ParsePrefix(text)
		switch {
		case err == nil && d.fits(source.Addr()):
			v.source = source
		case err == nil:
			l.Warn(w, "use an address of the same family as the instance's other addresses, or remove this address",
				"use_ipvlan %s is not of the same address family as the instance's first address: it is ignored", w.Text)
		case slices.Contains(holding.IPVLANModes, w.Text) && v.mode == "":
			v.mode = w.Text
		case i == 0 && mayName(w.Text):
			v.name = w.Text
		default:
			l.Warn(w, "use_ipvlan accepts an interface name of at most 15 characters, an address, and a mode (bridge, private or vepa)",
				"unexpected value %s after use_ipvlan: it is ignored", quote(w.Text))
		}
	}
}

// finishIPVLAN adds the interface for adverts to an instance. It is only needed if the adverts have a source
// address of their own, because otherwise they would look the same. As in keepalived, the virtual addresses
// stay on the instance's interface.
func (l *loader) finishIPVLAN(d *draft) {
	v := d.vmac.ipvlan
	switch source := cmp.Or(d.UnicastSrc, d.McastSrc); {
	case v.asked.Pos.IsZero() || d.Interface == "":
	case !d.vmac.asked.Pos.IsZero():
		l.Warn(v.asked, "remove one of the two",
			"use_ipvlan cannot be combined with use_vmac on the same interface, so use_ipvlan is ignored")
	case v.source.IsValid() && (!source.IsValid() || source == v.source.Addr()):
		d.AdvertBy, d.McastSrc = l.linkName(d, d.family.Is6(), l.vmacPrefix, v.name), v.source.Addr()
		d.Links = append(d.Links, holding.Link{Name: d.AdvertBy, Base: d.Interface, IPVLAN: cmp.Or(v.mode, holding.IPVLANModes[0]), Address: v.source})
	}
}
