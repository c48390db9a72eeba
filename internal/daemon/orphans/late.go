package orphans

import (
	"context"
	"errors"
	"syscall"
	"time"

	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/fencing/guard"
	"github.com/solovip/solovip/internal/wait"
)

const (
	// signalEvery is how often KillUntil repeats its signals. systemd or a container engine may restart a service that was killed.
	signalEvery = 20 * time.Millisecond

	// stopCommandsAfter is how long KillUntil leaves the stop commands to the process that is late. That process removes the VIPs first.
	stopCommandsAfter = time.Second
)

// KillUntil sends SIGKILL to the services that only a holder may run, and repeats that until ctx ends. Call it when the worker is dead and
// its successor is late, and end ctx before the successor can start a service. known are the services that were read earlier: they are
// killed without using the run directory.
//
// If the successor has not even claimed the run directory after stopCommandsAfter, KillUntil also runs the stop commands and tells systemd.
func (s Services) KillUntil(ctx context.Context, known guard.Targets) {
	var now Watcher
	now.latest.Store(&known)
	targets := known // for the first signal, because a run directory that has failed lists nothing
	go now.read(s.RunDir)
	complete := time.AfterFunc(stopCommandsAfter, func() { s.killWhile(ctx, s.unclaimed) })
	defer complete.Stop()
	for logged := false; ctx.Err() == nil; wait.Pause(ctx, signalEvery) {
		targets.Kill()
		if !logged && !targets.Empty() {
			logged = true
			s.Log.Warn("a solovip worker process has died and the clean-up is overdue, perhaps because a disk hangs: " +
				"killing the remaining processes of the guarded services")
		}
		targets = now.Targets()
	}
}

// unclaimed reports whether no living process has written its ID into the lock of the run directory. A successor takes the lock first,
// and may then hang in that write. It calls Await only afterwards, so it will wait for a kill that begins now.
func (s Services) unclaimed() bool {
	owner, err := control.Owner(s.RunDir)
	if err != nil {
		return errors.Is(err, control.ErrUnreachable)
	}
	return errors.Is(syscall.Kill(owner, 0), syscall.ESRCH)
}

// KillOwn kills the services of the worker that calls it, and returns when that is verified or ctx has ended. The worker must be stopping,
// so that it starts none of them again.
func (s Services) KillOwn(ctx context.Context) {
	s.killWhile(ctx, func() bool { return true })
}
