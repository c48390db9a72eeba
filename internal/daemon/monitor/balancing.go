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

// watch asks until ctx ends. A host without virtual servers has nobody to ask.
func (b *balancing) watch(ctx context.Context, runDir string) {
	look := time.NewTicker(balancingEvery)
	defer look.Stop()
	socket := control.SocketPath(control.LVSDir(runDir))
	for {
		select {
		case <-ctx.Done():
			return
		case <-look.C:
		}
		if !exists(socket) { // as on most hosts, and this costs much less than to dial
			b.outages.Store(nil)
			continue
		}
		client, err := control.DialLVS(runDir)
		if err != nil {
			b.outages.Store(nil) // the guardian starts it again, and logs why it ended
			continue
		}
		if all, err := client.Outages(ctx); err == nil {
			b.outages.Store(&all)
		}
	}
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
