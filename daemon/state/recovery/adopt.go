package recovery

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/solovip/solovip/daemon/executor/restart"
	"github.com/solovip/solovip/daemon/settings"
	"github.com/solovip/solovip/daemon/state/runstate"
	"github.com/solovip/solovip/fencing/guard"
	"github.com/solovip/solovip/node"
)

// This file has both sides of a live upgrade: the old process leaves its claims in place, and the new process adopts them.

// Leave prepares a live upgrade. It records the held claims in the run state, so that the next process can adopt them. The caller has
// filled left with the states of the trackers.
func (r *Recovery) Leave(now time.Time, kept map[string]node.Kept, left *runstate.Left) error {
	if err := r.host.Run.Leave(now, r.claims.Settings(), kept, left); err != nil {
		return err
	}
	if err := guard.Linger(r.runDir); err != nil {
		r.bg.Log.Warn("cannot keep the output pipes of the guarded services open during the live upgrade: "+
			"a service that writes to its standard output may get SIGPIPE", "err", err)
	}
	r.bg.Log.Info("the VIPs and guarded services stay up for the next solovip process on this host", "claims", slices.Sorted(maps.Keys(kept)))
	return nil
}

// Adopt takes over the claims that the previous run has left in place, if the current configuration has not changed them. It cleans up all
// other claims of that run.
func (r *Recovery) Adopt(ctx context.Context) error {
	s := r.claims.Settings()
	r.found.File = &restart.File{Mode: s.Node.Mode, Claims: map[string]restart.Claim{}}
	for name := range r.host.Run.Data.Claims {
		if set, there := s.Claims[name]; there && r.Left != nil && !r.guardsChanged(set) {
			r.found.File.Claims[name] = restart.Claim{Addresses: r.host.Placer.Wanted(name, set.Addresses), Guards: set.GuardNames()}
		}
	}
	if err := r.CleanUp(ctx); err != nil {
		return err
	}
	r.host.NoAccept.Open(slices.Sorted(maps.Keys(r.Adopted)))
	return nil
}

// guardsChanged reports whether the configuration of the claim's guarded services differs from the one with which they were started. Such a
// claim is not adopted: its services are stopped according to their old configuration, and it is released.
func (r *Recovery) guardsChanged(set settings.Claim) bool {
	return slices.ContainsFunc(slices.Concat(set.Guards, set.Always), func(g guard.Config) bool {
		g.RunDir = r.runDir
		return guard.Changed(g)
	})
}
