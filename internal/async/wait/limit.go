package wait

import (
	"context"
	"fmt"
	"strings"
	"time"
)

// Limit is a timeout with the name by which an operator knows it. As an error it says that this time is over, and it is a
// context.DeadlineExceeded.
type Limit struct { //nolint:errname // it is an error only once it is over
	Name string
	Time time.Duration
}

// Error returns the name and the time.
func (l Limit) Error() string { return fmt.Sprintf("%s (%v) has expired", l.Name, l.Time) }

// Unwrap returns context.DeadlineExceeded.
func (Limit) Unwrap() error { return context.DeadlineExceeded }

// Within returns a context that ends with the limit, and has the limit as its cause.
func (l Limit) Within(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeoutCause(ctx, l.Time, l)
}

// Named returns err with the cause of ctx in the place where it quotes the bare error of ctx, as libraries do.
func Named(ctx context.Context, err error) error {
	if err == nil || ctx.Err() == nil {
		return err
	}
	return namedError{err, strings.ReplaceAll(err.Error(), ctx.Err().Error(), context.Cause(ctx).Error())}
}

type namedError struct {
	error
	text string
}

func (e namedError) Error() string { return e.text }

func (e namedError) Unwrap() error { return e.error }
