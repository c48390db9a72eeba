package orphans

import (
	"context"
	"slices"
	"time"

	"github.com/solovip/solovip/daemon/executor/restart"
	"github.com/solovip/solovip/daemon/state/runstate"
	"github.com/solovip/solovip/fencing/guard"
	"github.com/solovip/solovip/internal/async/wait"
	"github.com/solovip/solovip/internal/host/boottime"
)

// This file is for the supervisor, while it has no worker that looks after the services of an earlier one. In a live upgrade those services
// keep running on purpose, but nobody renews their permission until the new worker has started. If that worker hangs or fails, another
// node takes over and starts its own services.

const (
	// cleanUpWithin is how long the first worker gets to kill services that were not left in place on purpose.
	cleanUpWithin = 800 * time.Millisecond

	// longestOverrun is how long the services of one claim may keep running after their permission has ended, while another claim's
	// permission is still valid. The node that takes over allows for more than twice as much before it starts its own services.
	longestOverrun = time.Second

	// abandonedFor is how long KillAbandoned repeats a kill that it cannot verify.
	abandonedFor = 5 * time.Second
)

// WatchInherited kills the services of an earlier worker when their permission ends, unless a new worker attends to them by then. It
// returns at once, and the watch lasts until ctx ends at the latest. Call it before the new worker starts, because that worker deletes the
// earlier worker's note from the run state, which says when the permissions end. known returns the services without reading the run
// directory.
//
// WatchInherited returns false, and watches nothing, if another daemon may be using the run directory.
func (s Services) WatchInherited(ctx context.Context, known func() guard.Targets) (inherits bool) {
	run, owner := runstate.Peek(s.RunDir), s.owner()
	mayBeInContainer := owner == dead && run.Left == nil // a process of another PID namespace looks dead
	if owner == stranger || mayBeInContainer {
		return false
	}
	deadline := inheritedUntil(run)
	// The lock file is opened now, because the run directory may hang at the deadline. The lock shows that the new worker has started. The
	// worker's heartbeat cannot be used for that: a supervisor that is short of CPU time may see its own timer before the heartbeat, and
	// would kill the services of a healthy worker.
	duties, _ := openLock(s.RunDir, 0)
	go func() {
		defer func() { _ = duties.Close() }() // it was only read, or is nil
		if guard.ReadTargets(s.RunDir).Empty() {
			return
		}
		unattended := func() bool {
			if isGone(duties) { // the worker creates a new file
				_ = duties.Close()
				duties, _ = openLock(s.RunDir, 0)
			}
			attended := Attending.isAssumed(duties) && s.owner() != dead
			return ctx.Err() == nil && !attended
		}
		for unattended() && restart.SinceBoot(boottime.Now()) < deadline {
			wait.Pause(ctx, signalEvery)
		}
		if unattended() {
			s.killInherited(ctx, known(), unattended)
		}
	}()
	return true
}

// killInherited kills the services until they are verified to be stopped, or are no longer unattended.
func (s Services) killInherited(ctx context.Context, known guard.Targets, unattended func() bool) {
	killing, done := context.WithCancel(ctx)
	defer done()
	go func() {
		defer done()
		s.stopUnattended(killing)
	}()
	s.signalWhile(known, func() bool { return killing.Err() == nil && unattended() }, func() {
		s.Log.Warn("no worker process has taken over the guarded services of the previous solovip process in time: killing them")
	})
}

// inheritedUntil returns the time, counted from the boot, at which the inherited services have to be killed.
//
// The services of all claims are killed together. So the time is the end of the last permission, but at most longestOverrun after the end
// of the first. That lets a worker that is merely slow still adopt some of the claims.
func inheritedUntil(run runstate.Data) time.Duration {
	var ends []time.Duration
	if run.Left != nil {
		for name, left := range run.Left.Claims {
			if len(run.Claims[name].Guards) > 0 {
				ends = append(ends, left.Until)
			}
		}
	}
	if len(ends) == 0 {
		return restart.SinceBoot(boottime.Now()) + cleanUpWithin
	}
	return min(slices.Max(ends), slices.Min(ends)+longestOverrun)
}

// KillAbandoned kills the services that the run directory still lists. The supervisor calls it before it exits after a failure. If another
// daemon is using the run directory, it does nothing. known has the services that were read into memory earlier.
func (s Services) KillAbandoned(ctx context.Context, known guard.Targets) {
	if owner := s.owner(); owner != nobody && owner != dead {
		return
	}
	known.Kill()
	if !s.listsServices() {
		return
	}
	_ = awaitKills(s.RunDir, 0) // this fails if the lock file is missing, and then no other kill can be detected
	ctx, cancel := context.WithTimeout(ctx, abandonedFor)
	defer cancel()
	s.stopUnattended(ctx)
}

// listsServices reports whether the run directory names a service that only a holder may run. It returns false to a user who may not read
// the directory.
func (s Services) listsServices() bool {
	for _, c := range runstate.Peek(s.RunDir).Claims {
		if len(c.Guards) > 0 {
			return true
		}
	}
	return !guard.ReadTargets(s.RunDir).Empty()
}
