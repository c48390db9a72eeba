package notify

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/prometheus/procfs"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/internal/durable"
	"github.com/solovip/solovip/internal/script"
)

// StartUp runs startup_script before anything else, and waits for it. The script runs once for each start of the
// service, not when a worker that died is replaced. It reports whether another worker has run before this one.
func (n *Notifier) StartUp(ctx context.Context, cfg *config.Config) (succeeds bool) {
	hook := cfg.Global.Startup
	mark := filepath.Join(n.runDir, "startup")
	parent, err := parentID()
	before, _ := durable.ReadFile(mark) // without the file this is the first worker
	if err == nil && bytes.Equal(before, parent) {
		return true
	}
	if err == nil {
		err = durable.Replace(mark, parent, 0o600)
	}
	if len(hook.Args) == 0 {
		return false
	}
	if err != nil {
		n.bg.Log.Warn("cannot record that startup_script has run, so it will run again if this process dies and is restarted",
			"err", err)
	}
	// The guardian allows a minute until the first heartbeat, and 2 s between heartbeats from then on.
	n.bg.Heart.After(30*time.Second, func() { n.runHook(ctx, cfg, "startup_script", hook) })
	return false
}

// ShutDown runs shutdown_script after everything else is done.
func (n *Notifier) ShutDown(ctx context.Context) {
	if hook := n.claims.Settings().Config.Global.Shutdown; len(hook.Args) > 0 {
		n.runHook(ctx, n.claims.Settings().Config, "shutdown_script", hook)
	}
}

// runHook runs startup_script or shutdown_script. It logs an error and continues.
func (n *Notifier) runHook(ctx context.Context, cfg *config.Config, name string, hook config.Hook) {
	s := script.Script{Args: hook.Args, User: cmp.Or(hook.User, cfg.Global.ScriptUser)}
	if err := s.Run(ctx, hook.Timeout); err != nil {
		n.bg.Log.Warn("startup or shutdown script failed", "keyword", name, "err", err)
	}
}

// parentID identifies the guardian of this process by its process ID and start time.
func parentID() ([]byte, error) {
	parent, err := procfs.NewProc(os.Getppid())
	if err != nil {
		return nil, err
	}
	stat, err := parent.Stat()
	if err != nil {
		return nil, fmt.Errorf("cannot read the start time of process %d: %w", parent.PID, err)
	}
	return fmt.Appendf(nil, "%d %d", parent.PID, stat.Starttime), nil
}
