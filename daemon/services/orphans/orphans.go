package orphans

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/daemon/services/guarding"
	"github.com/solovip/solovip/daemon/settings"
	"github.com/solovip/solovip/daemon/state/runstate"
	"github.com/solovip/solovip/fencing/guard"
	"github.com/solovip/solovip/internal/async/wait"
	"github.com/solovip/solovip/internal/host/processes"
	"github.com/solovip/solovip/vrrp/vip"
)

// This file finds the guarded services of a run directory, and kills them until they are verified to be stopped. The other files of the
// package decide when that is necessary.

// againAfter is the pause after a kill that could not be verified.
const againAfter = time.Second

// Services are the guarded services of a run directory.
type Services struct {
	RunDir string
	Log    *slog.Logger

	// The configuration is read only if a run file is damaged.
	File    string
	Options config.Options
}

// Kill kills the services that only a holder may run, on behalf of a worker that is stuck while it ends. It returns when the services are
// verified to be stopped, when the worker is gone, or when ctx has ended.
//
// Kill does nothing unless the worker with this process ID is ending, and no other process has taken over the run directory.
func (s Services) Kill(ctx context.Context, worker int) {
	s.killWhile(ctx, func() bool { return s.orphanedBy(worker) })
}

// killWhile kills the services if they are orphaned, and repeats that for as long as they are and the kill is not verified.
func (s Services) killWhile(ctx context.Context, orphaned func() bool) {
	notice, err := announce(s.RunDir)
	// If the kill cannot be announced, it might hit a service that the next worker has just started. The kill matters more.
	if err == nil {
		defer notice.Close()
	}
	if orphaned() {
		s.kill(ctx, orphaned, true)
	}
}

// kill kills the services, and repeats that for as long as they are orphaned and the kill is not verified. The caller has announced the
// kill.
//
// If disown is true, kill also deletes the note of a live upgrade, so that the next worker does not adopt claims whose services are dead.
func (s Services) kill(ctx context.Context, orphaned func() bool, disown bool) (verified bool) {
	// Send the first signal at once, because find may have to scan /proc or to set a damaged file aside.
	guard.ReadTargets(s.RunDir).Kill()
	guards := s.find()
	stopped := make([]bool, len(guards))
	var all sync.WaitGroup
	for i, g := range guards {
		all.Go(func() { stopped[i] = s.insist(ctx, g, orphaned) })
	}
	if len(guards) > 0 && disown {
		if err := runstate.Disown(s.RunDir); err != nil {
			s.Log.Error("the marker file of the live upgrade cannot be deleted, "+
				"so the next solovip process may keep the VIPs even though their guarded services have been killed", "err", err)
		}
	}
	all.Wait()
	return !slices.Contains(stopped, false)
}

func (s Services) orphanedBy(worker int) bool {
	owner, err := control.Owner(s.RunDir)
	noOtherOwner := owner == worker || errors.Is(err, control.ErrUnreachable)
	return noOtherOwner && processes.Ending(worker)
}

func (s Services) insist(ctx context.Context, g *guard.Guard, orphaned func() bool) (stopped bool) {
	defer g.Close()
	s.Log.Warn("solovip's worker process is stuck or dead and cannot stop a guarded service, perhaps because a disk hangs: "+
		"killing the service", "guard", g.Name())
	for {
		// The kill is not cancelled with ctx. A stop command that is interrupted has to run again from its beginning, and the node that
		// takes over waits only long enough for one run.
		err := g.Kill(context.WithoutCancel(ctx))
		if err == nil {
			return true
		}
		s.Log.Warn("solovip cannot verify yet that a guarded service of the previous run has stopped", "err", err)
		if !wait.Pause(ctx, againAfter) || !orphaned() {
			return false
		}
	}
}

// find returns the guards that have to be killed. A service that runs on every node is spared, unless the run state lists it for a held
// claim.
func (s Services) find() (doomed []*guard.Guard) {
	var listed []string
	for _, c := range runstate.Peek(s.RunDir).Claims {
		listed = append(listed, c.Guards...)
	}
	found, err := guard.Adopt(s.RunDir, listed, guarding.SystemdUnits, s.Log)
	if err != nil {
		more, configErr := s.configured(found)
		found = append(found, more...)
		s.Log.Error("solovip's record of a guarded service cannot be used, so the services to kill are looked up in the "+
			"configuration instead", "err", errors.Join(err, configErr))
	}
	for _, g := range found {
		runsEverywhere := g.Always() && !slices.Contains(listed, g.Name())
		if runsEverywhere {
			g.Close()
			continue
		}
		doomed = append(doomed, g)
	}
	return doomed
}

// configured returns the configured guards with `run_on master` that are not in found. It leaves out guards with roles, such as a database,
// because the service may be running as a replica.
func (s Services) configured(found []*guard.Guard) (more []*guard.Guard, err error) {
	set, err := s.settings()
	if err != nil {
		return nil, err
	}
	var errs []error
	for _, claim := range set.Claims {
		for _, cfg := range claim.Guards {
			known := slices.ContainsFunc(found, func(g *guard.Guard) bool { return g.Name() == cfg.Name })
			if known || cfg.Stateful.HasRoles() {
				continue
			}
			cfg.RunDir = s.RunDir
			cfg.Logger = s.Log
			cfg.Units = guarding.SystemdUnits
			g, err := guard.New(cfg)
			if err != nil {
				errs = append(errs, err)
				continue
			}
			more = append(more, g)
		}
	}
	return more, errors.Join(errs...)
}

// settings reads the copy of the configuration that the worker has saved in the run directory. The original file may be on the disk that
// hangs.
func (s Services) settings() (*settings.Settings, error) {
	by := s.Options
	by.FS = os.DirFS(control.ConfigCopy(s.RunDir))
	cfg, _ := config.Load(s.File, by) // the worker has logged the findings
	if err := cfg.Start(); err != nil {
		return nil, err
	}
	host, err := vip.LocalAddresses()
	if err != nil {
		return nil, err
	}
	return settings.New(cfg, host)
}
