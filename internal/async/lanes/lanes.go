package lanes

import (
	"context"
	"errors"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/solovip/solovip/internal/async/wait"
)

// Lanes run work beside the loop: in order within a lane, in parallel across lanes.
type Lanes struct {
	ctx  context.Context //nolint:containedctx // the lifetime of the work
	work *errgroup.Group

	mu      sync.Mutex // guards the fields below
	queues  map[string][]func(context.Context)
	cancels map[string]context.CancelFunc // by lane: cancels the work that is being done
	idle    *sync.Cond
}

// Limit is how much work can wait in one lane. If each script hangs until its timeout, the oldest waiting work is
// hours late, and new work is better dropped.
const Limit = 256

// New returns Lanes without work. Their goroutines belong to the group, and ctx is passed to the work.
func New(ctx context.Context, work *errgroup.Group) *Lanes {
	l := &Lanes{ctx: ctx, work: work, queues: map[string][]func(context.Context){}, cancels: map[string]context.CancelFunc{}}
	l.idle = sync.NewCond(&l.mu)
	return l
}

// Run appends work to a lane. It never blocks. It returns false if the lane is full and the work was dropped.
func (l *Lanes) Run(lane string, work func(context.Context)) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	queue, busy := l.queues[lane]
	if len(queue) >= Limit {
		return false
	}
	l.queues[lane] = append(queue, work)
	if !busy {
		l.work.Go(func() error { l.serve(lane); return nil })
	}
	return true
}

// Waiting reports whether work has not begun yet in a lane whose name has the prefix.
func (l *Lanes) Waiting(prefix string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	for lane, queue := range l.queues {
		if len(queue) > 0 && strings.HasPrefix(lane, prefix) {
			return true
		}
	}
	return false
}

// serve does the work of a lane until none is left.
func (l *Lanes) serve(lane string) {
	for {
		l.mu.Lock()
		queue := l.queues[lane]
		if len(queue) == 0 {
			delete(l.queues, lane)
			delete(l.cancels, lane)
			l.idle.Broadcast()
			l.mu.Unlock()
			return
		}
		ctx, cancel := context.WithCancel(l.ctx)
		l.queues[lane], l.cancels[lane] = queue[1:], cancel
		l.mu.Unlock()
		queue[0](ctx)
		cancel()
	}
}

// Drain waits until all lanes are empty, but at most for the limit. After two thirds of it, and again later, work that keeps other
// work of its lane waiting is canceled: a script that hangs must not keep the last state from being told.
func (l *Lanes) Drain(limit time.Duration) {
	turn := limit / 6
	if l.wait(limit - 2*turn) {
		return
	}
	l.hurry()
	if l.wait(turn) {
		return
	}
	l.hurry()
	l.wait(turn)
}

// wait waits until all lanes are empty. It returns false if that took longer than the limit.
func (l *Lanes) wait(limit time.Duration) bool {
	return wait.While(l.idle, limit, func() bool { return len(l.queues) > 0 })
}

// hurry cancels the work that keeps other work of its lane waiting.
func (l *Lanes) hurry() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for lane, queue := range l.queues {
		if cancel := l.cancels[lane]; len(queue) > 0 && cancel != nil {
			cancel()
		}
	}
}

// ErrHangs means that some work did not end in time.
var ErrHangs = errors.New("timed out waiting for background work, perhaps because a disk hangs; exiting anyway")

// Wait waits for a group like its method Wait, but after done is closed only for the limit. Work that hangs in the
// kernel must not keep the program from ending.
func Wait(work *errgroup.Group, done <-chan struct{}, limit time.Duration) error {
	ended := make(chan error, 1)
	go func() { ended <- work.Wait() }()
	select {
	case err := <-ended:
		return err
	case <-done:
	}
	late := time.NewTimer(limit)
	defer late.Stop()
	select {
	case err := <-ended:
		return err
	case <-late.C:
		return ErrHangs
	}
}
