package recovery

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/solovip/solovip/daemon/background"
	"github.com/solovip/solovip/daemon/executor"
	"github.com/solovip/solovip/daemon/executor/restart"
	"github.com/solovip/solovip/daemon/network/hostnet"
	"github.com/solovip/solovip/daemon/services/guarding"
	"github.com/solovip/solovip/daemon/services/orphans"
	"github.com/solovip/solovip/daemon/state/runstate"
	"github.com/solovip/solovip/fencing/guard"
	"github.com/solovip/solovip/internal/disk/format"
	"github.com/solovip/solovip/internal/host/boottime"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/vrrp/holding"
	"github.com/solovip/solovip/vrrp/vip"
)

// Recovery holds what a starting daemon has found out about the previous run.
type Recovery struct {
	Left    *runstate.Left         // what the previous run has left in place for a live upgrade, or nil
	Adopted map[string]node.Kept   // the claims of Left that this run continues to hold
	Former  map[string]node.Former // the claims whose addresses were still on this host, and that the node may release
	Strays  []string               // claims whose guarded services ran before the start and may still run

	bg      *background.Group
	claims  *executor.Claims
	host    *hostnet.Host
	guards  *guarding.Guards
	runDir  string
	found   restart.Found
	cleaned []string // claims of the previous run that were cleaned up
	killed  []string // services of the previous run that are verified to be stopped
	alive   []string // services of the previous run that could not be verified to be stopped
	unsure  bool     // there may be guarded services that killGuards did not find
	swept   bool     // killGuards has looked through all run files
}

// New returns a Recovery that has done nothing yet.
func New(bg *background.Group, claims *executor.Claims, host *hostnet.Host, guards *guarding.Guards, runDir string) *Recovery {
	return &Recovery{bg: bg, claims: claims, host: host, guards: guards, runDir: runDir}
}

// Begin is the first thing that a daemon does. It removes what the previous run has left, except for what was left in place for a live
// upgrade. It uses only the run state, because the configuration may have changed or be broken by now.
//
// The previous run is certainly dead: this process holds the lock of the run directory, which the kernel releases only when its owner is
// gone.
func (r *Recovery) Begin(ctx context.Context) error {
	err := r.open(ctx)
	if err != nil {
		return err
	}
	if r.Left, err = r.host.Run.Take(); err != nil {
		r.bg.Log.Error("cannot adopt the VIPs and guarded services that the previous solovip process left in place for the live "+
			"upgrade", "err", err)
		r.Left = nil
	}
	r.found.Left = r.Left
	return r.CleanUp(ctx)
}

// open waits for any kill that is under way, and opens the host's network and the run state.
//
// If the run state is unusable, open kills all guarded services that a previous run may have started as a holder. That cannot wait, because
// the kernel removes expired addresses by itself, but does not stop services. [Recovery.Assume] handles the rest once the configuration is
// known.
func (r *Recovery) open(ctx context.Context) error {
	if err := orphans.Await(r.runDir); err != nil {
		r.bg.Log.Warn("solovip cannot tell whether the guarded services of the previous run are still being killed", "err", err)
	}
	err := r.host.Open()
	damaged := err == nil && r.host.Run.Damage != nil
	if damaged {
		r.bg.Log.Error("the state file of solovip's previous run is unreadable: to be safe, removing all configured VIPs, "+
			"routes and rules, and stopping the guarded services", "err", r.host.Run.Damage)
	}
	if damaged || format.Refused(err) {
		defer r.assume(orphans.Killing)()
		r.killGuards(ctx, nil, func(g *guard.Guard) bool { return !g.Always() })
	}
	return err
}

// Assume rebuilds a damaged run state from the configuration. It lists every configured claim, because the previous run may have held any
// of them. If the run state is intact, it does nothing.
func (r *Recovery) Assume() error {
	if r.host.Run.Damage == nil {
		return nil
	}
	for name, set := range r.claims.Settings().Claims {
		c := runstate.Claim{Gated: r.claims.Settings().Gated(), Guards: set.GuardNames()}
		for _, instance := range set.Instances {
			in := r.claims.Settings().Instances[instance]
			added, err := r.host.Added(in.Addresses, in.Owner)
			if err != nil {
				return err
			}
			c.Addresses = append(c.Addresses, added...)
		}
		r.host.Run.Data.Claims[name] = c
	}
	if err := r.host.Run.Write(); err != nil {
		r.bg.Log.Error("solovip's state file in the run directory cannot be written: after a crash, "+
			"the next solovip process would not know what to clean up", "err", err)
	}
	return nil
}

// CleanUpAll is like CleanUp, but also removes what was left in place for a live upgrade.
func (r *Recovery) CleanUpAll(ctx context.Context) error {
	r.found.Left = nil
	return r.CleanUp(ctx)
}

// Restored completes the state that was read from the state directory. It adds the claims that the node adopts, and those of the previous
// run that it releases.
func (r *Recovery) Restored(stored node.Restored) node.Restored {
	r.found.Stored = stored
	r.found.Stored.Trials = r.host.Run.Trials()
	return r.decide().Restored
}

// decide asks package restart for a plan, based on what has been found so far.
func (r *Recovery) decide() restart.Plan {
	plan := restart.Decide(r.found)
	r.Adopted, r.Former = plan.Restored.Kept, plan.Restored.Former
	return plan
}

