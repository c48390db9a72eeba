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
	"github.com/solovip/solovip/internal/disk/durable"
	"github.com/solovip/solovip/internal/host/script"
)

// StartUp runs startup_script and waits for the script to end. Call StartUp before anything else is set up.
//
// The script runs once for each start of the service, and not again when the supervisor replaces a worker that has died. A file in the run
// directory records the supervisor under which the script has run. StartUp reports whether this worker replaces an earlier worker of the
// same supervisor.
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
	// The supervisor waits a minute for the first heartbeat, but only 2 s for each later one. So the first one is sent late.
	n.bg.Heart.After(30*time.Second, func() { n.runHook(ctx, cfg, "startup_script", hook) })
	return false
}

// ShutDown runs shutdown_script after everything else is done.
func (n *Notifier) ShutDown(ctx context.Context) {
	if hook := n.claims.Settings().Config.Global.Shutdown; len(hook.Args) > 0 {
		n.runHook(ctx, n.claims.Settings().Config, "shutdown_script", hook)
	}
}

// runHook runs startup_script or shutdown_script. If the script fails, that is only logged.
func (n *Notifier) runHook(ctx context.Context, cfg *config.Config, name string, hook config.Hook) {
	s := script.Script{Args: hook.Args, User: cmp.Or(hook.User, cfg.Global.ScriptUser)}
	if err := s.Run(ctx, hook.Timeout); err != nil {
		n.bg.Log.Warn("startup or shutdown script failed", "keyword", name, "err", err)
	}
}

// parentID identifies this process's supervisor by its process ID and its start time, because process IDs are reused.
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
