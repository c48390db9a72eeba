package recovery

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/daemon/settings"
	"github.com/solovip/solovip/vrrp/holding/routing"
	"github.com/solovip/solovip/vrrp/vip"
)

// Finish removes everything that a previous run has left, for the case that no other run follows, as in `solovip node --clean-up`. It reads
// the configuration only if the run state or a service's run file is damaged.
func (r *Recovery) Finish(ctx context.Context, read func(context.Context) (*config.Config, error)) error {
	err := r.open(ctx)
	if err != nil {
		return err
	}
	r.host.Routing.Drop(routing.Host)
	if r.host.Run.Damage != nil {
		err = r.planCleanUp(ctx, read)
	}
	err = errors.Join(err, r.CleanUpAll(ctx))
	if err == nil && r.unsure && r.claims.Settings() == nil {
		err = r.planCleanUp(ctx, read)
	}
	if err == nil && r.claims.Settings() != nil {
		r.stopOthers(ctx)
	}
	if err == nil && len(r.alive) > 0 {
		err = fmt.Errorf("solovip cannot verify that the guarded services have stopped: %v", r.alive)
	}
	if err != nil {
		return err
	}
	r.host.CloseGate()
	r.Released()
	r.host.Links.Keep(nil)
	r.host.NoAccept.Open(nil)
	r.host.Resets.Open()
	return nil
}

// planCleanUp reads the configuration, to find what the damaged files in the run directory no longer tell. If the run state is damaged, it
// also removes the routes and rules of all configured claims.
func (r *Recovery) planCleanUp(ctx context.Context, read func(context.Context) (*config.Config, error)) error {
	ctx, cancel := context.WithTimeout(ctx, planWithin)
	defer cancel()
	cfg, err := read(ctx)
	if err != nil {
		return err
	}
	host, err := vip.LocalAddresses()
	if err != nil {
		return err
	}
	s, err := settings.New(cfg, host)
	if err != nil {
		return err
	}
	r.claims.Use(s)
	if r.host.Run.Damage != nil {
		for _, name := range slices.Sorted(maps.Keys(r.claims.Settings().Claims)) {
			r.host.Routing.Sweep(name, r.claims.Settings().Claims[name].Extras)
		}
	}
	return r.Assume()
}

// planWithin is how long the clean-up waits for the configuration.
const planWithin = 10 * time.Second
