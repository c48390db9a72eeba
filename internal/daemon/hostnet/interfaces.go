package hostnet

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/solovip/solovip/holding"
	"github.com/solovip/solovip/internal/boottime"
	"github.com/solovip/solovip/vrrp/vip"
)

// greetAgainAfter is when the addresses of an interface that has come up are announced a second time. A switch may not forward at once.
const greetAgainAfter = 5 * time.Second

// interfaces is what is known about the interfaces. The maps are by name.
type interfaces struct {
	linked atomic.Pointer[[]holding.Link] // what Links keeps
	up     map[string]bool                // it lacks those that do not exist
	greet  map[string]time.Time           // when their addresses are announced again
}

// HasInterface reports whether the kernel has reported an interface with this name. An altname does not count.
func (h *Host) HasInterface(name string) bool {
	_, there := h.interfaces.up[name]
	return there
}

// relinked handles a change of an interface. When one comes up, its addresses are added and announced: nobody has heard of them there.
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

// GreetAgain repeats the announcements on interfaces that have come up, if that is due.
func (h *Host) GreetAgain(now time.Time) {
	for iface, at := range h.interfaces.greet {
		if !now.Before(at) {
			delete(h.interfaces.greet, iface)
			h.greetAgain(iface)
		}
	}
}
