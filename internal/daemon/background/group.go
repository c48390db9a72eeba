package background

import (
	"context"
	"log/slog"

	"golang.org/x/sync/errgroup"

	"github.com/solovip/solovip/internal/executor"
	"github.com/solovip/solovip/internal/lanes"
	"github.com/solovip/solovip/internal/repeats"
	"github.com/solovip/solovip/node"
)

// Queue is how many events can wait for the loop. Whoever has another one waits.
const Queue = 1024

// Group is the goroutines of one run of the daemon.
type Group struct {
	Ctx     context.Context //nolint:containedctx // the lifetime of everything in the group
	Work    *errgroup.Group // an error of one of its functions ends the daemon
	Lanes   *lanes.Lanes    // work queues, for what has to stay in order
	Events  chan node.Event // only the loop receives
	Urgent  chan node.Event // those that go ahead of Events
	Heart   Heart
	Log     *slog.Logger
	Limited *slog.Logger // rate-limited, for what comes again and again and is no change of state
}

// New returns a Group that ends with ctx. beat tells the guardian that the daemon runs; nil: there is no guardian.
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
	case queue <- ev: // this costs less than a choice of two
		return
	default:
	}
	Send(g.Ctx, queue, ev)
}

// PostResult is Post for the result of work for a claim. The node does not get the result if that claim has ended meanwhile.
func (g *Group) PostResult(of executor.Generation, ev node.Event) { g.Post(of.Result(g.redact(ev))) }

// Send sends a value, unless ctx ends first. It reports whether it has.
func Send[T any](ctx context.Context, to chan<- T, value T) bool {
	select {
	case to <- value:
		return true
	case <-ctx.Done():
		return false
	}
}
