package latest_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/solovip/solovip/internal/async/latest"
)

// TestLastAskCounts asks ten times while the first reading is in progress. There is one more reading, and only its
// result is delivered.
func TestLastAskCounts(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		readings := 0
		var file atomic.Int64
		r := latest.New(30*time.Second, func(context.Context) (int64, error) {
			readings++
			v := file.Load()
			<-time.After(time.Second) // in virtual time
			return v, nil
		})
		var last uint64
		for i := range int64(10) {
			file.Store(i)
			last = r.Ask()
			synctest.Wait()
		}
		got := <-r.Results()
		if got.Value != 9 || got.Err != nil || got.Asked != last || readings != 2 {
			t.Errorf("after %d readings came %+v, want 9 after 2", readings, got)
		}
		select {
		case more := <-r.Results():
			t.Errorf("there is another result: %+v", more)
		case <-time.After(time.Minute):
		}
	})
}

// TestHangingReading: a file hangs and is fixed later. A request after that does not have to wait for the limit.
func TestHangingReading(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var hangs atomic.Bool
		hangs.Store(true)
		r := latest.New(30*time.Second, func(ctx context.Context) (string, error) {
			if hangs.Load() {
				<-ctx.Done() // a real read function might even ignore that
			}
			return "mended", ctx.Err()
		})
		begun := time.Now()
		r.Ask()
		if got := <-r.Results(); !errors.Is(got.Err, latest.ErrSlow) || time.Since(begun) != 30*time.Second {
			t.Errorf("after %v: %+v", time.Since(begun), got)
		}
		for _, after := range []time.Duration{time.Second, 20 * time.Second} { // before and after the reading counts as slow
			hangs.Store(true)
			begun = time.Now()
			r.Ask()
			<-time.After(after) // in virtual time
			hangs.Store(false)
			r.Ask()
			if got := <-r.Results(); got.Value != "mended" || got.Err != nil || time.Since(begun) > max(after, 10*time.Second) {
				t.Errorf("mended after %v, after %v: %+v", after, time.Since(begun), got)
			}
		}
	})
}

// TestStuckReadingsAreBounded: readings that never end do not accumulate without limit.
func TestStuckReadingsAreBounded(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var readings atomic.Int64
		mended := make(chan struct{})
		r := latest.New(3*time.Second, func(context.Context) (int, error) {
			readings.Add(1)
			<-mended
			return 0, nil
		})
		for range 100 {
			r.Ask()
			if got := <-r.Results(); !errors.Is(got.Err, latest.ErrSlow) {
				t.Fatalf("%+v", got)
			}
		}
		if readings.Load() > 10 {
			t.Errorf("%d readings hang", readings.Load())
		}
		close(mended)
	})
}
