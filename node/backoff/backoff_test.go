package backoff_test

import (
	"testing"
	"time"

	"github.com/solovip/solovip/node/backoff"
)

func TestThePauseHasALimit(t *testing.T) {
	if got := backoff.Pause(1_000_000); got != 30*time.Second {
		t.Errorf("the longest pause is %v", got)
	}
}
