package joinwait

import (
	"context"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/internal/async/wait"
	"github.com/solovip/solovip/internal/disk/durable"
	"github.com/solovip/solovip/status"
)

// This file writes the marker file, and ends the standby mode that the marker stands for: see doc.go.

const lookEvery = 200 * time.Millisecond

// markOf returns the path of the marker file. The file is next to the mesh key, because `solovip join` does not know the daemon's state
// directory.
func markOf(c *config.Cluster) string { return c.KeyFile + ".joining" }

// Mark notes that the standby mode lasts only until the other nodes have joined the cluster.
func Mark(c *config.Cluster) error {
	const text = "This node stays in standby mode until the other node has joined the cluster.\n"
	return durable.WriteFile(markOf(c), []byte(text), 0o644)
}

// Unmark undoes Mark.
func Unmark(c *config.Cluster) error { return os.RemoveAll(markOf(c)) }

// Standby turns the standby mode of the node on or off.
type Standby func(ctx context.Context, on bool) (string, error)

// Finish turns a marked standby mode off as soon as all other nodes are reachable in the mesh. That is safe because a node uses the new
// mesh key only after a restart, and the restart has stopped its guarded services.
//
// Finish returns at once if there is no marker. Otherwise it blocks until standby mode or ctx has ended, and waiting is true meanwhile.
func Finish(ctx context.Context, c *config.Cluster, snapshot func() status.Snapshot, standby Standby, waiting *atomic.Bool) {
	mark := markOf(c)
	if _, err := os.Stat(mark); err != nil {
		return
	}
	waiting.Store(true)
	defer waiting.Store(false)
	awaited := func(p status.Peer) bool { return !p.Witness && !p.Heard }
	for wait.Pause(ctx, lookEvery) {
		now := snapshot()
		switch {
		case now.Node == "": // the node has not started yet
		case !now.Standby:
			_ = os.Remove(mark) // if this fails, the next start tries again
			return
		case !slices.ContainsFunc(now.Peers, awaited):
			_, _ = standby(ctx, false) // the next snapshot shows whether this has worked
		}
	}
}
