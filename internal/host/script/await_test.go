package script

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestAgeCountsFromTheEndOfTheState(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const lasts = 1000 * time.Hour
		left := make(chan struct{})
		time.AfterFunc(lasts, func() { close(left) })
		began := time.Now()
		run, kill := context.WithCancelCause(t.Context())
		go State{Left: left}.expire(run, kill)
		<-run.Done()
		if age := time.Since(began); age != lasts+longest {
			t.Errorf("killed after %v, want %v", age, lasts+longest)
		}
	})
}

func TestResultOfASlowScriptArrives(t *testing.T) {
	result := make(chan error, 1)
	state := State{Result: func(err error) { result <- err }}
	_ = Script{Args: []string{"false"}}.AwaitIn(t.Context(), 0, state) // it says that the script still runs
	if <-result == nil {
		t.Error("the failure is lost")
	}
}
