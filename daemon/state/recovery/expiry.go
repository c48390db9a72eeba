package recovery

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/solovip/solovip/daemon/executor/restart"
	"github.com/solovip/solovip/daemon/services/guarding"
	"github.com/solovip/solovip/daemon/services/orphans"
	"github.com/solovip/solovip/fencing/guard"
	"github.com/solovip/solovip/internal/async/wait"
	"github.com/solovip/solovip/internal/host/boottime"
)

// WatchLeft protects a live upgrade whose start takes too long, for example because it waits for a disk. Only the daemon's loop watches
// permissions, and the loop is not running yet. So WatchLeft kills the guarded services that were left in place as soon as their permission
// ends. Call end before the loop begins; it waits for a kill that is under way.
//
// The supervisor watches the same permissions, in case this whole process hangs. WatchLeft is still needed if the supervisor has died.
func (r *Recovery) WatchLeft(ctx context.Context) (end func()) {
	if r.Left == nil {
		return func() {}
	}
	starting, cancel := context.WithCancel(ctx)
	var all sync.WaitGroup
	var killing sync.RWMutex // each kill holds it for reading
	for name, left := range r.Left.Claims {
		guards := slices.Clone(r.host.Run.Data.Claims[name].Guards)
		if len(guards) == 0 || slices.Contains(r.cleaned, name) {
			continue
		}
		all.Go(func() {
			wait.Pause(starting, left.Until-restart.SinceBoot(boottime.Now()))
			killing.RLock()
			defer killing.RUnlock()
			if starting.Err() == nil {
				r.bg.Log.Error("this node's permission expired before the live upgrade had finished: killing the guarded services",
					"claim", name)
				r.killExpired(ctx, guards)
			}
		})
	}
	return func() {
		r.bg.Heart.While(func() {
			// Poll with TryLock. A waiting Lock would block new readers, and so delay the kill for the next permission that ends.
			for !killing.TryLock() {
				wait.Pause(context.WithoutCancel(ctx), lookEvery)
			}
			cancel()
			killing.Unlock()
			all.Wait()
		})
	}
}

// lookEvery is how often the start checks whether the kills of WatchLeft have finished.
const lookEvery = 10 * time.Millisecond

// killExpired kills the named services. It runs concurrently with the start, so it must not record anything in r. The start or the node
// later verifies that the services have stopped, before the claim is released.
func (r *Recovery) killExpired(ctx context.Context, names []string) {
	defer r.assume(orphans.Killing)()
	// If a run file is unusable, the start stops that service later, using the configuration.
	found, _ := guard.Adopt(r.runDir, names, guarding.SystemdUnits, r.bg.Log)
	var all sync.WaitGroup
	for _, g := range found {
		all.Go(func() {
			defer g.Close()
			if slices.Contains(names, g.Name()) {
				_ = r.insist(ctx, g.Kill) // it logs the failures
			}
		})
	}
	all.Wait()
}
