package vmac

import (
	"errors"
	"fmt"
	"math"
	"net"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/vrrp/holding"
)

// ensure makes the interface as it is wanted, and reports whether it had to create it.
func (k *Keeper) ensure(l holding.Link, local *linkLocals) (made bool, err error) {
	base, err := k.kernel.LinkByName(l.Base)
	if err != nil {
		return false, err
	}
	link, err := k.find(l)
	if err != nil {
		return false, err
	}
	if link != nil {
		is, on := link.Attrs(), base.Attrs()
		if is.Name == l.Name && is.ParentIndex == on.Index && (is.MTU >= leastMTU6 || is.MTU == on.MTU) {
			return false, k.adjust(l, link, base, local)
		}
		if is.Name != l.Name {
			k.Mended(l.Name, "the interface had been renamed to "+is.Name)
		}
		if err := k.kernel.LinkDel(link); err != nil {
			return false, err
		}
	} else if at, was := k.made[l.Name]; was && at.base == base.Attrs().Index {
		k.Mended(l.Name, "the interface had been removed")
	}
	k.Beat()
	delete(k.made, l.Name)
	if l.IPVLAN != "" {
		link, err = k.makeIPVLAN(l, base)
	} else {
		link, err = k.make(l, base)
	}
	if err != nil {
		return false, err
	}
	return true, k.adjust(l, link, base, local)
}

// leastMTU6 is the least MTU for IPv6 (RFC 8200 section 5). Below it the kernel forgets the IPv6 settings of an interface.
const leastMTU6 = 1280

// find returns the interface that was created for l, whatever name it has now; nil: there is none.
func (k *Keeper) find(l holding.Link) (netlink.Link, error) {
	if at, made := k.made[l.Name]; made {
		link, err := k.kernel.LinkByIndex(at.index)
		if err == nil && (link.Type() == "macvlan" || link.Type() == "ipvlan") { // one from another namespace may have got the index
			return link, nil
		}
	}
	link, err := k.kernel.LinkByName(l.Name)
	switch {
	case errors.As(err, new(netlink.LinkNotFoundError)):
		return nil, nil //nolint:nilnil // as documented
	case err == nil && !isOurs(link, l):
		return nil, fmt.Errorf("%w (type %s): remove that interface, or set a different name in use_vmac or use_ipvlan",
			errForeign, link.Type())
	}
	return link, err
}

var errForeign = errors.New("an interface with this name already exists")

// adjust gives an interface that exists its MAC, the MTU and the link-local addresses of its base, and sets it up.
func (k *Keeper) adjust(l holding.Link, link, base netlink.Link, local *linkLocals) error {
	is := link.Attrs()
	last, known := k.made[l.Name]
	known = known && last.index == is.Index
	now := place{index: is.Index, base: base.Attrs().Index, ipv6: l.IPv6, unsettled: last.unsettled}
	if l.MAC != "" && (!known || last.ipv6 != l.IPv6) {
		now.unsettled = k.configure(l, link, base)
	}
	k.made[l.Name] = now
	errs := []error{now.unsettled}
	if mac, err := net.ParseMAC(l.MAC); err == nil && !slices.Equal(mac, is.HardwareAddr) {
		k.Mended(l.Name, "its MAC was "+is.HardwareAddr.String())
		errs = append(errs, k.kernel.LinkSetHardwareAddr(link, mac))
	}
	if is.MTU != base.Attrs().MTU { // the kernel only ever lowers it
		errs = append(errs, k.kernel.LinkSetMTU(link, base.Attrs().MTU))
	}
	if is.Flags&net.FlagUp == 0 {
		err := k.kernel.LinkSetUp(link)
		if errors.Is(err, unix.EADDRINUSE) {
			err = fmt.Errorf("%w: another interface on %s already has the MAC address %s: find it with `ip link`, and remove it",
				err, l.Base, l.MAC)
		}
		if err != nil {
			return err
		}
		if known && k.told[l.Name] == "" && base.Attrs().Flags&net.FlagUp != 0 {
			k.Mended(l.Name, "the interface had been set down")
		}
	}
	if l.MAC != "" && l.IPv6 {
		errs = append(errs, k.lendLinkLocals(link, base, local))
	}
	return errors.Join(errs...)
}

