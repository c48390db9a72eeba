package daemon

import (
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/daemon/guardian"
	"github.com/solovip/solovip/daemon/settings"
)

// The guardian, which is the daemon's parent process, kills and replaces the daemon if its event loop stalls for 2 s. In plain VRRP with
// slow adverts that would cause a needless failover, because the backups would have waited for longer. This file tells the guardian when it
// may be more patient.

// harmlessStall returns how long the loop may stall before the daemon has to be killed, or 0 to keep the guardian's own limit.
//
// A stall is harmless until a backup may take over, because only then do the addresses and routes have to be gone. That is the shortest
// Patience of all claims (groups of VIPs), which is the least time that the backups would still wait for an advert. The longer limit
// applies only in mode vrrp, without a hardware watchdog, and without services that solovip starts and stops (Guards and Always).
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

// stalls keeps the guardian's limit in step with the settings.
type stalls struct {
	told time.Duration      // the limit that the guardian was last told
	of   *settings.Settings // the settings to which that limit belongs; nil while a longer limit is being held back
}

// follow tells the guardian the harmless stall if it has changed. A shorter limit is sent at once. A longer one is held back until the
// reload has ended, because claims may run with their old settings until then.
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
