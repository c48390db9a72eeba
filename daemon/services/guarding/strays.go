package guarding

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/daemon/executor"
	"github.com/solovip/solovip/daemon/settings"
	"github.com/solovip/solovip/fencing/guard"
	"github.com/solovip/solovip/internal/async/wait"
	"github.com/solovip/solovip/node"
)

// A "stray" is a guarded service that is running although the node has not started it, for example after a package upgrade. This file looks
// for strays, and stops them in claims that the node does not manage.

// strayEvery is how often to look for strays. A guard that needs a command from the configuration for that runs the command less often: see
// [guard.Set.Glance].
const strayEvery = 500 * time.Millisecond

// watchStrays starts lookForStrays and reportSurveys for a claim. Both continue until g is closed.
func (gs *Guards) watchStrays(claim string, g *services) {
	if g.only.Empty() || g.stopLooking != nil {
		return
	}
	ctx, cancel := context.WithCancel(gs.bg.Ctx)
	g.stopLooking = cancel
	gs.bg.Go(func() {
		gs.lookForStrays(ctx, claim, g)
	})
	gs.bg.Go(func() { gs.reportSurveys(ctx, claim, g) })
}

// lookForStrays polls the services while they should be stopped, and reports any that are running. It also reports the current role of
// services with roles. If the state of a service is unknown, it sends the node a "doubt", and withdraws the doubt once the state is known
// again.
func (gs *Guards) lookForStrays(ctx context.Context, claim string, g *services) {
	for doubted, last := false, 0; wait.Pause(ctx, strayEvery); {
		g.mu.Lock()
		turn, off := g.turn, g.off
		g.mu.Unlock()
		if !off {
			if doubted { // withdraw the last doubt, which may have reached the node only after the start
				gs.bg.PostResult(g.generation, doubt(claim, false, nil))
			}
			doubted = false
			continue
		}
		// A doubt that was sent while the services were running may have reached the node only after the stop. So after each stop, one
		// withdrawal is sent in any case.
		doubted, last = doubted || turn != last, turn
		roles := g.only.Where((*guard.Guard).IsRole, true)
		promoted, noRole := roles.Glance(ctx)
		others, unknown := g.only.Where((*guard.Guard).IsRole, false).Glance(ctx)
		g.mu.Lock()
		same := g.turn == turn
		g.mu.Unlock()
		if !same {
			continue
		}
		if !roles.Empty() {
			role := [...]arbiter.Role{guard.Unknown: arbiter.RoleUnknown, guard.Running: arbiter.RolePrimary, guard.Stopped: arbiter.RoleStandby}[promoted]
			seen := node.RoleSeen{Claim: claim, Role: role}
			if all := roles.Warnings(); len(all) > 0 {
				seen.Warns = all[0].Guard
			}
			gs.bg.PostResult(g.generation, seen)
		}
		if unknown = cmp.Or(unknown, noRole); unknown != nil || doubted {
			doubted = unknown != nil
			gs.bg.PostResult(g.generation, doubt(claim, false, unknown))
		}
		if promoted == guard.Running || others == guard.Running {
			gs.bg.PostResult(g.generation, node.GuardsDone{Claim: claim, Stray: true})
		}
	}
}

// StopLooking ends the search for strays. It is called when the node has stopped, and would no longer act on them.
func (gs *Guards) StopLooking() {
	for _, g := range gs.byClaim {
		if g.stopLooking != nil {
			g.stopLooking()
		}
	}
}

// StopOthers cleanly stops the services of a claim for which Begin has not been called. Any goroutine may call it.
func (gs *Guards) StopOthers(ctx context.Context, claim string, set settings.Claim) error {
	g := gs.open(claim, executor.Generation{}, set)
	defer g.close()
	if err := g.broken(); err != nil {
		return err
	}
	return g.only.Stop(ctx)
}

// KeepStopped stops the guarded services with run_on master whenever they are found running, until end is called. It is for claims in which
// this node takes no part, whose services may still be started at boot. It leaves out services with roles, because those either start as
// replicas, or were running before solovip was.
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
	g := gs.open(claim, executor.Generation{}, set)
	defer g.close()
	for wait.Pause(ctx, strayEvery) {
		if state, _ := g.only.Glance(ctx); state == guard.Running { // a service in an unknown state could not be stopped either
			gs.bg.Limited.Warn("guarded services are running on this node, which is not taking part in the cluster: "+
				"stopping them", "claim", claim)
			if err := g.only.Stop(ctx); err != nil && ctx.Err() == nil {
				gs.bg.Limited.Error("solovip cannot verify that the guarded services have stopped", "claim", claim, "err", err)
			}
		}
	}
}