// makeIPVLAN creates an interface that has IP addresses of its own, but no hardware address.
func (k *Keeper) makeIPVLAN(l holding.Link, base netlink.Link) (netlink.Link, error) {
	attrs := netlink.NewLinkAttrs()
	attrs.Name, attrs.ParentIndex = l.Name, base.Attrs().Index
	mode := netlink.IPVlanFlag(slices.Index(holding.IPVLANModes, l.IPVLAN)) // numbered as in linux/if_link.h
	if err := k.kernel.LinkAdd(&netlink.IPVlan{LinkAttrs: attrs, Mode: netlink.IPVLAN_MODE_L2, Flag: mode}); err != nil {
		return nil, fmt.Errorf("cannot create an ipvlan interface on %s: %w: check that the ipvlan module is available, and that the "+
			"parent interface has no macvlan", l.Base, err)
	}
	link, err := k.kernel.LinkByName(l.Name)
	if err != nil {
		return nil, err
	}
	err = errors.Join(k.set(l.Name, link.Attrs().Index, map[int]int{rpFilter: reversePath()}), k.kernel.LinkSetUp(link))
	if err == nil && l.Address.IsValid() {
		own := &net.IPNet{IP: l.Address.Addr().AsSlice(), Mask: net.CIDRMask(l.Address.Bits(), l.Address.Addr().BitLen())}
		err = k.kernel.AddrReplace(link, &netlink.Addr{IPNet: own})
	}
	return link, err
}

// addressByHand is the mode in which the kernel creates no link-local IPv6 address: IN6_ADDR_GEN_MODE_NONE.
const addressByHand = 1

// make creates an interface with a virtual MAC.
func (k *Keeper) make(l holding.Link, base netlink.Link) (netlink.Link, error) {
	mac, err := net.ParseMAC(l.MAC)
	if err != nil {
		return nil, err
	}
	attrs := netlink.NewLinkAttrs()
	attrs.Name, attrs.ParentIndex, attrs.HardwareAddr = l.Name, base.Attrs().Index, mac
	if err := k.kernel.LinkAdd(&netlink.Macvlan{LinkAttrs: attrs, Mode: netlink.MACVLAN_MODE_PRIVATE}); err != nil {
		return nil, fmt.Errorf("cannot create a macvlan interface on %s: %w: check that the macvlan module is available, and that the "+
			"parent interface has no ipvlan", l.Base, err)
	}
	return k.kernel.LinkByName(l.Name)
}

// configure makes an interface with a virtual MAC and its base each answer only for its own addresses.
func (k *Keeper) configure(l holding.Link, link, base netlink.Link) error {
	k.remember(l.Base)
	mode := k.kernel.LinkSetIP6AddrGenMode(link, addressByHand)
	setIPv6(l.Name, "accept_ra", "0") // the nftables table does the same, for hosts where this fails
	if !l.IPv6 {                      // packets from the kernel's own address would teach switches the virtual MAC
		setIPv6(l.Name, "disable_ipv6", "1")
		mode = nil // the kernel may have no IPv6
	}
	var hears error
	if l.IPv4 && reversePath() != 0 {
		hears = k.letHear(l.Name, link.Attrs().Index)
	}
	return errors.Join(mode, hears, k.kernel.LinkSetAlias(link, alias(l)),
		k.set(l.Name, link.Attrs().Index, map[int]int{arpIgnore: 1, arpFilter: 0, acceptLocal: 1, rpFilter: reversePath()}),
		k.set(l.Base, base.Attrs().Index, map[int]int{arpIgnore: max(1, k.state.Before[l.Base+"/arp_ignore"]), arpAnnounce: 2}),
	)
}

