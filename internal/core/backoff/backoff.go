package backoff

import "time"

// Cause is what has failed.
type Cause uint8

// The causes.
const (
	Permission Cause = iota // the permission did not come, or ended during the take. The host is sound
	Take                    // the token could not be stored, or an address could not be added
	EarlyGuard              // a guard that comes before the address has failed, which ends the holding
	Service                 // the guarded services have used up their restarts
)

// Others is the best that the other nodes offer.
type Others uint8

// The offers, the worst first.
const (
	Nobody  Others = iota // no other node has the claim or would take it
	Failing               // one has it, and does not serve either
	Serving               // one serves, or would
)

// Failure is one failure to serve.
type Failure struct {
	Cause Cause
	Why   string
	// Everywhere says that no other node is known to do better. The cause may be one that all nodes share.
	Everywhere bool
	// Alone says that this node knows nothing of the others, as in plain VRRP. It may be the last one, so it does not stay out for longer.
	Alone bool
}

// AfterTake is how long a node stays out after a failed take.
const AfterTake = 10 * time.Second

const (
	// takeAtMost limits the wait for a failback after failed takes.
	takeAtMost = 10 * time.Minute
	// The limits of the wait for a failback after the services have failed.
	serviceAtLeast = 30 * time.Second
	serviceAtMost  = time.Hour
	// promptTurn is the time that another node gets to serve, after the services have failed only here.
	promptTurn = 2 * time.Second
	// The limits of that time after they have failed everywhere.
	turnAtLeast = 30 * time.Second
	turnAtMost  = 5 * time.Minute
	// The limits of the pause between two attempts.
	pauseAtLeast = time.Second
	pauseAtMost  = 30 * time.Second
	// quickRetries is how many failures in a row get the shortest pause. Most are over by then.
	quickRetries = 3
	// forgetAfter is how long after the end of all waits a failure counts as a first one.
	forgetAfter = 10 * time.Minute
)

// Pause returns how long to wait before the next attempt, after so many failures in a row.
func Pause(failures int) time.Duration {
	pause := pauseAtLeast
	for n := quickRetries; n < failures && pause < pauseAtMost; n++ {
		pause = NextPause(pause)
	}
	return pause
}

// NextPause returns the pause that follows the last one, without quick retries. Before the first failure, last is zero.
func NextPause(last time.Duration) time.Duration { return double(last, pauseAtLeast, pauseAtMost) }

func double(last, least, most time.Duration) time.Duration { return min(max(2*last, least), most) }

// State is the back-off of one claim on one node. The zero State has had no failure.
type State struct {
	Last Failure
	// Unproven is why the services have failed here; empty: they have run well since. Only holding the claim can disprove it.
	Unproven string

	retries        int
	failbackLength time.Duration
	turnLength     time.Duration

	retry    time.Time // no take before then
	turn     time.Time // none before then while another node has the claim, even if it fails too
	stayOut  time.Time // none before then while another node serves, or would
	failback time.Time // no preemption before then
}

// Fail counts a failure.
func (s *State) Fail(now time.Time, f Failure) {
	// Time alone does not show that services are repaired. Otherwise a broken node would be back at its shortest wait.
	proven := s.Unproven == ""
	longAgo := now.Sub(latest(s.failback, s.retry)) > forgetAfter
	if proven && longAgo {
		s.Forget()
	}
	s.Last = f
	switch f.Cause {
	case Permission:
		s.delayFailback(now, 2, AfterTake, takeAtMost)
	case Take:
		s.delayFailback(now, 2, AfterTake, takeAtMost)
		s.delayRetry(now)
		s.stayOut = latest(s.stayOut, now.Add(AfterTake))
	case EarlyGuard:
		s.delayRetry(now)
	case Service:
		if f.Alone {
			s.failbackLength = 0
		}
		s.delayFailback(now, 4, serviceAtLeast, serviceAtMost)
		s.delayTurn(now, f.Everywhere)
		s.stayOut = s.failback
		s.Unproven = f.Why
	}
}

// delayFailback keeps a preferred node that cannot serve from interrupting the service again and again.
func (s *State) delayFailback(now time.Time, factor int64, least, most time.Duration) {
	grown := time.Duration(factor * int64(s.failbackLength))
	s.failbackLength = max(s.failbackLength, least, min(grown, most))
	s.failback = now.Add(s.failbackLength)
}

func (s *State) delayRetry(now time.Time) {
	s.retries++
	s.retry = now.Add(min(Pause(s.retries), AfterTake))
}

// delayTurn keeps a claim whose services fail everywhere from going round. A node that has failed alone may have been repaired by the
// time that its successor fails, so it stays prompt.
func (s *State) delayTurn(now time.Time, everywhere bool) {
	if !everywhere {
		s.turn = now.Add(promptTurn)
		return
	}
	s.turnLength = double(s.turnLength, turnAtLeast, turnAtMost)
	s.turn = now.Add(s.turnLength)
}

// Until returns until when this node does not take the claim, beside these others.
func (s *State) Until(others Others) time.Time {
	until := s.retry
	if others >= Failing {
		until = latest(until, s.turn)
	}
	if others >= Serving {
		until = latest(until, s.stayOut)
	}
	return until
}

// Failback returns from when on this node may ask a holder for the claim.
func (s *State) Failback() time.Time { return s.failback }

// Taken notes that this node has the claim again. It must not hand services that work to the first node that is ready.
func (s *State) Taken() {
	s.turn = time.Time{}
	s.stayOut = time.Time{}
}

// Forget ends all waits: the services have run well, or an operator says that they would.
func (s *State) Forget() { *s = State{} }

func latest(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
