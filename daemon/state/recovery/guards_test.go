package recovery

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/solovip/solovip/daemon/background"
)

// A guarded service that cannot be confirmed stopped at once is killed again, but not forever.
func TestInsist(t *testing.T) {
	for _, c := range []struct {
		fails int
		took  time.Duration
		ok    bool
	}{{0, 0, true}, {2, 2 * insistEvery, true}, {100, (insistTimes - 1) * insistEvery, false}} {
		synctest.Test(t, func(t *testing.T) {
			d, begin, tries := &Recovery{bg: &background.Group{Log: slog.New(slog.DiscardHandler)}}, time.Now(), 0
			err := d.insist(t.Context(), func(context.Context) error {
				if tries++; tries <= c.fails {
					return errors.New("not in time")
				}
				return nil
			})
			if took := time.Since(begin); took != c.took || (err == nil) != c.ok {
				t.Errorf("%d failures: %v after %v, want %v", c.fails, err, took, c.took)
			}
		})
	}
}
