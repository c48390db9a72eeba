package peering

import (
	"context"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/solovip/solovip/daemon/background"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/witness/etcd"
)

// Each renewal of a lease adds a revision to etcd's history. Unless somebody compacts that history, etcd's database fills up and then
// refuses all writes. This file watches for that.

const (
	// historyEvery is the time between two checks of etcd's history. So the problem disappears from the status at most that long after a
	// compaction.
	historyEvery = time.Minute
	// historyWithin is the timeout for one check, including the compaction that may follow.
	historyWithin = 10 * time.Second
)

// historian is the part of [etcd.Client] that History needs.
type historian interface {
	History(ctx context.Context) (etcd.History, error)
	Compact(ctx context.Context, h etcd.History) error
}

// History detects that nobody compacts the witness's etcd, and compacts it if the configuration says so. It is safe for concurrent use.
type History struct {
	compacts atomic.Bool
	problem  atomic.Pointer[health.Problem] // nil if there is no problem
}

// Problems returns a problem if the witness's etcd is going to fill up, and nil otherwise.
func (h *History) Problems() []health.Problem {
	if p := h.problem.Load(); p != nil {
		return []health.Problem{*p}
	}
	return nil
}

// watch checks etcd's history regularly until ctx ends.
func (h *History) watch(ctx context.Context, witness historian, log *slog.Logger) {
	background.Every(ctx, historyEvery, func() { h.look(ctx, witness, log) })
}

func (h *History) look(ctx context.Context, witness historian, log *slog.Logger) {
	ctx, cancel := context.WithTimeout(ctx, historyWithin)
	defer cancel()
	kept, err := witness.History(ctx)
	if err != nil {
		// An unreachable witness is reported as a separate problem, and is no sign that the history has been compacted.
		return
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
