package daemon

import (
	"bytes"
	"fmt"
	"os"
	"runtime"
	"time"

	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/internal/boottime"
)

// This file ends the routes and rules of claims while a signal keeps the daemon stopped. See docs/decisions/0020-routes-of-a-stopped-daemon.md.

// limitExtras makes the routes and rules of a held claim end when its addresses do. A daemon without any is never continued by
// the kernel, which needs no help with addresses.
func (d *daemon) limitExtras(claim string) {
	var end time.Time
	if !d.claim(claim).Extras.Empty() {
		a := d.added[claim]
		if end = a.Until; end.IsZero() {
			now := boottime.Now()
			end = now.Add(d.lifetime(a, now))
		}
	}
	if err := d.routing.EndAt(claim, end); err != nil {
		d.often.Warn("if this process is stopped, the routes and rules of a claim stay until it is replaced", "claim", claim, "err", err)
	}
}

// dropOverdue removes the routes and rules of the claims that have ended while this process stood still. If the guardian is
// stopped, this process then stops again: it must not take claims while nobody would replace it.
func (d *daemon) dropOverdue() {
	alone := stoppedBySignal(os.Getppid())
	// Look again until nothing is left: a SIGCONT that comes while this process still runs has no effect.
	for ended := d.routing.Ended(boottime.Now()); len(ended) > 0; ended = d.routing.Ended(boottime.Now()) {
		for _, claim := range ended {
			d.routing.Drop(claim)
			d.log.Warn("this process stood still for too long: the routes and rules of a claim have been removed", "claim", claim)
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
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	return err == nil && bytes.HasPrefix(stat[bytes.LastIndexByte(stat, ')')+1:], []byte(" T"))
}
