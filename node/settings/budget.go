package settings

import (
	"time"

	"github.com/solovip/solovip/witness"
)

const (
	// supervisorKillsWithin is how long after a worker has begun to hang its supervisor has sent SIGKILL to the guarded services. The
	// supervisor waits 2 s, looks only every 0.4 s, and then gives the next worker 0.2 s.
	supervisorKillsWithin = 2600 * time.Millisecond

	// systemdKillsWithin is how long after supervisor and worker have frozen the clean-up has ended the guarded services: the
	// WatchdogSec=3 of solovip's unit, and the time of a kill.
	systemdKillsWithin = 3*time.Second + guardKill
)

// guardLate returns how much the next holder adds to limit, the time that the guarded services take to stop, before it starts its own.
// If the former holder's daemon hangs, nothing kills the services until its supervisor or systemd notices, and neither follows the
// timing. So with G as the whole wait, both of these have to hold (S8):
//
//	Wait + G >= Hold + supervisorKillsWithin    the worker may hang at the last instant of its permission
//	Wait + G >= Renew + systemdKillsWithin      both processes may freeze just before a renewal
//
// With the default timing and kill_timeout they hold already, and nothing is added.
func guardLate(t witness.Timing, limit time.Duration) time.Duration {
	var late time.Duration
	if t.Quickens() {
		// The gate may be measured to be on time, but services are stopped by the daemon, whose timer may be as late as ever.
		late = t.Late
		t = witness.Timing{Renew: t.Follow / 4, Hold: t.Follow, Wait: t.Follow} // no timing that it can come down to leaves less room
	}
	needed := max(t.Hold+supervisorKillsWithin, t.Renew+systemdKillsWithin) - t.Wait
	return max(late, needed-limit)
}
