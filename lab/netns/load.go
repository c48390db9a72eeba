package netns

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/solovip/solovip/lab/verify"
)

const (
	loadClients = 16
	// loadPause is how long each client pauses between two requests, so that the service is busy and not the whole
	// machine.
	loadPause = 5 * time.Millisecond
)

// load sends requests from the host to the service at the VIP, on new connections and as fast as it can. At the end it
// records how many were answered.
func (p *player) load(ctx context.Context, h *host, length time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, length)
	var asked, answered atomic.Int64
	var group errgroup.Group
	for range loadClients {
		group.Go(func() error {
			return inNamespace(h.ns, func() error {
				for ctx.Err() == nil {
					asked.Add(1)
					if _, err := askHTTP(p.job.Scenario.VIP().Addr()); err == nil {
						answered.Add(1)
					}
					last(ctx, loadPause)
				}
				return nil
			})
		})
	}
	p.loads.Go(func() {
		defer cancel()
		if err := group.Wait(); err != nil {
			p.seen.mark(verify.Missed, h.Name, "cannot generate load: "+err.Error())
			return
		}
		p.seen.mark(verify.Notice, h.Name, fmt.Sprintf("%s sent %d requests and received %d replies",
			h.Name, asked.Load(), answered.Load()))
	})
}
