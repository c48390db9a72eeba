package healthcheck

import (
	"testing"
	"time"
)

var (
	start   = time.Unix(1000, 0)
	own     = Check{Name: "web", Interval: time.Second, Fall: 2}
	vip     = Check{Name: "web", Interval: time.Second, Fall: 2, Claim: "VI_1"}
	refused = Failure{Cause: Refused, Detail: "connection refused"}
)

func after(ms int) time.Time { return start.Add(time.Duration(ms) * time.Millisecond) }

func TestStates(t *testing.T) {
	results := map[rune]Failure{'+': {}, '-': refused, '?': {Cause: NotAsked}}
	for _, c := range []struct {
		check   Check
		results string
		want    State
	}{
		{own, "", Pending},
		{own, "+", Passing},
		{own, "-", Pending},
		{own, "--", Down},
		{own, "+-", Doubted},
		{own, "+-+-", Doubted},
		{own, "+--", Down},
		{own, "---", Down},
		{own, "--+", Recovering},
		{own, "--+-", Down},
		{own, "--+-+", Recovering},
		{own, "--++", Passing},
		{own, "+??", Down},
		{vip, "+??", Pending},
		{vip, "+--", Down},
		{Check{Fall: 1}, "+-", Down},
		{Check{Fall: 1}, "-+", Passing},
		{Check{Fall: 3}, "+-+", Passing},
	} {
		m := Monitor{Check: c.check}
		for _, r := range c.results {
			m.observe(start, results[r])
		}
		if m.State != c.want {
			t.Errorf("%+v after %q: state %d, want %d", c.check, c.results, m.State, c.want)
		}
	}
}

// wantRuns starts the runs that are due, and compares their count.
func wantRuns(t *testing.T, s *Schedule, ms, want int) []Run {
	t.Helper()
	runs := s.Start(after(ms))
	if len(runs) != want {
		t.Fatalf("after %d ms %d runs begin, want %d", ms, len(runs), want)
	}
	return runs
}

func TestOneRunAtATime(t *testing.T) {
	var s Schedule
	s.Configure(start, []Check{own, own})
	s.Finish(after(10), wantRuns(t, &s, 0, 1)[0].Number, Failure{})
	wantRuns(t, &s, 10, 0)
	if !s.Deadline().Equal(after(1000)) {
		t.Errorf("the second run is due at %v", s.Deadline())
	}
	slow := wantRuns(t, &s, 1000, 1)[0]
	wantRuns(t, &s, 2000, 0)
	if !s.Deadline().IsZero() {
		t.Errorf("a timer is set for %v, although only the result can change anything", s.Deadline())
	}
	s.Finish(after(2500), slow.Number, refused)
	if !s.Deadline().Equal(after(2500)) {
		t.Errorf("the overdue run is due at %v", s.Deadline())
	}
	wantRuns(t, &s, 2500, 1)
}

func TestAReloadKeepsOnlyUnchangedChecks(t *testing.T) {
	var s Schedule
	s.Configure(start, []Check{own})
	s.Finish(start, wantRuns(t, &s, 0, 1)[0].Number, Failure{})
	s.Configure(start, []Check{own})
	if s.Of(own).State != Passing {
		t.Error("the check has lost its state")
	}
	old := wantRuns(t, &s, 1000, 1)[0]
	changed := own
	changed.Endpoint.Request = "/other"
	s.Configure(after(1000), []Check{changed})
	wantRuns(t, &s, 1000, 1)
	s.Finish(after(1000), old.Number, Failure{})
	if s.Of(changed).State != Pending {
		t.Error("the answer of the old URL counts for the new one")
	}
}

func TestResultsAtAVIPEndWithTheHolding(t *testing.T) {
	var s Schedule
	s.Configure(start, []Check{vip})
	wantRuns(t, &s, 0, 0)
	s.Of(vip).Follow(Holding{Node: "lb01", Since: 1})
	s.Finish(after(1000), wantRuns(t, &s, 1000, 1)[0].Number, refused)
	cutOff := wantRuns(t, &s, 2000, 1)[0]
	s.Of(vip).Follow(Holding{Node: "lb03", Since: 2})
	s.Finish(after(2500), cutOff.Number, refused)
	if m := s.Of(vip); m.State != Pending || !m.At.IsZero() {
		t.Errorf("the new holder begins with %+v", m)
	}
	wantRuns(t, &s, 3000, 1)
}
