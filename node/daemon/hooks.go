package daemon

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/internal/durable"
	"github.com/solovip/solovip/internal/script"
)

// startUp runs startup_script before anything else, and waits for it. The script runs once for each start of the
// service, not when a worker that died is replaced.
func (d *daemon) startUp(ctx context.Context, cfg *config.Config) {
	hook := cfg.Global.Startup
	mark := filepath.Join(d.opt.RunDir, "startup")
	parent, err := parentID()
	before, _ := durable.ReadFile(mark) // without the file this is the first worker
	if d.succeeds = err == nil && bytes.Equal(before, parent); d.succeeds {
		return
	}
	if err == nil {
		err = durable.Replace(mark, parent, 0o600)
	}
	if len(hook.Args) == 0 {
		return
	}
	if err != nil {
		d.log.Warn("startup_script runs again if this process dies: its run cannot be recorded", "err", err)
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		d.runHook(ctx, cfg, "startup_script", hook)
	}()
	// The guardian allows a minute until the first beat, and 2 s between beats from then on.
	late := time.NewTicker(30 * time.Second)
	defer late.Stop()
	for {
		select {
		case <-done:
			return
		case <-late.C:
			late.Reset(beatEvery)
			d.opt.Beat()
		}
	}
}

// shutDown runs shutdown_script after everything else is done.
func (d *daemon) shutDown(ctx context.Context) {
	if hook := d.settings.Config.Global.Shutdown; len(hook.Args) > 0 {
		d.runHook(ctx, d.settings.Config, "shutdown_script", hook)
	}
}

// runHook runs startup_script or shutdown_script. It logs an error and continues.
func (d *daemon) runHook(ctx context.Context, cfg *config.Config, name string, hook config.Hook) {
	s := script.Script{Args: hook.Args, User: cmp.Or(hook.User, cfg.Global.ScriptUser)}
	if err := s.Run(ctx, hook.Timeout); err != nil {
		d.log.Warn("startup or shutdown script", "keyword", name, "err", err)
	}
}

// parentID identifies the guardian of this process by its process ID and start time.
func parentID() ([]byte, error) {
	pid := os.Getppid()
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return nil, err
	}
	// PID (NAME) STATE ...; field 22 is the start time. The name may contain anything. See proc_pid_stat(5).
	fields := bytes.Fields(stat[bytes.LastIndexByte(stat, ')')+1:])
	if len(fields) < 20 {
		return nil, fmt.Errorf("process %d: its stat file has no start time", pid)
	}
	return fmt.Appendf(nil, "%d %s", pid, fields[19]), nil
}
