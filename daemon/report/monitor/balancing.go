package monitor

import (
	"context"
	"os"
	"sync/atomic"
	"time"

	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/lvs"
)

// balancing tracks which virtual servers of this host cannot serve clients, for the status. The virtual servers are managed by a separate
// worker process, so balancing polls that worker.
type balancing struct {
	outages atomic.Pointer[[]lvs.Outage] // nil if there are none, or if they are not known
}

// balancingEvery is how often that worker is asked.
const balancingEvery = 2 * time.Second

// silentAfter is the number of unanswered queries in a row at which the worker counts as not responding. It leaves the supervisor time to
// replace the worker.
const silentAfter = 4

// watch polls the worker until ctx ends. A host without virtual servers has no such worker.
func (b *balancing) watch(ctx context.Context, runDir string, every time.Duration) {
	look := time.NewTicker(every)
	defer look.Stop()
	socket := control.SocketPath(control.LVSDir(runDir))
	for missed := 0; ; {
		select {
		case <-ctx.Done():
			return
		case <-look.C:
		}
		if !exists(socket) { // true on most hosts, and much cheaper than trying to connect
			b.outages.Store(nil)
			continue
		}
		if all, err := askOutages(ctx, runDir); err == nil {
			missed = 0
			b.outages.Store(&all)
		} else if missed++; missed >= silentAfter {
			b.outages.Store(&[]lvs.Outage{{Why: "the solovip process that manages the virtual servers is not responding, " +
				"so the real servers are not being checked"}})
		}
	}
}

func askOutages(ctx context.Context, runDir string) ([]lvs.Outage, error) {
	client, err := control.DialLVS(runDir)
	if err != nil {
		return nil, err
	}
	return client.Outages(ctx)
}

// current returns the outages that were reported last.
func (b *balancing) current() []lvs.Outage {
	if all := b.outages.Load(); all != nil {
		return *all
	}
	return nil
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}
