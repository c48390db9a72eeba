package wait_test

import (
	"testing"
	"time"

	"github.com/solovip/solovip/internal/async/wait"
)

func TestBackOff(t *testing.T) {
	var b wait.BackOff
	now := time.Unix(1, 0)
	for range 3600 {
		if now = now.Add(time.Second); b.Due(now) {
			b.Note(now, true)
		}
	}
	if b.Failures() < 60 || b.Failures() > 90 {
		t.Errorf("%d calls in an hour", b.Failures())
	}
	if b.Note(now, false); !b.Due(now) {
		t.Error("it waits after a success")
	}
}
