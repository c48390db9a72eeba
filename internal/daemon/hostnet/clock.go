package hostnet

import (
	"os"
	"runtime"
	"time"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/internal/boottime"
)

// Clock is the [executor.Clock] of this host.
type Clock struct {
	*Host
	suspension suspension
}

// Now reads the boot clock.
func (*Clock) Now() time.Time { return boottime.Now() }

// Beat sends a heartbeat if one is overdue.
func (c *Clock) Beat() { c.bg.Heart.Beat() }

// suspension detects that the machine was suspended. Permissions end by the boot clock, which kept running; the
// timeouts of the gate and the lifetimes of the addresses stood still.
type suspension struct{ before time.Duration }

// noticed is the shortest suspension that counts. Two readings of the clocks differ by less.
const noticed = 20 * time.Millisecond

// slept takes the total time that the machine has been suspended since its boot, and returns how much of that is new.
func (a *suspension) slept(total time.Duration) time.Duration {
	d := total - a.before
	if d < noticed {
		return 0
	}
	a.before = total
	return d
}

// Wake arms the gate again by the boot clock if the machine was suspended, before anything else happens. That
// shuts what has expired in the meantime, and corrects the deadlines of the rest. It also removes routes and rules
// that are overdue. It returns the present time.
func (c *Clock) Wake() time.Time {
	now, suspended := boottime.Read()
	for c.Routing != nil && c.Routing.Overdue(now) {
		c.dropOverdue()
		now, suspended = boottime.Read()
	}
	slept := c.suspension.slept(suspended)
	if slept == 0 {
		return now
	}
	c.bg.Log.Info("the machine was suspended", "for", slept)
	if c.Gate == nil {
		return now
	}
	if err := c.Gate.Restore(); err != nil {
		c.bg.Log.Error("the nftables timeouts cannot be corrected after the machine was suspended: the VIPs may be blocked too late", "err", err)
	}
	return boottime.Now()
}

// dropOverdue removes the routes and rules of the claims that have ended while this process stood still. If the guardian is
// stopped, this process then stops again: it must not take claims while nobody would replace it.
func (c *Clock) dropOverdue() {
	alone := stoppedBySignal(os.Getppid())
	// Look again until nothing is left: a SIGCONT that comes while this process still runs has no effect.
	for ended := c.Routing.Ended(boottime.Now()); len(ended) > 0; ended = c.Routing.Ended(boottime.Now()) {
		for _, claim := range ended {
			c.Routing.Drop(claim)
			c.unrouted[claim] = true
			c.bg.Log.Warn("this process was frozen for too long: the virtual routes and rules have been removed", "claim", claim)
		}
	}
	if alone {
		runtime.LockOSThread() // if another thread got the signal, this one would go on for a moment
		defer runtime.UnlockOSThread()
		_ = unix.Tgkill(os.Getpid(), unix.Gettid(), unix.SIGSTOP) // a process may always signal itself
	}
}

// stoppedBySignal reports whether a process is known to be stopped: see proc_pid_stat(5).
func stoppedBySignal(pid int) bool {
	process, err := procfs.NewProc(pid)
	if err != nil {
		return false
	}
	stat, err := process.Stat()
	return err == nil && stat.State == "T"
}
