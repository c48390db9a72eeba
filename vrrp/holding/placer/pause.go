package placer

import (
	"time"

	"github.com/solovip/solovip/vrrp/holding"
)

// pauseFor is how long the extensions pause after this host has got an address. The kernel reports each extension, and ntpd looks
// for new addresses only when 2 s have passed without any report. Each claim takes up to a second to join the pause.
const pauseFor = 5 * time.Second

// beginPause begins a pause, or prolongs the present one. The next extension of each claim outlasts it.
func (pl *Placer) beginPause() {
	if pl.PauseClock != nil {
		pl.pauseEnd = pl.PauseClock().Add(pauseFor)
	}
}

// pauseLeft returns what is left of the pause for a claim with so many addresses. A claim that is extended in turns has no pause.
func (pl *Placer) pauseLeft(addresses int) time.Duration {
	if pl.PauseClock == nil || pl.Lifetimes.turns(addresses) > 1 {
		return 0
	}
	return max(0, pl.pauseEnd.Sub(pl.PauseClock()))
}

// lifetimeOf returns the lifetime of each of so many addresses, for the one that is asked for. 0 stays.
func (pl *Placer) lifetimeOf(asked time.Duration, addresses int) time.Duration {
	if asked > 0 {
		asked += pl.pauseLeft(addresses)
	}
	return pl.Lifetimes.of(asked, addresses)
}

// due returns those of a claim's addresses that have to be extended now, if all are on.
func (pl *Placer) due(h *held) []holding.Address {
	if h.outlasts.Equal(pl.pauseEnd) && pl.pauseLeft(len(h.addresses)) > 0 {
		return nil
	}
	return pl.Lifetimes.due(h)
}