// CleanUp removes the addresses, routes and guarded services that the run state lists, except for those that were left in place and may
// still be adopted. It records what it finds, such as whether a claim's addresses were still on the host, because that decides whether the
// claim may be released. It can be called again, and then skips the claims that it has already cleaned up.
func (r *Recovery) CleanUp(ctx context.Context) error {
	r.found.Now, r.found.Listed, r.found.Damaged = boottime.Now(), maps.Clone(r.host.Run.Data.Claims), r.host.Run.Damage != nil
	plan := r.decide()
	r.host.DropExtras(plan.Stay)
	var names, guards []string
	listed := map[string][]holding.Entry{}
	for _, name := range plan.Clean {
		if slices.Contains(r.cleaned, name) {
			continue
		}
		c := r.host.Run.Data.Claims[name]
		if c.Gated {
			if err := r.host.LockGate(); err != nil {
				return fmt.Errorf("resource group %s: cannot clean up after solovip's previous run: %w", name, err)
			}
		}
		on, err := r.anyThere(c, listed)
		if err == nil {
			err = r.host.RemoveLeft(c.Addresses)
		}
		if err == nil && c.Gated {
			err = r.host.Gate.Unguard(executor.Gated(c.Addresses))
		}
		if err != nil {
			return fmt.Errorf("resource group %s: cannot clean up after solovip's previous run: %w", name, err)
		}
		if on {
			r.found.On = append(r.found.On, name)
		}
		names, guards = append(names, name), append(guards, c.Guards...)
		if on || r.host.Run.Damage == nil {
			r.bg.Log.Warn("the previous run ended without releasing a VIP: it has been removed now", "claim", name, "were_on", on)
		}
	}
	// If the previous run died while it was releasing a claim, the run state may no longer list the claim, although its services are still
	// running. Their run files reveal them, so those files are searched at least once.
	if len(guards) > 0 || !r.swept {
		r.swept = true
		// If a live upgrade keeps all services, this process has nothing to kill. It then does not tell the supervisor that it is killing
		// them, so that the supervisor still steps in if this process hangs here.
		keepsAll := len(guards) == 0 && len(plan.Stay) > 0
		if !keepsAll {
			defer r.assume(orphans.Killing)()
		}
		r.killGuards(ctx, guards, func(g *guard.Guard) bool {
			return slices.Contains(guards, g.Name()) || !g.Always() && !slices.ContainsFunc(plan.Stay, func(name string) bool {
				return slices.Contains(r.host.Run.Data.Claims[name].Guards, g.Name())
			})
		})
	}
	for _, name := range names {
		if slices.ContainsFunc(r.host.Run.Data.Claims[name].Guards, func(g string) bool { return slices.Contains(r.alive, g) }) {
			r.found.Unstopped = append(r.found.Unstopped, name) // the claim is not released, so the next holder waits for these services
		}
	}
	r.cleaned = append(r.cleaned, names...)
	r.decide()
	return nil
}

// anyThere reports whether one of the claim's addresses is still on this host. The prefix length has to match too, because the host's own
// configuration may have the same address with a different one. listed caches the addresses of each interface.
//
// If the claim used the gate (the nftables rules that block a VIP when its permission expires), an address without a lifetime does not
// count. The gate may have blocked that address for days, while another node held the VIP (rule S13 in docs/internals/safety.md).
func (r *Recovery) anyThere(c runstate.Claim, listed map[string][]holding.Entry) (bool, error) {
	for _, a := range c.Addresses {
		there, known := listed[a.Interface]
		if !known {
			var err error
			if there, err = r.host.Kernel.Entries(a.Interface); err != nil && !errors.Is(err, vip.ErrInterface) {
				return false, err
			}
			listed[a.Interface] = there
		}
		if slices.ContainsFunc(there, func(e holding.Entry) bool { return e.Prefix == a.Prefix && (e.Lifetime != 0 || !c.Gated) }) {
			return true, nil
		}
	}
	return false, nil
}

// Sweep removes the addresses, routes and guarded services that the configuration names, but that the run state does not list. They may
// come from a run whose run directory is gone, or from another program. A node that starts holds nothing except for its adopted claims, so
// none of them may stay.
func (r *Recovery) Sweep(ctx context.Context) error {
	s := r.claims.Settings()
	for _, name := range slices.Sorted(maps.Keys(s.Claims)) {
		if _, kept := r.Adopted[name]; kept {
			continue
		}
		r.host.Routing.Sweep(name, s.Claims[name].Extras)
		off, err := r.host.Placer.Drop(name, s.Claims[name].Addresses)
		if err != nil {
			return fmt.Errorf("resource group %s: cannot clean up after solovip's previous run: %w", name, err)
		}
		if err := r.host.Unguard(off); err != nil {
			return fmt.Errorf("resource group %s: %w", name, err)
		}
	}
	r.bg.Heart.While(func() { r.stopOthers(ctx) })
	return nil
}

// Released removes the claims of the previous run from the run state. Call it after the other nodes have been told of their release.
func (r *Recovery) Released() {
	r.host.Run.Forget(r.cleaned...)
	r.host.Tidy()
}