// letHear gives an interface an address that reaches nobody. The master's adverts come from the virtual MAC, so the kernel passes
// them only to the interface with that MAC. With any rp_filter it drops them there if the interface has no IPv4 address, as on a standby.
func (k *Keeper) letHear(iface string, index int) error {
	none := &net.IPNet{IP: net.IPv4(127, 0, 112, 1), Mask: net.CIDRMask(32, 32)}
	err := k.kernel.AddrAdd(&netlink.Device{LinkAttrs: netlink.LinkAttrs{Name: iface, Index: index}}, &netlink.Addr{IPNet: none, Scope: unix.RT_SCOPE_HOST})
	if errors.Is(err, unix.EEXIST) {
		return nil
	}
	return err
}

// setIPv6 changes an IPv6 setting of an interface.
func setIPv6(iface, name, to string) {
	_ = os.WriteFile("/proc/sys/net/ipv6/conf/"+iface+"/"+name, []byte(to), 0) // IPv6 may be off, or /proc/sys read-only
}

// linkLocals are the permanent link-local IPv6 addresses of this host, by the index of their interface. They are listed when they
// are first needed, once for all interfaces. Virtual addresses are not permanent.
type linkLocals struct{ on map[int][]netlink.Addr }

func (l *linkLocals) list(kernel *netlink.Handle) error {
	if l.on != nil {
		return nil
	}
	all, err := kernel.AddrList(nil, netlink.FAMILY_V6)
	if err != nil && !errors.Is(err, netlink.ErrDumpInterrupted) {
		return err
	}
	l.on = map[int][]netlink.Addr{}
	for _, a := range all {
		if a.Scope == unix.RT_SCOPE_LINK && a.Flags&unix.IFA_F_PERMANENT != 0 {
			l.on[a.LinkIndex] = append(l.on[a.LinkIndex], a)
		}
	}
	return nil
}

// lendLinkLocals gives the interface the link-local addresses of its base as sources for adverts, and removes those that the
// base has lost. They are deprecated, so nothing else uses them.
func (k *Keeper) lendLinkLocals(link, base netlink.Link, local *linkLocals) error {
	if err := local.list(k.kernel); err != nil {
		return err
	}
	want := k.withoutVIPs(base, local.on[base.Attrs().Index])
	there := local.on[link.Attrs().Index]
	k.hushLent(link.Attrs().Name, want)
	var errs []error
	for _, a := range want {
		if !slices.ContainsFunc(there, a.Equal) {
			setIPv6(link.Attrs().Name, "disable_ipv6", "0") // the base has IPv6
			errs = append(errs, k.kernel.AddrReplace(link, &netlink.Addr{IPNet: a.IPNet, Flags: unix.IFA_F_NODAD, ValidLft: min(math.MaxUint32, math.MaxInt), PreferedLft: 0}))
		}
	}
	for _, a := range k.withoutVIPs(link, there) {
		if a.Flags&unix.IFA_F_DEPRECATED != 0 && !slices.ContainsFunc(want, a.Equal) {
			_ = k.kernel.AddrDel(link, &a) // it may be gone already, and does no harm
		}
	}
	if err := errors.Join(errs...); err != nil {
		return fmt.Errorf("cannot copy the link-local address of %s to the virtual router's interface: %w", base.Attrs().Name, err)
	}
	return nil
}

// withoutVIPs returns the addresses of an interface that are not virtual. A permanent VIP looks like an address that was lent.
func (k *Keeper) withoutVIPs(link netlink.Link, all []netlink.Addr) []netlink.Addr {
	return slices.DeleteFunc(slices.Clone(all), func(a netlink.Addr) bool {
		addr, _ := netip.AddrFromSlice(a.IP)
		ours := a.Flags&unix.IFA_F_NODAD != 0 // unlike that of an address owner
		return ours && k.Virtual != nil && k.Virtual(holding.Place{Interface: link.Attrs().Name, Addr: addr})
	})
}

