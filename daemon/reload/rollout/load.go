package rollout

import (
	"context"
	"fmt"
	"time"

	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/internal/async/wait"
	"github.com/solovip/solovip/internal/text/quote"
)

// This file has the second half of a run. After all previews have passed, it reloads the nodes one by one, and watches each for new
// problems.

const (
	// nodeLimit is how long a run waits for one node.
	nodeLimit = 60 * time.Second
	// calm is how long a node must be free of new problems after its reload. A reload may stop a service, and the service's check needs a
	// moment to notice that.
	calm      = 2 * time.Second
	lookEvery = 500 * time.Millisecond
)

// loadAll reloads the nodes whose files have changed, in the given order, and stops at the first problem.
func loadAll(ctx context.Context, members []*member) halt {
	var done []*member
	for _, m := range members {
		if m.plan.Unchanged {
			continue
		}
		if stop := m.load(ctx); stop != (halt{}) {
			return stop
		}
		// The reload may have handed a claim to a node that was reloaded earlier. That node is only now using its new settings as the
		// holder, so it is checked again.
		for _, earlier := range done {
			if stop := earlier.watch(ctx, 0); stop != (halt{}) {
				return stop
			}
		}
		done = append(done, m)
	}
	return halt{}
}

func (m *member) load(ctx context.Context) halt {
	if ctx.Err() != nil {
		return halt{why: "the command was interrupted", next: "solovip reload --all"}
	}
	m.state = control.ReloadUnconfirmed
	err := m.Load(ctx, m.plan.ID) // the order may have arrived despite an error, so the node is watched in any case
	stop := m.watch(ctx, min(calm+m.plan.Outcome.ShowsWithin, nodeLimit/2))
	if err != nil && m.state == control.NotReloaded {
		stop.why += ": " + err.Error()
	}
	return stop
}

// watch waits until the node has loaded its plan, and has then had no new problem for the time atLeast. It returns the zero halt on
// success.
func (m *member) watch(ctx context.Context, atLeast time.Duration) halt {
	ctx, cancel := context.WithTimeout(ctx, nodeLimit)
	defer cancel()
	look := "on " + m.name + ": solovip status"
	awaited := "the reload has not finished"
	var loadedAt time.Time
	for more := true; more; more = wait.Pause(ctx, lookEvery) {
		p, err := m.Progress(ctx, m.plan.ID)
		switch {
		case ctx.Err() != nil, err == nil && p.Stage == Loading:
			continue
		case err != nil:
			awaited = err.Error()
			continue
		case p.Stage == NotOrdered, p.Stage == Refused:
			m.state = control.NotReloaded
			return halt{why: m.name + " has not loaded its configuration files", next: look + "; " + again}
		case p.Stage != Loaded:
			return halt{why: m.name + " was restarted, or another `solovip reload --all` is running", next: look + "; " + again}
		case loadedAt.IsZero():
			loadedAt = time.Now()
			m.state = control.Reloaded
		}
		failed, pending := p.Troubles.Since(m.plan.Troubles, m.plan.Down)
		switch {
		case len(failed) > 0:
			const next = "correct the files on each node, " + again + "; if the new problem is expected, " + byHand
			return halt{why: m.name + " has a new problem after the reload: " + failed[0].Text, next: next}
		case len(pending) > 0:
			awaited = pending[0].Text
		case time.Since(loadedAt) >= atLeast:
			return halt{}
		}
	}
	why := fmt.Sprintf("%s has not been confirmed healthy after %s: %s", m.name, quote.Duration(nodeLimit), awaited)
	return halt{why: why, next: look}
}
