package daemon

import (
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/node/guardian"
	"github.com/solovip/solovip/node/settings"
)

// harmlessStall returns for how long the loop may stand still before it is better killed; 0: no longer than the guardian allows anyway.
// Where VRRP alone decides, that is until a backup may take over: then the addresses and routes have to be gone.
func harmlessStall(s *settings.Settings) (stall time.Duration) {
	if s.Node.Mode != arbiter.ModeVRRP || s.Config.Fencing.Watchdog.Mode != config.WatchdogOff {
		return 0
	}
	for _, c := range s.Claims {
		if len(c.Guards)+len(c.Always) > 0 {
			return 0
		}
		if stall == 0 || c.Patience < stall {
			stall = c.Patience
		}
	}
	return stall
}

// stalls lets the watchdogs follow the settings.
type stalls struct {
	told time.Duration      // to the guardian
	of   *settings.Settings // for which that is final
}

// follow tells the guardian the harmless stall if it has changed. It grows only when a reload has ended, because until then claims may
// run with their old settings.
func (st *stalls) follow(s *settings.Settings, reloading func() bool, notify func(string)) {
	if st.of == s {
		return
	}
	stall := harmlessStall(s)
	if st.of = s; stall > st.told && reloading() {
		st.of = nil
	} else if stall != st.told {
		st.told = stall
		notify(guardian.Stall(stall))
	}
}
