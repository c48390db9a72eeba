package guarding

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/fencing/guard"
	"github.com/solovip/solovip/internal/ocf"
	"github.com/solovip/solovip/internal/wait"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/node/settings"
)

// strayEvery is how often to check whether somebody else has started guarded services here, by hand or by a package
// upgrade.
const strayEvery = 500 * time.Millisecond

// strayPause returns that time for these guards. An agent is not asked more often than on the holder, because it may ask a cloud.
func strayPause(all []guard.Config) time.Duration {
	pause := strayEvery
	for _, g := range all {
		if ocf.IsEnv(g.Env) {
			pause = max(pause, g.HealthInterval)
		}
	}
	return pause
}

// watchStrays reports guarded services that run although the node has not started them, until g is closed.
func (gs *Guards) watchStrays(claim string, g *services) {
	if g.only.Empty() || g.stopLooking != nil {
		return
	}
	ctx, cancel := context.WithCancel(gs.bg.Ctx)
	g.stopLooking = cancel
	gs.bg.Go(func() {
		gs.lookForStrays(ctx, claim, g)
	})
}

// lookForStrays also reports the role of services with roles.
func (gs *Guards) lookForStrays(ctx context.Context, claim string, g *services) {
	for pause := strayEvery; wait.Pause(ctx, pause); {
		g.mu.Lock()
		turn, off := g.turn, g.off
		pause = g.strayEvery
		g.mu.Unlock()
		if !off {
			continue
		}
		roles := g.only.Where((*guard.Guard).IsRole, true)
		promoted, others := stateOf(ctx, roles), stateOf(ctx, g.only.Where((*guard.Guard).IsRole, false))
		g.mu.Lock()
		same := g.turn == turn
		g.mu.Unlock()
		if same && !roles.Empty() {
			role := [...]arbiter.Role{guard.Unknown: arbiter.RoleUnknown, guard.Running: arbiter.RolePrimary, guard.Stopped: arbiter.RoleStandby}[promoted]
			gs.bg.Post(node.RoleSeen{Claim: claim, Role: role})
		}
		if same && (promoted == guard.Running || others == guard.Running) { // an unknown state is not reported
			gs.bg.Post(node.GuardsDone{Claim: claim, Stray: true})
		}
	}
}

// stateOf returns whether one of the services runs.
func stateOf(ctx context.Context, set *guard.Set) guard.State {
	ctx, cancel := wait.Limit{Name: "the time to ask for its state", Time: 15 * time.Second}.Within(ctx) // a status command may be slow, or hang
	defer cancel()
	state, _ := set.Running(ctx)
	return state
}

// StopLooking ends the search for services that others start. It is for a node that has stopped, and would not stop them.
func (gs *Guards) StopLooking() {
	for _, g := range gs.byClaim {
		if g.stopLooking != nil {
			g.stopLooking()
		}
	}
}

// StopOthers stops the services of a claim that has not begun, in order. Any goroutine may call it.
func (gs *Guards) StopOthers(ctx context.Context, claim string, set settings.Claim) error {
	g := gs.open(claim, set)
	defer g.close()
	if err := g.broken(); err != nil {
		return err
	}
	return g.only.Stop(ctx)
}

// KeepStopped stops the guarded services with run_on master whenever they run, until end is called. It is for claims in which this
// node takes no part. The boot may start their services. Those with roles start as standbys, or ran before solovip did.
func (gs *Guards) KeepStopped(claims map[string]settings.Claim) (end func()) {
	ctx, cancel := context.WithCancel(gs.bg.Ctx)
	var all sync.WaitGroup
	for name, set := range claims {
		set.Guards = slices.DeleteFunc(slices.Clone(set.Guards), func(g guard.Config) bool { return g.Stateful.HasRoles() })
		if set.Always = nil; len(set.Guards) > 0 {
			all.Go(func() { gs.stopWhileWaiting(ctx, name, set) })
		}
	}
	return func() {
		cancel()
		gs.bg.Heart.While(all.Wait)
	}
}

func (gs *Guards) stopWhileWaiting(ctx context.Context, claim string, set settings.Claim) {
	g := gs.open(claim, set)
	defer g.close()
	for wait.Pause(ctx, strayPause(set.Guards)) {
		if stateOf(ctx, g.only) == guard.Running {
			gs.bg.Limited.Warn("guarded services run on a node that takes no part: they are stopped", "claim", claim)
			if err := g.only.Stop(ctx); err != nil && ctx.Err() == nil {
				gs.bg.Limited.Error("guarded services cannot be shown to be stopped", "claim", claim, "err", err)
			}
		}
	}
}
