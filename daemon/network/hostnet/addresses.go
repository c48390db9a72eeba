package hostnet

import (
	"errors"
	"net/netip"
	"slices"

	"github.com/solovip/solovip/daemon/executor"
	"github.com/solovip/solovip/internal/host/boottime"
	"github.com/solovip/solovip/vrrp/holding"
	"github.com/solovip/solovip/vrrp/holding/placer"
	"github.com/solovip/solovip/vrrp/vip"
)

// This file configures the placer, and reacts when the host's addresses change. It also "greets" the link, which means that it sends
// gratuitous ARP or neighbour advertisements for a VIP, in situations that the node does not know about.

// greetings is how many times this package announces a VIP on its own initiative, rather than at the node's request.
const greetings = 3

// greet announces an address that was added to a claim while this node already held the claim.
func (h *Host) greet(a holding.Address) {
	for range greetings {
		if err := h.Kernel.Announce(a.Interface, a.Prefix.Addr()); err != nil {
			h.bg.Log.Debug("announcing an address failed", "address", a.String(), "err", err)
			return
		}
	}
}

// AnnounceTogether is how many addresses are announced between two heartbeats to the supervisor.
const AnnounceTogether = 64

// greetAgain announces the held VIPs on an interface that has come up, or whose MAC address has changed. Otherwise the clients would keep
// sending to the old MAC address until their ARP entries expire.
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

// ConfigurePlacer passes the configured VIPs to the placer, which adds and removes them. It also passes the addresses in the run state, so
// that the placer knows that solovip has added those, in this run or the previous one.
func (h *Host) ConfigurePlacer() error {
	var left []holding.Address
	for _, c := range h.Run.Data.Claims {
		left = append(left, c.Addresses...)
	}
	switch s := h.claims.Settings(); {
	case s.Config.Process.Permanent:
		h.Placer.Lifetimes = placer.Permanent
	// With `gate lifetime`, only an address's lifetime enforces the end of a permission, so it has to be exact.
	case !s.Node.ByLifetime:
		h.Placer.Lifetimes = placer.InTurns
	default:
		h.Placer.Lifetimes = placer.Exact
	}
	if h.claims.Settings().Gated() {
		h.Placer.PauseClock = boottime.Now
	}
	// The last argument says whether a VIP may also be an address of the host's own configuration. With `gate lifetime` it may not, because
	// nothing could block such an address while another node holds it.
	if err := h.Placer.Configure(executor.PlacerClaims(h.claims.Settings()), left, !h.claims.Settings().Node.ByLifetime); err != nil {
		return err
	}
	h.recordHosts()
	return nil
}

// RemoveLeft removes addresses that the previous run has added. It removes exactly those and nothing else, because it may be called before
// the configuration has been read.
func (h *Host) RemoveLeft(addrs []holding.Address) error {
	var errs []error
	for _, a := range addrs {
		errs = append(errs, yielding{h.Kernel, h}.Remove(a))
	}
	return errors.Join(errs...)
}

// Changed handles a change of an interface or an address on this host, whoever has made it. It calls repair with the held claims that may
// now be missing an address.
//
// If the change may affect the source address of adverts, Changed returns the name of the interface. Otherwise it returns "".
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
		// No instance sends adverts from a VIP, so the sockets need no check. There may be a thousand such events.
		return ""
	}
	// The address counted as a VIP before this event, but has now turned out to be the host's own.
	h.recordHosts()
	if err := h.Hush(); err != nil {
		h.bg.Log.Error("solovip's nftables rules cannot be updated. If a VIP is also this host's own address, "+
			"this host answers for it even while another node holds it", "err", err)
	}
	return place.Interface
}

// noteLinkLocalVIPs records the link-local VIPs of the configuration. The keeper of the virtual interfaces has to recognise them, and
// cannot ask the placer, because the interfaces are set up before the placer is configured.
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

// isLinkLocalVIP reports whether noteLinkLocalVIPs has recorded this address on this interface. Any goroutine may call it.
func (h *Host) isLinkLocalVIP(place holding.Place) bool {
	all := h.linkLocalVIPs.Load()
	return all != nil && slices.Contains(*all, place)
}
