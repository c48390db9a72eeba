package hostcheck

import (
	"context"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/daemon/services/guarding"
	"github.com/solovip/solovip/daemon/settings"
	"github.com/solovip/solovip/internal/async/wait"
	"github.com/solovip/solovip/node/diagnose"
)

// This file runs the checks of the host that have to be repeated, and collects their results for the status. The checks themselves are in
// director.go, programs.go, boot.go, bootunits.go and keepalivedwatch.go.

// pausePerLookup lengthens the pause between two rounds of checks for each real server or program that is looked up, so that a large
// configuration does not take a larger share of the CPU.
const pausePerLookup = 50 * time.Millisecond

// Causes watches for conditions on the host that would keep a held VIP from serving clients. The checks run in the background, but only the
// daemon's loop may call the methods.
//
// Each call of Watch gets its own results, so that a late check of the previous settings cannot overwrite them. The new results start as a
// copy of the previous ones, so that the status does not briefly show OK after a reload.
type Causes struct {
	phaseOf  func(claim string) guarding.Phase
	found    *atomic.Pointer[diagnose.Causes]
	programs *programWatch
	boot     *bootUnitWatch
	stop     context.CancelFunc
}

// NewCauses returns Causes that watch nothing yet. phaseOf is [guarding.Guards.Phase].
func NewCauses(phaseOf func(claim string) guarding.Phase) *Causes { return &Causes{phaseOf: phaseOf} }

// Watch replaces the previous watch with one for these settings. The watch ends with ctx.
func (c *Causes) Watch(ctx context.Context, s *settings.Settings) {
	known := configured(s)
	if c.stop != nil {
		c.stop()
		former := c.found.Load()
		known.Obstacles = former.Obstacles
		known.Disabled = former.Disabled
		known.Keepaliveds = former.Keepaliveds
	}
	ctx, c.stop = context.WithCancel(ctx)
	c.found = new(atomic.Pointer[diagnose.Causes])
	c.found.Store(&known)
	c.programs = newProgramWatch(programUses(s), c.phaseOf, c.programs)
	c.boot = newBootUnitWatch(s.Config, c.boot)
	// Nothing waits for these goroutines, because a file system or systemd may hang.
	go watchCauses(ctx, NewDirector(s.Config), &keepalivedWatch{vips: VIPsOf(s.Config)}, c.found)
	go c.programs.run(ctx)
	go c.boot.run(ctx)
}

// Found returns the latest results. Watch has to be called first.
func (c *Causes) Found() diagnose.Causes {
	found := *c.found.Load()
	c.programs.report(&found)
	found.BootUnits = *c.boot.found.Load()
	return found
}

// configured returns the causes that follow from the configuration alone.
func configured(s *settings.Settings) (c diagnose.Causes) {
	for _, in := range s.Config.Instances {
		if in.StrictDrops {
			c.StrictClaims = append(c.StrictClaims, s.Instances[in.Name].Claim)
		}
	}
	slices.Sort(c.StrictClaims)
	c.StrictClaims = slices.Compact(c.StrictClaims)
	spoiling := map[config.Pos]bool{}
	for claim, n := range notifySets(s) {
		for _, at := range []config.Pos{n.IgnoredMaster, n.IgnoredAny} {
			if !at.IsZero() {
				spoiling[at] = true
				c.IgnoredOnTakeover = append(c.IgnoredOnTakeover, diagnose.IgnoredScript{Claim: claim, At: at.String()})
			}
		}
	}
	for _, at := range s.Config.IgnoredNotify {
		if !spoiling[at] {
			c.IgnoredScripts = append(c.IgnoredScripts, at.String())
		}
	}
	return c
}

func watchCauses(ctx context.Context, d *Director, keepalived *keepalivedWatch, found *atomic.Pointer[diagnose.Causes]) {
	boot := NewBoot(os.DirFS("/"))
	for more := true; more; more = wait.Pause(ctx, pauseAfter(len(d.servers), foreseeEvery)) {
		next := *found.Load()
		next.Disabled = boot.Disabled()
		next.Keepaliveds = keepalived.look()
		next.Obstacles = nil
		for _, o := range d.Obstacles() {
			next.Obstacles = append(next.Obstacles, o.Obstacle)
		}
		found.Store(&next)
	}
}

// pauseAfter returns how long to pause after a round with the given number of lookups.
func pauseAfter(lookups int, atLeast time.Duration) time.Duration {
	return max(atLeast, time.Duration(lookups)*pausePerLookup)
}
