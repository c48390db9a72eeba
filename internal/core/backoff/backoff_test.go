package backoff_test

import (
	"slices"
	"testing"
	"time"

	"github.com/solovip/solovip/internal/core/backoff"
)

func TestWaitsGrow(t *testing.T) {
	beside := func(others backoff.Others) func(*backoff.State) time.Time {
		return func(s *backoff.State) time.Time { return s.Until(others) }
	}
	failback := (*backoff.State).Failback
	take := backoff.Failure{Cause: backoff.Take}
	service := backoff.Failure{Cause: backoff.Service, Why: "exit status 1"}
	everywhere := backoff.Failure{Cause: backoff.Service, Why: "exit status 1", Everywhere: true}
	for name, c := range map[string]struct {
		failure backoff.Failure
		wait    func(*backoff.State) time.Time
		seconds []int
	}{
		"lateness keeps nobody out":      {backoff.Failure{Cause: backoff.Permission}, beside(backoff.Serving), []int{0, 0}},
		"lateness delays a failback":     {backoff.Failure{Cause: backoff.Permission}, failback, []int{10, 20}},
		"a take, alone":                  {take, beside(backoff.Nobody), []int{1, 1, 1, 2, 4, 8, 10, 10}},
		"a take, beside a serving node":  {take, beside(backoff.Serving), []int{10, 10}},
		"a take, the failback":           {take, failback, []int{10, 20, 40, 80, 160, 320, 600, 600}},
		"an early guard":                 {backoff.Failure{Cause: backoff.EarlyGuard}, beside(backoff.Nobody), []int{1, 1, 1, 2, 4}},
		"services, alone":                {everywhere, beside(backoff.Nobody), []int{0, 0}},
		"services that fail only here":   {service, beside(backoff.Failing), []int{2, 2, 2}},
		"services that fail everywhere":  {everywhere, beside(backoff.Failing), []int{30, 60, 120, 240, 300, 300}},
		"services, beside a serving one": {service, beside(backoff.Serving), []int{30, 120, 480, 1920, 3600, 3600}},
		"services in plain VRRP":         {backoff.Failure{Cause: backoff.Service, Alone: true}, beside(backoff.Serving), []int{30, 30}},
	} {
		var s backoff.State
		var got []int
		now := time.Unix(1000, 0)
		for range c.seconds {
			s.Fail(now, c.failure)
			waits := max(c.wait(&s).Sub(now), 0)
			got = append(got, int(waits.Seconds()))
			now = now.Add(waits)
		}
		if !slices.Equal(got, c.seconds) {
			t.Errorf("%s: waits of %v seconds, want %v", name, got, c.seconds)
		}
	}
}

func TestTimeAloneDisprovesNoFailureOfAService(t *testing.T) {
	for cause, want := range map[backoff.Cause]time.Duration{backoff.Take: 10 * time.Second, backoff.Service: 2 * time.Minute} {
		var s backoff.State
		later := time.Unix(100_000, 0)
		s.Fail(time.Unix(1000, 0), backoff.Failure{Cause: cause, Why: "it failed"})
		s.Fail(later, backoff.Failure{Cause: cause, Why: "it failed"})
		if got := s.Failback().Sub(later); got != want {
			t.Errorf("cause %d: a second failure a day later waits for %v, want %v", cause, got, want)
		}
	}
}

func TestThePauseHasALimit(t *testing.T) {
	if got := backoff.Pause(1_000_000); got != 30*time.Second {
		t.Errorf("the longest pause is %v", got)
	}
}
