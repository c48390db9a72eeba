package monitor

import (
	"context"
	"os"
	"sync/atomic"
	"time"

	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/lvs"
)

// balancing knows which virtual servers of this host serve nobody. Another process has them.
type balancing struct {
	outages atomic.Pointer[[]lvs.Outage] // nil: there are none, or they are not known
}

// balancingEvery is the time between two questions to that process.
const balancingEvery = 2 * time.Second

// silentAfter is how many questions in a row may stay without an answer, as while the guardian replaces that process.
const silentAfter = 4

// watch asks until ctx ends. A host without virtual servers has nobody to ask.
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
		if !exists(socket) { // as on most hosts, and this costs much less than to dial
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
