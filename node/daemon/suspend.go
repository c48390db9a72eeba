package daemon

import (
	"time"

	"github.com/solovip/solovip/internal/boottime"
)

// asleep detects that the machine was suspended. Permissions end by the boot clock, which kept running; the
// timeouts of the gate and the lifetimes of the addresses stood still.
type asleep struct{ before time.Duration }

// noticed is the shortest suspension that counts. Two readings of the clocks differ by less.
const noticed = 20 * time.Millisecond

// slept takes the total time that the machine has been suspended since its boot, and returns how much of that is new.
func (a *asleep) slept(total time.Duration) time.Duration {
	d := total - a.before
	if d < noticed {
		return 0
	}
	a.before = total
	return d
}

// wakeUp arms the gate again by the boot clock if the machine was suspended, before anything else happens. That
// shuts what has expired in the meantime, and corrects the deadlines of the rest. It also removes routes and rules
// that are overdue. It returns the present time.
func (d *daemon) wakeUp() time.Time {
	now, suspended := boottime.Read()
	for d.routing != nil && d.routing.Overdue(now) {
		d.dropOverdue()
		now, suspended = boottime.Read()
	}
	slept := d.asleep.slept(suspended)
	if slept == 0 {
		return now
	}
	d.log.Info("the machine was suspended", "for", slept)
	if d.gate == nil {
		return now
	}
	if err := d.gate.Restore(); err != nil {
		d.log.Error("the gate could not be armed again after a suspension; it may shut late", "err", err)
	}
	return boottime.Now()
}
