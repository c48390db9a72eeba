package hostnet

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/solovip/solovip/internal/host/boottime"
	"github.com/solovip/solovip/vrrp/holding"
	"github.com/solovip/solovip/vrrp/vip"
)

// This file tracks which of the host's interfaces exist and are up, and repairs and announces the held VIPs when an interface comes back.

// When an interface comes up, its VIPs are announced at once, and again after greetAgainAfter, because a switch may not forward packets
// right away.
const greetAgainAfter = 5 * time.Second

// interfaces holds what is known about the host's interfaces. The keys of the maps are interface names.
type interfaces struct {
	linked atomic.Pointer[[]holding.Link] // the virtual interfaces that Host.Links maintains
	up     map[string]bool                // has an entry for each interface that exists
	greet  map[string]time.Time           // when the VIPs on each interface are to be announced a second time
}

// HasInterface reports whether the kernel has reported an interface with this name. An altname does not count.
func (h *Host) HasInterface(name string) bool {
	_, there := h.interfaces.up[name]
	return there
}

// relinked handles a change of an interface. When an interface comes up, the held VIPs on it are repaired and announced, because the
// neighbours on that link have not heard of them yet. They are also announced if the MAC address has changed.
func (h *Host) relinked(ev vip.LinkEvent, repair func(claims []string)) {
	up, known := h.interfaces.up[ev.Interface]
	if h.interfaces.up[ev.Interface] = ev.Up; ev.Index == 0 {
		delete(h.interfaces.up, ev.Interface)
	}
	var claims []string
	if known && !up && ev.Up {
		for c := range h.claims.Held() {
			if h.Placer.Holds(c.Name) && slices.ContainsFunc(c.Addresses(), func(a holding.Address) bool { return a.Interface == ev.Interface }) {
				claims = append(claims, c.Name)
			}
		}
	}
	if len(claims) > 0 {
		h.Placer.Together(func() { repair(claims) })
		h.interfaces.greet[ev.Interface] = boottime.Now().Add(greetAgainAfter)
	}
	if len(claims) > 0 || ev.Readdressed {
		h.greetAgain(ev.Interface)
	}
}

// GreetAgain sends the second announcements that are due on interfaces that have come up.
func (h *Host) GreetAgain(now time.Time) {
	for iface, at := range h.interfaces.greet {
		if !now.Before(at) {
			delete(h.interfaces.greet, iface)
			h.greetAgain(iface)
		}
	}
}
