package settings

import (
	"time"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/witness"
)

const (
	// supervisorKillsWithin is how long after a worker has begun to hang its supervisor has sent SIGKILL to the guarded services, and their
	// stop commands have begun. The supervisor waits 2 s, looks only every 0.4 s, and then gives the next worker 0.2 s.
	supervisorKillsWithin = 2600 * time.Millisecond

	// systemdKillsWithin is how long after supervisor and worker have frozen the clean-up has done the same: the WatchdogSec=3 of solovip's
	// unit, and half a second for systemd's timer and the start of the clean-up.
	systemdKillsWithin = 3*time.Second + guardKill
)

// guardLate returns how much the next holder adds to limit, the time that the guarded services take to stop, before it starts its own.
// If the former holder's daemon hangs, nothing kills the services until its supervisor or systemd notices, and neither follows the
// timing. A service that SIGKILL does not end then still needs its stop command, for up to afterKill. So with G as the whole wait, both of
// these have to hold (S8):
//
//	Wait + G >= Hold + supervisorKillsWithin + afterKill    the worker may hang at the last instant of its permission
//	Wait + G >= Renew + systemdKillsWithin + afterKill      both processes may freeze just before a renewal
//
// With the default timing and kill_timeout, and without a stop command, they hold already, and nothing is added.
func guardLate(t witness.Timing, limit, afterKill time.Duration) time.Duration {
	var late time.Duration
	if t.Quickens() {
		// The gate may be measured to be on time, but services are stopped by the daemon, whose timer may be as late as ever.
		late = t.Late
		t = witness.Timing{Renew: t.Follow / 4, Hold: t.Follow, Wait: t.Follow} // no timing that it can come down to leaves less room
	}
	needed := max(t.Hold+supervisorKillsWithin, t.Renew+systemdKillsWithin) + afterKill - t.Wait
	return max(late, needed-limit)
}

// setGuardWaits sets how long the next holder has to wait for the guarded services of a claim. A kill stops all services at the same time,
// so only the slowest stop command counts. Whether a unit needs its stop commands is known only to systemd, so the node decides that later.
func setGuardWaits(c *node.ClaimConfig, t witness.Timing, guards []config.Guard) {
	c.GuardLate = guardLate(t, c.GuardLimit, 0)
	for _, g := range inOrder(guards, c.Name) {
		if g.Always || g.MayOverlap {
			continue
		}
		one := service(g)
		late := guardLate(t, c.GuardLimit, one.StopTimeout) // StopTimeout is the limit of a stop without permission
		switch {
		case one.Systemd != "":
			if c.UnitWaits == nil {
				c.UnitWaits = map[string]time.Duration{}
			}
			c.UnitWaits[g.Name] = c.GuardLimit + late
		case len(one.Stop.Args) > 0: // an OCF agent has one, too
			c.GuardLate = max(c.GuardLate, late)
		}
	}
}
