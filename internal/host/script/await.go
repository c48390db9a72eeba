package script

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/solovip/solovip/internal/text/quote"
)

const (
	// longest is how long a script may outlive its state. It bounds how many hanging ones pile up.
	longest = time.Hour
	// unlimited is a timeout that no process reaches.
	unlimited = 100 * 365 * 24 * time.Hour
)

var errOutlived = errors.New("the script was still running an hour after the state for which it was started had ended")

// State is what a notify script is run for.
type State struct {
	Left   <-chan struct{} // closed when the state is left; nil: the script is for an event, which is over at once
	Result func(error)     // gets the result of the script, also if nobody waits any more; may be nil
}

// Await runs the script, and waits for its end for at most patience. Until then it is like Run. A script that takes longer
// is an error, but goes on for up to an hour, whatever becomes of ctx: it may be in the middle of promoting a database.
func (s Script) Await(ctx context.Context, patience time.Duration) error {
	return s.AwaitIn(ctx, patience, State{})
}

// AwaitIn is like Await, but the hour begins only when the state is left: the script may be the service itself.
func (s Script) AwaitIn(ctx context.Context, patience time.Duration, state State) error {
	apart, kill := context.WithCancelCause(context.WithoutCancel(ctx))
	detach := context.AfterFunc(ctx, func() { kill(nil) })
	defer detach()
	go state.expire(apart, kill)
	ended := make(chan error, 1)
	go func() {
		defer kill(nil)
		err := s.Run(apart, unlimited)
		if state.Result != nil {
			state.Result(err)
		}
		ended <- err
	}()
	late := time.NewTimer(patience)
	defer late.Stop()
	select {
	case err := <-ended:
		return err
	case <-late.C:
		return fmt.Errorf("%s: still running after %s, so solovip no longer waits for this script before it runs the next one",
			s.Args[0], quote.Duration(patience))
	}
}

// expire calls kill an hour after the state is left, unless the run ends first.
func (s State) expire(run context.Context, kill context.CancelCauseFunc) {
	if s.Left != nil {
		select {
		case <-s.Left:
		case <-run.Done():
			return
		}
	}
	select {
	case <-time.After(longest):
		kill(errOutlived)
	case <-run.Done():
	}
}
