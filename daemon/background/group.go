package background

import (
	"context"
	"log/slog"

	"golang.org/x/sync/errgroup"

	"github.com/solovip/solovip/daemon/executor"
	"github.com/solovip/solovip/internal/async/lanes"
	"github.com/solovip/solovip/internal/log/repeats"
	"github.com/solovip/solovip/node"
)

// Queue is the number of events that can wait for the loop. When the queue is full, the sender of a further event blocks.
const Queue = 1024

// Group holds the goroutines of one run of the daemon, and the queues through which they reach the daemon's loop.
type Group struct {
	Ctx     context.Context //nolint:containedctx // the lifetime of everything in the group
	Work    *errgroup.Group // if one of its functions returns an error, the daemon ends
	Lanes   *lanes.Lanes    // named work queues, for jobs that have to run in order
	Events  chan node.Event // only the loop receives from it
	Urgent  chan node.Event // events that may renew a permission, which the loop handles ahead of Events
	Heart   Heart
	Log     *slog.Logger
	Limited *slog.Logger // a rate-limited Log, for messages that may repeat and report no change of state
}

// New returns a Group that ends when ctx does. The function beat sends a heartbeat to the supervisor, and is nil if there is no supervisor.
func New(ctx context.Context, log *slog.Logger, beat func()) *Group {
	if beat == nil {
		beat = func() {}
	}
	g := &Group{
		Events: make(chan node.Event, Queue), Urgent: make(chan node.Event, Queue), Heart: Heart{Tell: beat}, Log: log,
		Limited: repeats.New(log, "claim", "why", "what", "of", "found", "instance", "process", "reference", "node", "agent"),
	}
	g.Work, g.Ctx = errgroup.WithContext(ctx)
	g.Lanes = lanes.New(g.Ctx, g.Work)
	return g
}

// Go runs a function that cannot fail. It has to return when Ctx ends.
func (g *Group) Go(do func()) { g.Work.Go(func() error { do(); return nil }) }

// Post queues an event for the loop. It waits while the queue is full.
func (g *Group) Post(ev node.Event) {
	ev = g.redact(ev)
	queue := g.Events
	if executor.Urgent(ev) {
		queue = g.Urgent
	}
	select {
	case queue <- ev: // a select with only one channel is cheaper than the one in Send
		return
	default:
	}
	Send(g.Ctx, queue, ev)
}

// PostResult is like Post, but for the result of background work for a claim. A reload may end that claim in the meantime, and begin a new
// one of the same name. The generation tells the two apart, so that the executor can drop a result for the old one.
func (g *Group) PostResult(of executor.Generation, ev node.Event) { g.Post(of.Result(g.redact(ev))) }

// PostReport is like PostResult, but for a report of a monitor that runs until ctx ends. The report counts only until then.
func (g *Group) PostReport(ctx context.Context, of executor.Generation, ev node.Event) {
	g.Post(of.Report(ctx.Done(), g.redact(ev)))
}

// Send sends a value on a channel, unless ctx ends first. It reports whether the value was sent.
func Send[T any](ctx context.Context, to chan<- T, value T) bool {
	select {
	case to <- value:
		return true
	case <-ctx.Done():
		return false
	}
}
