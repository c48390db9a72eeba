package wait

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"
)

func TestLimitIsNamed(t *testing.T) {
	ctx, cancel := Limit{"start_timeout", time.Millisecond}.Within(t.Context())
	defer cancel()
	<-ctx.Done()
	err := Named(ctx, fmt.Errorf("ask systemd: %w", ctx.Err()))
	if want := "ask systemd: start_timeout (1ms) has expired"; err.Error() != want || !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("%v, want %s, as a deadline", err, want)
	}
}
