package guarding

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/coreos/go-systemd/v22/dbus"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/fencing/guard"
	"github.com/solovip/solovip/internal/async/wait"
)

// This file connects to systemd, and looks up the real names of the guarded units.

// queryLimit limits the queries to systemd while a configuration is loaded, because a start must not wait for long.
func queryLimit() wait.Limit {
	return wait.Limit{Name: "the time limit for querying systemd", Time: time.Second}
}

// NameUnits replaces each alias of a guarded unit with the unit's real name. Otherwise, if two versions of the configuration used different
// names for one unit, they would seem to guard two different services.
func NameUnits(ctx context.Context, cfg *config.Config, log *slog.Logger) {
	ctx, cancel := queryLimit().Within(ctx)
	defer cancel()
	for i := range cfg.Guards {
		if g := &cfg.Guards[i]; g.Systemd != "" {
			name, err := guard.UnitName(ctx, SystemdUnits, g.Systemd)
			if err != nil {
				log.Warn("cannot query systemd to find out whether the name of a guarded unit is an alias",
					"unit", g.Systemd, "err", err)
			}
			g.Systemd = name
		}
	}
}

// SystemdUnits connects to systemd. Like systemctl, it prefers systemd's private socket, which works without a D-Bus daemon but is open
// only to root. The connection is closed when ctx ends, or when systemd leaves a call unanswered for callLimit.
func SystemdUnits(ctx context.Context) (guard.Units, error) {
	ctx, end := context.WithCancelCause(ctx)
	c := &systemd{ctx: ctx, end: end}
	var err error
	defer c.limit(&err)()
	if c.Conn, err = dbus.NewSystemdConnectionContext(ctx); err != nil && ctx.Err() == nil {
		c.Conn, err = dbus.NewSystemConnectionContext(ctx)
	}
	switch {
	case err == nil:
		return c, nil
	case errors.Is(ctx.Err(), context.Canceled) && !errors.Is(context.Cause(ctx), errNoAnswer):
		err = context.Cause(ctx) // the caller has cancelled, which says nothing about systemd
	case ctx.Err() != nil:
		err = fmt.Errorf("systemd does not answer: %w", context.Cause(ctx))
	default:
		err = fmt.Errorf("%w: is systemd running on this host?", err)
	}
	end(nil)
	return nil, err
}
