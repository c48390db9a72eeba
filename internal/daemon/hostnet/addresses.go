package hostnet

import (
	"errors"
	"net/netip"
	"slices"

	"github.com/solovip/solovip/holding"
	"github.com/solovip/solovip/holding/placer"
	"github.com/solovip/solovip/internal/boottime"
	"github.com/solovip/solovip/internal/executor"
	"github.com/solovip/solovip/vrrp/vip"
)

// greetings is how often an address is announced that is added to a claim while it is held.
const greetings = 3

func (h *Host) greet(a holding.Address) {
	for range greetings {
		if err := h.Kernel.Announce(a.Interface, a.Prefix.Addr()); err != nil {
			h.bg.Log.Debug("announcing an address failed", "address", a.String(), "err", err)
			return
		}
	}
}

// AnnounceTogether is how many addresses are announced between two heartbeats.
const AnnounceTogether = 64

// greetAgain announces the addresses that are held on an interface that has come up, or whose MAC address has changed. Otherwise
// their clients would send to the old MAC address until their entries expire.
func (h *Host) greetAgain(iface string) {
	var all []netip.Addr
	for c := range h.claims.Held() {
		for _, addr := range c.Addresses() {
			if addr.Interface == iface && c.Permitted(boottime.Now()) {
				all = append(all, addr.Prefix.Addr())
			}
		}
	}
	for some := range slices.Chunk(all, AnnounceTogether) {
		for range greetings {
			if err := h.Kernel.Announce(iface, some...); err != nil {
				h.bg.Limited.Warn("announcing the VIPs failed after their interface came up or changed its MAC address",
					"of", iface, "err", err)
				return
			}
		}
		h.bg.Heart.Beat()
	}
}

// ConfigurePlacer tells the placer the addresses of the configuration. Those in the run state were added by the previous run, or by this one.
func (h *Host) ConfigurePlacer() error {
	var left []holding.Address
	for _, c := range h.Run.Data.Claims {
		left = append(left, c.Addresses...)
	}
	switch s := h.claims.Settings(); {
	case s.Config.Process.Permanent:
		h.Placer.Lifetimes = placer.Permanent
	case !s.Node.ByLifetime: // else they are the only thing that ends a permission
		h.Placer.Lifetimes = placer.InTurns
	default:
		h.Placer.Lifetimes = placer.Exact
	}
	if h.claims.Settings().Gated() {
		h.Placer.PauseClock = boottime.Now
	}
	// With gate lifetime nothing could silence an address of the host's own configuration.
	if err := h.Placer.Configure(executor.PlacerClaims(h.claims.Settings()), left, !h.claims.Settings().Node.ByLifetime); err != nil {
		return err
	}
	h.recordHosts()
	return nil
}

// RemoveLeft removes the addresses that the previous run added, and nothing else: the configuration has not been
// read yet.
func (h *Host) RemoveLeft(addrs []holding.Address) error {
	var errs []error
	for _, a := range addrs {
		errs = append(errs, yielding{h.Kernel, h}.Remove(a))
	}
	return errors.Join(errs...)
}

// Changed handles a change on this host, whoever has made it. It calls repair with the held claims that may lack something.
// It returns the interface on which an address has come or gone from which adverts may be sent; empty: none.
func (h *Host) Changed(ev vip.Event, repair func(claims []string)) (sources string) {
	var place holding.Place
	switch ev := ev.(type) {
	case vip.LinkEvent:
		h.relinked(ev, repair)
	case vip.AddressEvent:
		h.noteOwnAddress(ev)
		place, sources = holding.Place{Interface: ev.Interface, Addr: ev.Prefix.Addr()}, ev.Interface
	case vip.LifetimeEvent:
		place = holding.Place{Interface: ev.Interface, Addr: ev.Prefix.Addr()}
	}
	virtual := func() bool { return place.Addr.IsValid() && h.Placer.Virtual(place.Interface)(place.Addr) }
	was := virtual()
	look, err := h.Placer.Changed(ev)
	if err != nil {
		h.bg.Limited.Error("restoring the addresses of this host failed", "err", err)
	}
	h.Placer.Together(func() { repair(look) })
	switch {
	case !was:
		return sources
	case virtual():
		return "" // no instance sends from a virtual address, and there may be a thousand of them
	}
	h.recordHosts() // the address has turned out to be the host's own
	if err := h.Hush(); err != nil {
		h.bg.Log.Error("solovip's nftables rules cannot be updated. If a VIP is also this host's own address, "+
			"this host answers for it even while another node holds it", "err", err)
	}
	return place.Interface
}

// noteLinkLocalVIPs notes the link-local VIPs of the configuration. The interfaces are kept before the placer knows them.
func (h *Host) noteLinkLocalVIPs() {
	var all []holding.Place
	for _, c := range h.claims.Settings().Claims {
		for _, a := range c.Addresses {
			if a.Prefix.Addr().IsLinkLocalUnicast() {
				all = append(all, a.Place())
			}
		}
	}
	h.linkLocalVIPs.Store(&all)
}

// isLinkLocalVIP reports whether noteLinkLocalVIPs has noted the place. Any goroutine may call it.
func (h *Host) isLinkLocalVIP(place holding.Place) bool {
	all := h.linkLocalVIPs.Load()
	return all != nil && slices.Contains(*all, place)
}
