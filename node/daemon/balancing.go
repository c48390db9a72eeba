package daemon

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/health"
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

// problems returns what is wrong. holds says that clients come to this node.
func (b *balancing) problems(holds bool) []health.Problem {
	outages := b.outages.Load()
	if outages == nil {
		return nil
	}
	var all []health.Problem
	for _, o := range *outages {
		p := health.Problem{Kind: health.Balancing, Level: health.Degraded, Text: "the kernel does not balance as configured: " + o.Why, Next: "solovip lvs list"}
		if len(o.Servers) > 0 {
			p.About, p.Text = o.Servers[0], "nobody serves virtual server "+some(o.Servers)+": "+o.Why
			if holds {
				p.Level = health.Down
			}
		}
		all = append(all, p)
	}
	return all
}

// some returns the first names, and how many more there are.
func some(names []string) string {
	const most = 3
	text := strings.Join(names[:min(len(names), most)], ", ")
	if more := len(names) - most; more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	return text
}
