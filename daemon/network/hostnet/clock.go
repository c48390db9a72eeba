package hostnet

import (
	"os"
	"runtime"
	"time"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/internal/host/boottime"
)

// This file gives the executor the current time, and catches up with the permissions that have expired while this process was frozen or the
// machine was suspended.

// Clock is the [executor.Clock] of this host.
type Clock struct {
	*Host
	suspension suspension
}

// Now reads the boot clock.
func (*Clock) Now() time.Time { return boottime.Now() }

// Beat sends a heartbeat if one is overdue.
func (c *Clock) Beat() { c.bg.Heart.Beat() }

// suspension detects that the machine was suspended. That matters because permissions expire on the boot clock, which keeps running during
// a suspend, while the gate's timeouts and the lifetimes of addresses stand still.
type suspension struct{ before time.Duration }

// noticed is the shortest suspension that is detected. Smaller differences are just noise from reading two clocks.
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

// Wake catches up after this process or the whole machine has been paused, and returns the current time. It has to run before anything else
// happens.
//
// It removes the routes and rules whose permission has expired. If the machine was suspended, it also rearms the gate from the boot clock,
// which blocks the VIPs that have expired in the meantime and corrects the deadlines of the others.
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

// dropOverdue removes the routes and rules of the claims whose permission has expired while this process was paused.
//
// If a signal has stopped this process, a timer in the kernel resumes it with SIGCONT for that purpose (see [Routes.KernelEnds]). If the
// supervisor is stopped too, this process then stops itself again. The process must not take claims while no supervisor would replace it
// after a failure.
func (c *Clock) dropOverdue() {
	alone := stoppedBySignal(os.Getppid())
	// Repeat until no claim has ended. The SIGCONT for the next claim has no effect if it arrives while this process is still running.
	for ended := c.Routing.Ended(boottime.Now()); len(ended) > 0; ended = c.Routing.Ended(boottime.Now()) {
		for _, claim := range ended {
			c.Routing.Drop(claim)
			c.unrouted[claim] = true
			c.bg.Log.Warn("this process was frozen for too long: the virtual routes and rules have been removed", "claim", claim)
		}
	}
	if alone {
		// Signal this very thread. If a different thread received the signal, this one would keep running for a moment.
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		_ = unix.Tgkill(os.Getpid(), unix.Gettid(), unix.SIGSTOP) // a process may always signal itself
	}
}

// stoppedBySignal reports whether a process is known to be stopped, which is state T in proc_pid_stat(5).
func stoppedBySignal(pid int) bool {
	process, err := procfs.NewProc(pid)
	if err != nil {
		return false
	}
	stat, err := process.Stat()
	return err == nil && stat.State == "T"
}
