package peering

import (
	"context"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/internal/daemon/background"
	"github.com/solovip/solovip/witness/etcd"
)

const (
	// historyEvery is the time between two looks at the witness's history. The problem is over that soon after a compaction.
	historyEvery = time.Minute
	// historyWithin limits one look, and the compaction after it.
	historyWithin = 10 * time.Second
)

// historian is the part of [etcd.Client] that History needs.
type historian interface {
	History(ctx context.Context) (etcd.History, error)
	Compact(ctx context.Context, h etcd.History) error
}

// History notices an etcd that nobody compacts, and compacts it if it is told to. It is safe for concurrent use.
type History struct {
	compacts atomic.Bool
	problem  atomic.Pointer[health.Problem] // nil: none
}

// Problems returns the problem that the witness is going to fill up, if it is.
func (h *History) Problems() []health.Problem {
	if p := h.problem.Load(); p != nil {
		return []health.Problem{*p}
	}
	return nil
}

// watch looks at the history until ctx ends.
func (h *History) watch(ctx context.Context, witness historian, log *slog.Logger) {
	background.Every(ctx, historyEvery, func() { h.look(ctx, witness, log) })
}

func (h *History) look(ctx context.Context, witness historian, log *slog.Logger) {
	ctx, cancel := context.WithTimeout(ctx, historyWithin)
	defer cancel()
	kept, err := witness.History(ctx)
	if err != nil {
		return // a silent witness is a problem of its own, and does not end this one
	}
	p := &health.Problem{
		Kind: health.Witness, Level: health.Degraded, About: "history",
		Text: "etcd's history is not being compacted, so etcd will fill up and then refuse writes from all its clients",
		Next: etcd.Compaction,
	}
	if h.compacts.Load() {
		if err = witness.Compact(ctx, kept); err == nil {
			kept.Long = false
		} else {
			p.Text = fmt.Sprintf("etcd will fill up, because this node cannot compact etcd's history (%v)", err)
			p.Next = "start etcd with --auto-compaction-retention=1h"
		}
	}
	if !kept.Long {
		p = nil
	}
	if before := h.problem.Swap(p); before == nil && p != nil {
		log.WarnContext(ctx, "the witness's etcd history is not being compacted, and keeps growing", "why", p.Text, "next", p.Next)
	}
}
