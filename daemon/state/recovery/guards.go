package recovery

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/solovip/solovip/daemon/services/guarding"
	"github.com/solovip/solovip/daemon/services/orphans"
	"github.com/solovip/solovip/fencing/guard"
	"github.com/solovip/solovip/internal/async/wait"
)

// This file kills or stops the guarded services that the previous run has left running. The supervisor may kill them too if this process is
// late, so the two coordinate through the locks of package orphans.

// killGuards kills, in parallel, the guarded services that the parameter which selects. It finds the services through their run files, but
// also finds those in names if their file is missing. Each service is added to r.killed if it is verified to be stopped, and to r.alive
// otherwise.
func (r *Recovery) killGuards(ctx context.Context, names []string, which func(*guard.Guard) bool) {
	left, err := guard.Adopt(r.runDir, names, guarding.SystemdUnits, r.bg.Log)
	if err != nil {
		r.unsure = true
		r.bg.Log.Error("solovip's record of a guarded service in the run directory cannot be used; the service will be stopped when the configuration has been read", "err", err)
	}
	var all sync.WaitGroup
	var mu sync.Mutex // guards killed and alive
	for _, g := range left {
		if !which(g) {
			g.Close()
			continue
		}
		all.Go(func() {
			defer g.Close()
			err := r.insist(ctx, g.Kill)
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				r.bg.Log.Error("solovip cannot verify that a guarded service of the previous run has stopped", "guard", g.Name(), "err", err)
				r.alive = append(r.alive, g.Name())
				return
			}
			r.killed = append(r.killed, g.Name())
		})
	}
	all.Wait()
}

// assume tells the supervisor that this process is looking after the guarded services, so that the supervisor does not kill them itself
// until end is called. If the supervisor has already begun a kill, assume waits for that kill to finish.
func (r *Recovery) assume(duty orphans.Duty) (end func()) {
	end, err := orphans.Assume(r.runDir, duty)
	if err != nil {
		r.bg.Log.Warn("solovip cannot tell whether the guarded services of the previous run are still being killed", "err", err)
	}
	return end
}

// Attend takes the guarded services over from the supervisor, which protects those of the previous run during the start. Call it just
// before the loop begins, and call end when the loop has ended.
func (r *Recovery) Attend() (end func()) {
	r.bg.Heart.Now() // from the first heartbeat on, the supervisor notices within 2 s that this process hangs
	r.bg.Heart.While(func() { end = r.assume(orphans.Attending) })
	return end
}

// The kill of a service of the previous run is tried every insistEvery, at most insistTimes times. In total that is less than the
// supervisor's timeout for a start.
const (
	insistEvery = time.Second
	insistTimes = 5
)

// insist repeats the kill of a guarded service until the service is verified to be stopped. A machine on which a daemon has just died may
// be too busy to verify that at the first attempt.
func (r *Recovery) insist(ctx context.Context, kill func(context.Context) error) error {
	for try := 1; ; try++ {
		err := kill(ctx)
		if err == nil || try == insistTimes || !wait.Pause(ctx, insistEvery) {
			return err
		}
		r.bg.Log.Warn("solovip cannot verify yet that a guarded service of the previous run has stopped", "err", err)
	}
}

// stopOthers stops the configured guarded services that killGuards has not killed. If such a service is running, something other than
// solovip has started it, so it gets an orderly stop instead of a kill. If a claim's services cannot be verified to be stopped, the claim
// is not released.
func (r *Recovery) stopOthers(ctx context.Context) {
	var all sync.WaitGroup
	var mu sync.Mutex // guards the fields of r
	alive := slices.Clone(r.alive)
	for _, name := range slices.Sorted(maps.Keys(r.claims.Settings().Claims)) {
		set := r.claims.Settings().Claims[name]
		if _, kept := r.Adopted[name]; kept || !slices.ContainsFunc(set.Guards, func(g guard.Config) bool { return !slices.Contains(r.killed, g.Name) }) {
			continue
		}
		// A service with roles, such as a database, may be a healthy primary that solovip has not promoted. The node decides later what
		// happens to it, and to the other services of its claim.
		spared := slices.ContainsFunc(set.Guards, func(g guard.Config) bool { return g.Stateful.HasRoles() })
		if spared && !slices.ContainsFunc(set.GuardNames(), func(g string) bool { return slices.Contains(alive, g) }) {
			continue
		}
		all.Go(func() {
			err := r.guards.StopOthers(ctx, name, set)
			mu.Lock()
			defer mu.Unlock()
			r.alive = slices.DeleteFunc(r.alive, func(g string) bool { return err == nil && slices.Contains(set.GuardNames(), g) })
			if err != nil {
				r.bg.Log.Error("solovip cannot verify that the guarded services of the previous run have stopped: "+
					"it will try again to kill them, and the next holder has to wait before it starts its own", "claim", name, "err", err)
				r.found.Unstopped = append(r.found.Unstopped, name)
				r.Strays = append(r.Strays, name)
			}
		})
	}
	all.Wait()
}
