package hostcheck

import (
	"cmp"
	"context"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/config/reading"
	"github.com/solovip/solovip/config/syntax"
	"github.com/solovip/solovip/internal/core/diagnose"
	"github.com/solovip/solovip/internal/script"
	"github.com/solovip/solovip/node/settings"
)

// pausePerLookup lengthens the time between two looks, so that a large table takes no larger share of the processor.
const pausePerLookup = 50 * time.Millisecond

// Causes watches for what would keep a held VIP from serving. It looks beside the daemon's loop, and only the loop may use it.
type Causes struct {
	found *atomic.Pointer[diagnose.Causes] // each watch has its own, so that a late look at former settings changes nothing
	stop  context.CancelFunc
}

// Watch replaces the former watch by one for these settings. It ends with ctx.
func (c *Causes) Watch(ctx context.Context, s *settings.Settings) {
	known := configured(s)
	if c.stop != nil {
		c.stop()
		former := c.Found() // until the first look, so that a reload does not show OK for a moment
		known.Obstacles = former.Obstacles
		known.Disabled = former.Disabled
		known.UnrunnableScripts = former.UnrunnableScripts
		known.Keepaliveds = former.Keepaliveds
	}
	ctx, c.stop = context.WithCancel(ctx)
	c.found = new(atomic.Pointer[diagnose.Causes])
	c.found.Store(&known)
	keepalived := &keepalivedWatch{vips: VIPsOf(s.Config)}
	// Nothing waits for this goroutine, because the file system with a script may hang.
	go watchCauses(ctx, NewDirector(s.Config), notifyPrograms(s.Config), keepalived, c.found)
}

// Found returns the result of the last look. Watch has to be called first.
func (c *Causes) Found() diagnose.Causes { return *c.found.Load() }

// configured returns the causes that the configuration alone shows.
func configured(s *settings.Settings) (c diagnose.Causes) {
	for _, in := range s.Config.Instances {
		if in.StrictDrops {
			c.StrictClaims = append(c.StrictClaims, s.Instances[in.Name].Claim)
		}
	}
	slices.Sort(c.StrictClaims)
	c.StrictClaims = slices.Compact(c.StrictClaims)
	for _, at := range s.Config.IgnoredNotify {
		c.IgnoredScripts = append(c.IgnoredScripts, at.String())
	}
	return c
}

func watchCauses(ctx context.Context, d *Director, scripts programs, keepalived *keepalivedWatch, found *atomic.Pointer[diagnose.Causes]) {
	lookups := len(d.servers) + len(scripts)
	boot := NewBoot(os.DirFS("/"))
	for {
		next := *found.Load()
		next.UnrunnableScripts = scripts.unrunnable()
		next.Disabled = boot.Disabled()
		next.Keepaliveds = keepalived.look()
		next.Obstacles = nil
		for _, o := range d.Obstacles() {
			next.Obstacles = append(next.Obstacles, o.Obstacle)
		}
		found.Store(&next)
		select {
		case <-ctx.Done():
			return
		case <-time.After(max(foreseeEvery, time.Duration(lookups)*pausePerLookup)):
		}
	}
}

type program struct{ name, user string }

// programs says of each program whether it could be run at the last look.
type programs map[program]bool

// notifyPrograms returns the programs of all notify scripts.
func notifyPrograms(cfg *config.Config) programs {
	all := programs{}
	add := func(commands ...reading.Command) {
		for _, c := range commands {
			if len(c.Args) > 0 {
				all[program{c.Args[0], cmp.Or(c.User, cfg.Global.ScriptUser)}] = false
			}
		}
	}
	addSet := func(n config.Notify) { add(n.Master, n.Backup, n.Fault, n.Stop, n.Any, n.Lower, n.Deleted) }
	for _, in := range cfg.Instances {
		addSet(in.Notify)
	}
	for _, g := range cfg.SyncGroups {
		addSet(g.Notify)
	}
	for _, v := range cfg.Virtual.Servers {
		add(v.QuorumUp, v.QuorumDown)
		for _, r := range v.RealServers {
			add(r.NotifyUp, r.NotifyDown)
		}
	}
	return all
}

// unrunnable looks at each program, and returns the names of those that cannot be run.
func (all programs) unrunnable() (names []string) {
	for p, passed := range all {
		user := p.user
		if passed {
			user = "" // to ask as another user takes a process
		}
		all[p] = script.Runnable(p.name, user) == nil
		if !all[p] {
			names = append(names, syntax.Brief(p.name))
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}
