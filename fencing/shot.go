package fencing

import (
	"time"

	"github.com/solovip/solovip/arbiter"
)

// The times of a shot.
const (
	// shotPause is how long to wait after a failed attempt to switch a node off.
	shotPause = 30 * time.Second
	// shotCounts is how long a node that was verified to be off counts as off. After that,
	// somebody may have switched it on again.
	shotCounts = time.Minute
)

// Shot is the switching off of one other node by fence agents: a delay, one run of the agents, and their
// result. Any later message from the node voids it. The zero Shot has not begun.
type Shot struct {
	began time.Time // beginning of the delay; zero: not begun
	due   time.Time // end of the delay
	runs  bool
	done  time.Time // when the agents finished
	err   string    // why the node is not verified to be off
}

// Begin starts the delay unless the shot has begun already. wait is the head start of the other node, which
// may be about to shoot this one, plus a random part.
func (s *Shot) Begin(now time.Time, wait time.Duration) (begun bool) {
	if !s.began.IsZero() {
		return false
	}
	*s = Shot{began: now, due: now.Add(wait)}
	return true
}

// Fire reports whether the agents have to run now. It returns true once, after the delay.
func (s *Shot) Fire(now time.Time) bool {
	if s.began.IsZero() || s.runs || !s.done.IsZero() || now.Before(s.due) {
		return false
	}
	s.runs = true
	return true
}

// Answer records the result of the agents. An empty err means that the node is verified to be off.
func (s *Shot) Answer(now time.Time, err string) {
	if s.runs {
		s.runs, s.done, s.err = false, now, err
	}
}

// At returns the state of the shot at the instant now. heard is when a message from the node last arrived by
// any path. A message after the beginning of the delay, or after the result, voids the shot, but does not
// stop agents that are running. The result counts for a limited time only.
func (s *Shot) At(now, heard time.Time) Shot {
	void := false
	switch {
	case s.began.IsZero() || s.runs:
	case s.done.IsZero():
		void = heard.After(s.began)
	default:
		void = heard.After(s.done) || s.err == "" && now.Sub(s.done) > shotCounts || s.err != "" && now.Sub(s.done) > shotPause
	}
	if void {
		return Shot{}
	}
	return *s
}

// Off returns whether the node is verified to be switched off, and Unknown until there is a result.
func (s *Shot) Off() arbiter.Tri {
	switch {
	case s.done.IsZero():
		return arbiter.Unknown
	case s.err == "":
		return arbiter.Yes
	}
	return arbiter.No
}

// Due returns when the shot has to be looked at again even if nothing happens; zero: never.
func (s *Shot) Due() time.Time {
	switch {
	case s.began.IsZero() || s.runs:
		return time.Time{}
	case s.done.IsZero():
		return s.due
	case s.err != "":
		return s.done.Add(shotPause + 1)
	}
	return s.done.Add(shotCounts + 1)
}

// String returns the state of the shot for a status message.
func (s *Shot) String() string {
	switch {
	case s.began.IsZero():
		return "no fence agent has run"
	case s.runs:
		return "a fence agent is switching the node off"
	case s.done.IsZero():
		return "a fence agent is about to switch the node off"
	case s.err == "":
		return "a fence agent has verified that the node is switched off"
	}
	return "the node could not be switched off: " + s.err
}

// Last returns when the state of the shot last changed.
func (s *Shot) Last() time.Time {
	if s.done.IsZero() {
		return s.began
	}
	return s.done
}
