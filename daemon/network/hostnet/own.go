package hostnet

import (
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"path/filepath"
	"slices"

	"github.com/solovip/solovip/daemon/peers/member"
	"github.com/solovip/solovip/daemon/settings"
	"github.com/solovip/solovip/internal/disk/durable"
	"github.com/solovip/solovip/internal/disk/format"
	"github.com/solovip/solovip/vrrp/holding"
	"github.com/solovip/solovip/vrrp/vip"
)

// This file tells the host's own addresses from VIPs. solovip must never remove an address that the host's network configuration has added,
// even if the same address is configured as a VIP.

// noteOwnAddress updates OwnAddrLost if the event is about the address under which this host is a member of its cluster.
func (h *Host) noteOwnAddress(ev vip.AddressEvent) {
	if ev.Prefix.Addr() != h.claims.Settings().Self.Addr {
		return
	}
	if host, err := vip.LocalAddresses(); err == nil { // another interface may have it, too
		h.OwnAddrLost = !slices.Contains(host, h.claims.Settings().Self.Addr)
	}
}

// TakesOwnAddress returns an error if a reload would turn the address from which this host sends its adverts into a VIP. The host would
// then lose that address the next time that it releases the VIP.
//
// If the VIP has a different prefix length, or its instance has priority 255, the address remains the host's own, and there is no error:
// see holding.OfHost.
func (h *Host) TakesOwnAddress(next *settings.Settings) error {
	type socket struct {
		iface  string
		source netip.Addr
	}
	looked, sources := map[socket]bool{}, map[holding.Place]netip.Prefix{}
	look := func(s socket) {
		if !looked[s] {
			own := h.ownSource(s.iface, s.source)
			looked[s], sources[holding.Place{Interface: s.iface, Addr: own.Addr()}] = true, own
		}
	}
	for _, in := range h.claims.Settings().Instances {
		look(socket{in.Socket.Interface, in.Socket.Source})
	}
	for _, in := range next.Instances {
		if !in.Socket.Source.IsValid() { // the reload may add the first instance on this interface
			look(socket{iface: in.Socket.Interface})
		}
	}
	for _, name := range slices.Sorted(maps.Keys(next.Instances)) {
		for _, a := range next.Instances[name].Addresses {
			if a.Prefix == sources[a.Place()] && !next.Instances[name].Owner && !slices.ContainsFunc(h.Placer.Hosts(), at(a)) {
				return fmt.Errorf("%s: the VIP %v is this host's own address, so this host would lose that address whenever "+
					"another node holds the VIP: correct the address, or give the instance priority 255; nothing was changed",
					name, a)
			}
		}
	}
	return nil
}

// ownSource returns the address from which adverts are sent on an interface: the given one if it is valid, or else the first IPv4 address
// that is not a VIP. It returns the zero prefix if there is no such address, or if it is a static address or a VIP.
func (h *Host) ownSource(iface string, given netip.Addr) netip.Prefix {
	there, _ := h.Kernel.Entries(iface) // a missing interface has none
	for _, e := range there {
		if given.IsValid() && e.Prefix.Addr() != given.WithZone("") {
			continue
		}
		if slices.ContainsFunc(h.claims.Settings().Config.Static.Addresses, at(e.Address)) {
			break
		}
		if (given.IsValid() || e.Prefix.Addr().Is4()) && !h.Placer.Virtual(iface)(e.Prefix.Addr()) {
			return e.Prefix
		}
	}
	return netip.Prefix{}
}

// at returns a function that reports whether an address has the same IP address and interface as a.
func at(a holding.Address) func(holding.Address) bool {
	return func(o holding.Address) bool { return o.Place() == a.Place() }
}

// hostsFile is a file in the run directory. It lists the configured VIPs that are also the host's own addresses.
//
// Suppose that an instance with priority 255 has the host's address as its VIP, and the operator lowers the priority. Without this file,
// the next run would take the address for a leftover VIP and remove it. The list is not part of the run state, because older releases have
// to be able to read that.
const hostsFile = "own-addresses.json"

// formerHosts returns the addresses that the previous run knew as the host's own.
func (h *Host) formerHosts() (own []holding.Address) {
	if err := durable.ReadJSON(filepath.Join(h.runDir, hostsFile), &own); err != nil {
		if format.Refused(err) {
			member.LogUnread(h.bg.Log, err)
		}
		return nil // only the configuration decides then, as it does after a boot
	}
	return own
}

// Added returns those of an instance's configured VIPs that are on this host and are not the host's own addresses. A run whose run state is
// damaged uses it to find out what the previous run has added. For owner, see holding.OfHost.
func (h *Host) Added(configured []holding.Address, owner bool) (added []holding.Address, err error) {
	former := h.formerHosts()
	for _, want := range configured {
		there, err := h.Kernel.Entries(want.Interface)
		if err != nil && !errors.Is(err, vip.ErrInterface) {
			return nil, err
		}
		for _, e := range there {
			if e.Place() != want.Place() {
				continue
			}
			noted := slices.Contains(former, holding.Address{Prefix: e.Prefix, Interface: e.Interface})
			ofHost := e.Lifetime == 0 && (noted || holding.OfHost(e, want, owner, there))
			if !ofHost {
				added = append(added, e.Address)
			}
		}
	}
	return added, nil
}

// recordHosts stores the host's own addresses for the next run.
func (h *Host) recordHosts() {
	path, own := filepath.Join(h.runDir, hostsFile), h.Placer.Hosts()
	var err error
	if len(own) == 0 {
		err = durable.RemoveJSON(path)
	} else {
		err = durable.ReplaceJSON(path, own, 0o600)
	}
	if err != nil {
		h.bg.Limited.Warn("cannot save the list of this host's own addresses, which solovip needs at its next start to "+
			"distinguish them from VIPs", "err", err)
	}
}
