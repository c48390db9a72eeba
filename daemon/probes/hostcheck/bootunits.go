package hostcheck

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/daemon/services/guarding"
	"github.com/solovip/solovip/fencing/guard"
	"github.com/solovip/solovip/internal/async/wait"
	"github.com/solovip/solovip/node/diagnose"
)

// This file finds guarded systemd units that are enabled. Such a unit runs on a backup after each boot, until solovip stops it, and a
// package upgrade may enable a unit again at any time. Asking systemd about a unit is expensive, so the watch mostly just checks whether
// the links that `systemctl enable` creates have changed.

const (
	linksDir   = "/etc/systemd/system"
	linksEvery = 10 * time.Second
	askEvery   = 30 * time.Minute // how often systemd is asked even if the links have not changed
	askLimit   = 30 * time.Second
)

// MayStartAtBoot reports whether it does no harm if a guard's service runs on a backup.
func MayStartAtBoot(g config.Guard) bool { return g.Always || g.MayOverlap || g.HasRoles() }

// bootUnitWatch finds the guarded units that are enabled, although they must not run on a backup.
type bootUnitWatch struct {
	units []string
	found atomic.Pointer[[]diagnose.BootUnit]
}

// newBootUnitWatch returns a watch that starts with the previous watch's results for the same units. former may be nil.
func newBootUnitWatch(cfg *config.Config, former *bootUnitWatch) *bootUnitWatch {
	w := &bootUnitWatch{}
	for _, g := range cfg.Guards {
		if g.Systemd != "" && !MayStartAtBoot(g) {
			w.units = append(w.units, g.Systemd)
		}
	}
	var known []diagnose.BootUnit
	if former != nil {
		isGone := func(u diagnose.BootUnit) bool { return !slices.Contains(w.units, u.Unit) }
		known = slices.DeleteFunc(slices.Clone(*former.found.Load()), isGone)
	}
	w.found.Store(&known)
	return w
}

func (w *bootUnitWatch) run(ctx context.Context) {
	var (
		links string
		due   time.Time
	)
	for more := len(w.units) > 0; more; more = wait.Pause(ctx, linksEvery) {
		now := linksStamp()
		changed := now != links
		if !changed && time.Now().Before(due) {
			continue
		}
		found, err := w.ask(ctx)
		links, due = now, time.Now().Add(askEvery)
		switch {
		case err != nil: // package rehearsal reports a systemd that does not answer
			due = time.Now().Add(time.Minute)
		case changed: // systemd may not have read the new links yet
			due = time.Now()
		}
		if err == nil {
			w.found.Store(&found)
		}
	}
}

func (w *bootUnitWatch) ask(ctx context.Context) (found []diagnose.BootUnit, _ error) {
	ctx, cancel := context.WithTimeout(ctx, askLimit)
	defer cancel()
	systemd, err := guarding.SystemdUnits(ctx)
	if err != nil {
		return nil, err
	}
	defer systemd.Close()
	for _, unit := range w.units {
		enabled, err := guard.EnabledUnits(ctx, systemd, unit)
		if err != nil {
			return nil, err
		}
		if len(enabled) > 0 {
			found = append(found, diagnose.BootUnit{Unit: unit, Enabled: enabled})
		}
	}
	return found, nil
}

// linksStamp returns a text that changes whenever a unit is enabled or disabled.
func linksStamp() string {
	var stamp strings.Builder
	entries, _ := os.ReadDir(linksDir) // without the directory no unit is enabled there
	for _, entry := range entries {
		if !entry.IsDir() {
			continue
		}
		if info, err := entry.Info(); err == nil {
			fmt.Fprintln(&stamp, entry.Name(), info.ModTime().UnixNano())
		}
	}
	return stamp.String()
}
