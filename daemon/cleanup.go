package daemon

import (
	"context"
	"errors"
	"fmt"
	"syscall"
	"time"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/daemon/services/orphans"
	"github.com/solovip/solovip/daemon/state/runstate"
	"github.com/solovip/solovip/fencing/guard"
	"github.com/solovip/solovip/internal/async/wait"
	"github.com/solovip/solovip/internal/host/boottime"
	"github.com/solovip/solovip/internal/host/processes"
)

// usualEnd is how long a killed worker takes to end if nothing hangs. Then its addresses are removed before its services are killed.
const usualEnd = 100 * time.Millisecond

// CleanUp removes what a previous run of the daemon left, as the next start would, but starts nothing. If that run
// is still alive, CleanUp returns an error; with kill, it kills that run first. If the run was killed and cannot end, its guarded
// services are killed all the same.
func CleanUp(ctx context.Context, opt Options, kill bool) error {
	if worker, err := control.Owner(opt.RunDir); err == nil {
		if err := endWorker(ctx, opt, worker, kill); err != nil {
			return err
		}
	}
	ctx, done := context.WithCancel(ctx)
	defer done()
	if _, err := control.Owner(opt.RunDir); errors.Is(err, control.ErrUnreachable) { // no daemon is running
		go killIfLate(ctx, opt)
	}
	socket, err := control.Listen(opt.RunDir)
	if err != nil {
		return err
	}
	defer socket.Close()
	d := newDaemon(ctx, opt)
	defer d.host.Close()
	return d.recovery.Finish(ctx, d.loader.Read)
}

// usualCleanUp is how long a clean-up takes to reach the guarded services if nothing hangs.
const usualCleanUp = 200 * time.Millisecond

// killIfLate kills the guarded services beside a clean-up that takes longer than usual. The clean-up writes to the run directory
// before it reaches the services, so it would never kill them if that disk hangs.
func killIfLate(ctx context.Context, opt Options) {
	if wait.Pause(ctx, usualCleanUp) {
		orphansOf(opt).KillUntil(ctx, guard.Targets{})
	}
}

func orphansOf(opt Options) orphans.Services {
	by := config.Options{ConfigID: opt.ConfigID, Keepalived: opt.Keepalived}
	return orphans.Services{RunDir: opt.RunDir, Log: opt.Logger, File: opt.File, Options: by}
}

// endWorker deals with the worker that has the run directory. Without kill it leaves a living daemon alone.
func endWorker(ctx context.Context, opt Options, worker int, kill bool) error {
	if kill {
		opt.Logger.Warn("killing a leftover process of the solovip daemon", "process", worker)
		if err := syscall.Kill(worker, syscall.SIGKILL); err != nil && !errors.Is(err, syscall.ESRCH) {
			return fmt.Errorf("cannot kill process %d: %w", worker, err)
		}
	} else if daemonLives(opt.RunDir, worker) {
		return nil
	}
	soon, cancel := context.WithTimeout(ctx, usualEnd)
	defer cancel()
	awaitUnlock(soon, opt.RunDir, worker)
	if !hasLock(opt.RunDir, worker) {
		return nil
	}
	orphansOf(opt).Kill(ctx, worker)
	if kill {
		awaitUnlock(ctx, opt.RunDir, worker)
	}
	if hasLock(opt.RunDir, worker) {
		return fmt.Errorf("solovip's process %d cannot finish exiting, perhaps because a disk hangs: "+
			"its VIPs and routes cannot be removed yet", worker)
	}
	return nil
}

// daemonLives reports whether the worker runs, or ends for a live upgrade that can still succeed.
func daemonLives(runDir string, worker int) bool {
	return !processes.Ending(worker) || runstate.Peek(runDir).Adoptable(boottime.Now())
}

func hasLock(runDir string, worker int) bool {
	owner, err := control.Owner(runDir)
	return err == nil && owner == worker
}

func awaitUnlock(ctx context.Context, runDir string, worker int) {
	for hasLock(runDir, worker) {
		if !wait.Pause(ctx, 10*time.Millisecond) {
			return
		}
	}
}
