package guard

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/solovip/solovip/internal/text/quote"
)

// This file has the timeouts for starting, stopping and querying a service. Each timeout carries its name, so that an error can say which
// one has expired.

// NoLimit as a StartTimeout or Grace means that a unit is limited only by its own timeouts in systemd. For a service with commands, a
// Grace of NoLimit means Patience.
const NoLimit = 100 * 365 * 24 * time.Hour

// Patience is how long a service may take to start or stop if neither its guard nor its unit sets a limit. It is also systemd's default.
const Patience = 90 * time.Second

// ErrStopFollows is the cause with which a caller cancels a Start when it is about to stop the service itself. Start then leaves
// the service as it is, instead of killing it.
var ErrStopFollows = errors.New("the service is being stopped")

// times holds the timeouts of a guard. It is never modified: Tune replaces it as a whole.
type times struct{ start, stop, grace, interval, answer time.Duration }

// tuned is a guard's configuration with its current timeouts, which a reload may change. Those timeouts override the ones in Config.
type tuned struct {
	Config
	times *atomic.Pointer[times]
}

func timesOf(cfg Config) *times {
	cfg.fill()
	return &times{start: cfg.StartTimeout, stop: cfg.StopTimeout, grace: cfg.Grace, interval: cfg.HealthInterval, answer: max(cfg.HealthTimeout, longestAnswer)}
}

// paced returns the next pause between two runs of a user's command, while a start or stop polls that command. The pause doubles each time,
// up to health_interval, because each run may be expensive, such as a request to a cloud's API.
func (c tuned) paced(last time.Duration) time.Duration {
	const first = 20 * time.Millisecond
	return min(max(2*last, first), c.times.Load().interval)
}

// limit is a timeout together with the keyword that sets it. It is also the error that says that this timeout has expired.
type limit struct {
	keyword string
	time    time.Duration
}

func (l limit) Error() string {
	return fmt.Sprintf("%s (%v) has expired", l.keyword, quote.Duration(l.time))
}

func (limit) Unwrap() error { return context.DeadlineExceeded }

// within returns a context that ends when the timeout expires, with the limit as its cause.
func (l limit) within(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeoutCause(ctx, l.time, l)
}

// longestAnswer is the timeout for one run of a status command, unless health_timeout is longer.
const longestAnswer = 15 * time.Second

func (t *times) toAnswer() limit {
	return limit{"the time limit for querying the service's state", t.answer}
}

func (t *times) toStart() limit { return limit{"start_timeout", t.start} }

// toStop returns the timeout for a stop while the node still has permission to run the service.
func (t *times) toStop() limit { return limit{"stop_timeout", cmp.Or(t.grace, t.stop)} }

// toKill returns the timeout for a stop after the permission has ended.
func (t *times) toKill() limit {
	if t.grace > 0 {
		return limit{"kill_timeout", t.stop}
	}
	return limit{"stop_timeout", t.stop}
}

// abort kills whatever a failed start has left running, unless the caller is about to stop the service itself.
func abort(ctx context.Context, d driver) error {
	if errors.Is(context.Cause(ctx), ErrStopFollows) {
		return nil
	}
	return d.kill(context.WithoutCancel(ctx))
}
