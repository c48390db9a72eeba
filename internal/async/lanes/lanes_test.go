package lanes_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/solovip/solovip/internal/async/lanes"
)

// TestLanes: work in a lane runs in order, also while another lane hangs, and Wait does not wait for the hanging
// one for longer than its limit.
func TestLanes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		work, ctx := errgroup.WithContext(t.Context())
		l := lanes.New(ctx, work)
		answers := make(chan struct{})
		l.Run("disk", func(context.Context) { <-answers })
		var did []int
		for i := range 5 {
			l.Run("scripts", func(context.Context) {
				<-time.After(time.Second)
				did = append(did, i)
			})
		}
		begun := time.Now()
		l.Drain(10 * time.Second)
		if took := time.Since(begun); took != 10*time.Second || !slices.Equal(did, []int{0, 1, 2, 3, 4}) {
			t.Errorf("after %v: %v", took, did)
		}
		done := make(chan struct{})
		close(done)
		if err := lanes.Wait(work, done, time.Second); !errors.Is(err, lanes.ErrHangs) || time.Since(begun) != 11*time.Second {
			t.Errorf("after %v: %v", time.Since(begun), err)
		}
		close(answers)
		if err := lanes.Wait(work, nil, 0); err != nil {
			t.Error(err)
		}
	})
}

// TestLastWords: work that hangs is canceled in time for what waits behind it. What hangs alone has the whole time.
func TestLastWords(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		work, ctx := errgroup.WithContext(t.Context())
		l := lanes.New(ctx, work)
		hang := func(ctx context.Context) { <-ctx.Done() }
		said, alone := false, false
		l.Run("scripts", hang)
		l.Run("scripts", hang)
		l.Run("scripts", func(ctx context.Context) { said = ctx.Err() == nil })
		l.Run("another", func(ctx context.Context) {
			select {
			case <-ctx.Done():
			case <-time.After(9 * time.Second):
				alone = true
			}
		})
		l.Drain(10 * time.Second)
		if !said || !alone {
			t.Errorf("the last work was done: %t; what hung alone could end: %t", said, alone)
		}
	})
}
