package guard

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/solovip/solovip/internal/core/quote"
)

// NoLimit is the StartTimeout or Grace of a unit that is limited only by its own timeouts. With commands such a Grace is Patience.
const NoLimit = 100 * 365 * 24 * time.Hour

// Patience is how long a service may take to start or stop if neither its guard nor its unit says. systemd has the same default.
const Patience = 90 * time.Second

// ErrStopFollows is the cause with which a caller cancels a Start when it is about to stop the service itself. Start then leaves
// the service as it is, instead of killing it.
var ErrStopFollows = errors.New("the service is being stopped")

// times are the timeouts of a guard. They never change: Tune replaces them.
type times struct{ start, stop, grace, interval, answer time.Duration }

// tuned is the configuration of a guard with its present timeouts. They count instead of the fields of Config.
type tuned struct {
	Config
	times *atomic.Pointer[times]
}

func timesOf(cfg Config) *times {
	cfg.fill()
	return &times{start: cfg.StartTimeout, stop: cfg.StopTimeout, grace: cfg.Grace, interval: cfg.HealthInterval, answer: max(cfg.HealthTimeout, longestAnswer)}
}

// paced returns the pause after the next run of a user's command, while a start or stop waits for its result. It grows from the last
// one to health_interval, because the command may cost a request to a cloud.
func (c tuned) paced(last time.Duration) time.Duration {
	const first = 20 * time.Millisecond
	return min(max(2*last, first), c.times.Load().interval)
}

// limit is a timeout with the keyword that sets it. As an error it says that this time is over.
type limit struct {
	keyword string
	time    time.Duration
}

func (l limit) Error() string {
	return fmt.Sprintf("%s (%v) has expired", l.keyword, quote.Duration(l.time))
}

func (limit) Unwrap() error { return context.DeadlineExceeded }

// within returns a context that ends with the limit, and has the limit as its cause.
func (l limit) within(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeoutCause(ctx, l.time, l)
}

// longestAnswer is how long one run of a status command may take in any case, unless health_timeout is longer.
const longestAnswer = 15 * time.Second

func (t *times) toAnswer() limit {
	return limit{"the time limit for querying the service's state", t.answer}
}

func (t *times) toStart() limit { return limit{"start_timeout", t.start} }

// toStop returns the limit of a stop while the service is permitted to run.
func (t *times) toStop() limit { return limit{"stop_timeout", cmp.Or(t.grace, t.stop)} }

// toKill returns the limit of a stop without permission.
func (t *times) toKill() limit {
	if t.grace > 0 {
		return limit{"kill_timeout", t.stop}
	}
	return limit{"stop_timeout", t.stop}
}

// abort kills what a failed start has left, unless the caller is about to stop it.
func abort(ctx context.Context, d driver) error {
	if errors.Is(context.Cause(ctx), ErrStopFollows) {
		return nil
	}
	return d.kill(context.WithoutCancel(ctx))
}
