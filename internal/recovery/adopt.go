package recovery

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/solovip/solovip/fencing/guard"
	"github.com/solovip/solovip/internal/boottime"
	"github.com/solovip/solovip/internal/runstate"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/node/settings"
)

// Leave records what is held, so that a successor may adopt it. left has the states of the trackers.
func (r *Recovery) Leave(now time.Time, kept map[string]node.Kept, left *runstate.Left) error {
	left.Mode, left.Claims = r.claims.Settings().Node.Mode.String(), map[string]runstate.LeftClaim{}
	for name, k := range kept {
		until := k.Until()
		if until.IsZero() {
			until = now.Add(r.claims.Settings().Claims[name].Patience)
		}
		left.Claims[name] = runstate.LeftClaim{Leased: runstate.SinceBoot(k.Leased), Promised: runstate.SinceBoot(k.Promised), Lasts: k.Lasts, Until: runstate.SinceBoot(until)}
	}
	if err := r.host.Run.Leave(left, kept); err != nil {
		return err
	}
	if err := guard.Linger(r.runDir); err != nil {
		r.bg.Log.Warn("a guarded service that writes to its standard output may get SIGPIPE", "err", err)
	}
	r.bg.Log.Info("leaving what is held in place for a successor", "claims", slices.Sorted(maps.Keys(kept)))
	return nil
}

// InPlace returns the claims that the previous run left in place and that may still be adopted.
func (r *Recovery) InPlace() []string {
	if r.Left == nil {
		return nil
	}
	var names []string
	for _, name := range slices.Sorted(maps.Keys(r.Left.Claims)) {
		if _, known := r.host.Run.Data.Claims[name]; known && boottime.Now().Before(runstate.AtBoot(r.Left.Claims[name].Until)) {
			names = append(names, name)
		}
	}
	return names
}

// Adopt keeps the claims of InPlace that are unchanged in the present configuration, and cleans up the others.
func (r *Recovery) Adopt(ctx context.Context) error {
	r.Adopted = map[string]node.Kept{}
	for _, name := range r.InPlace() {
		set, ok := r.claims.Settings().Claims[name]
		c := r.host.Run.Data.Claims[name]
		if !ok || r.Left.Mode != r.claims.Settings().Node.Mode.String() || !slices.Equal(c.Addresses, r.host.Placer.Wanted(name, set.Addresses)) || !slices.Equal(c.Guards, set.GuardNames()) || r.guardsChanged(set) {
			continue
		}
		l := r.Left.Claims[name]
		r.Adopted[name] = node.Kept{Token: c.Token, Leased: runstate.AtBoot(l.Leased), Promised: runstate.AtBoot(l.Promised), Lasts: l.Lasts}
	}
	names := slices.Sorted(maps.Keys(r.Adopted))
	if err := r.CleanUpBut(ctx, names); err != nil {
		return err
	}
	r.host.NoAccept.Open(names)
	return nil
}

// guardsChanged reports whether the claim's guarded services were started in another way than the configuration has now.
// Then they are stopped as they were started, and the claim is released.
func (r *Recovery) guardsChanged(set settings.Claim) bool {
	return slices.ContainsFunc(slices.Concat(set.Guards, set.Always), func(g guard.Config) bool {
		g.RunDir = r.runDir
		return guard.Changed(g)
	})
}