// reversePath returns the rp_filter for an interface with a virtual MAC. Packets arrive on it from addresses whose
// routes lead to the base interface, which strict filtering would drop. The kernel uses the greater value of this
// one and that for all interfaces.
func reversePath() int {
	if setting("all", "rp_filter") > 0 {
		return loosePath
	}
	return 0
}

// Values of rp_filter: RFC 3704 sections 2.2 and 2.4.
const (
	strictPath = 1
	loosePath  = 2
)

// Numbers of linux/ip.h: IPV4_DEVCONF_.
const (
	rpFilter    = 8
	arpFilter   = 13
	arpAnnounce = 18
	arpIgnore   = 19
	acceptLocal = 23
)

// lent are the settings that are changed on a base interface.
var lent = map[string]int{"arp_ignore": arpIgnore, "arp_announce": arpAnnounce} //nolint:gochecknoglobals // a table

// remember records the original settings of a base interface. If it was renamed, or has got the name of a renamed one, the
// renamed interface gets its settings back first.
func (k *Keeper) remember(base string) {
	link, err := k.kernel.LinkByName(base)
	if err != nil {
		return
	}
	for name, index := range k.state.Bases {
		if (name == base) == (index == link.Attrs().Index) {
			continue
		}
		if _, err := k.kernel.LinkByIndex(index); err == nil {
			k.putBack(name)
		}
	}
	k.state.Bases[base] = link.Attrs().Index
	for name := range lent {
		if _, known := k.state.Before[base+"/"+name]; !known {
			k.state.Before[base+"/"+name] = setting(base, name)
		}
	}
}

// putBack restores the original settings of a base interface, whatever name it has now.
func (k *Keeper) putBack(base string) {
	link, err := k.kernel.LinkByIndex(k.state.Bases[base])
	if err != nil { // it may have been made anew
		link, err = k.kernel.LinkByName(base)
	}
	delete(k.state.Bases, base)
	for name, number := range lent {
		if before, known := k.state.Before[base+"/"+name]; known && err == nil {
			err = k.set(base, link.Attrs().Index, map[int]int{number: before})
		}
		delete(k.state.Before, base+"/"+name)
	}
	if err != nil && !errors.As(err, new(netlink.LinkNotFoundError)) {
		k.Log.Warn("restoring the ARP settings of an interface failed", "interface", base, "err", err)
	}
}

// setting reads a setting of an interface. It returns 0 if the setting cannot be read.
func setting(iface, name string) int {
	n, _ := readSetting(iface, name)
	return n
}

func readSetting(iface, name string) (int, error) {
	text, err := os.ReadFile("/proc/sys/net/ipv4/conf/" + iface + "/" + name)
	if err != nil {
		return 0, err
	}
	return strconv.Atoi(strings.TrimSpace(string(text)))
}

// set changes settings of an interface. It uses netlink, because /proc/sys is read-only in containers.
func (k *Keeper) set(iface string, index int, to map[int]int) error {
	spec := nl.NewRtAttr(unix.IFLA_AF_SPEC, nil)
	conf := spec.AddRtAttr(unix.AF_INET, nil).AddRtAttr(unix.IFLA_INET_CONF, nil)
	for number, value := range to {
		conf.AddRtAttr(number, nl.Uint32Attr(uint32(value)))
	}
	message := nl.NewIfInfomsg(unix.AF_UNSPEC)
	message.Index = int32(index)
	request := nl.NewNetlinkRequest(unix.RTM_SETLINK, unix.NLM_F_ACK)
	request.AddData(message)
	request.AddData(spec)
	if _, err := request.Execute(unix.NETLINK_ROUTE, 0); err != nil {
		return fmt.Errorf("cannot change the ARP settings of %s: %w", iface, err)
	}
	return nil
}
