package witnessd

import (
	"context"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/daemon/peers/peercall"
	"github.com/solovip/solovip/internal/async/wait"
	"github.com/solovip/solovip/status"
)

// askAgainAfter is how long the witness waits before it asks a node for its VIPs again, after the node has failed to answer.
const askAgainAfter = 5 * time.Second

// vips caches the VIPs that each node has configured, for the witness's status. A node's reports contain only a hash of its VIPs, so the
// witness asks the node for the list whenever that hash changes.
type vips struct {
	mu     sync.Mutex // guards byNode and what it points to
	byNode map[string]*nodeVIPs
}

type nodeVIPs struct {
	of      layout
	byClaim map[string][]netip.Addr
	asking  bool
}

// layout identifies one version of a node's VIPs, by the run of its daemon and the hash in its report.
type layout struct {
	incarnation uint64
	digest      string
}

func layoutOf(r arbiter.Report) layout { return layout{r.Incarnation, r.Layout} }

// refresh asks the sender of a report for its VIPs, in the background, unless the cached ones are still current.
func (v *vips) refresh(ctx context.Context, calls *peercall.Client, r arbiter.Report) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.byNode == nil {
		v.byNode = map[string]*nodeVIPs{}
	}
	known := v.byNode[r.Node]
	if known == nil {
		known = &nodeVIPs{}
		v.byNode[r.Node] = known
	}
	if r.Witness || known.asking || known.of == layoutOf(r) {
		return
	}
	known.asking = true
	go v.fetch(ctx, calls, r.Node, layoutOf(r))
}

func (v *vips) fetch(ctx context.Context, calls *peercall.Client, node string, of layout) {
	outline, err := calls.Outline(ctx, node)
	if err != nil {
		wait.Pause(ctx, askAgainAfter)
		of = layout{}
	}
	fetched := &nodeVIPs{of: of, byClaim: outline.VIPs()}
	v.mu.Lock()
	defer v.mu.Unlock()
	v.byNode[node] = fetched
}

// show fills in the VIPs of each claim. It prefers those that the claim's holder has configured, and otherwise uses those of any other
// node.
func (v *vips) show(claims []control.WitnessClaim, heard []status.Heard) {
	v.mu.Lock()
	defer v.mu.Unlock()
	for _, h := range heard {
		known := v.byNode[h.Report.Node]
		if known == nil {
			continue
		}
		for i, c := range claims {
			addresses, has := known.byClaim[c.Name]
			if has && (c.VIPs == nil || slices.Contains(c.Holders, h.Report.Node)) {
				claims[i].VIPs = addresses
			}
		}
	}
}
