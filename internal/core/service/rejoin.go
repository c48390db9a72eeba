package service

import "time"

// Rejoin is the state of the command by which a former primary follows the holder. The command may stop and start the server, so
// nothing else does meanwhile.
type Rejoin struct {
	runs  bool
	pause time.Duration // after the last failure; it doubles with each
	next  time.Time
	why   string // of the last failure
}

// Runs reports whether the command runs.
func (r *Rejoin) Runs() bool { return r.runs }

// Why returns why the command has failed the last time; empty: it has not.
func (r *Rejoin) Why() string { return r.why }

// Forget forgets the failures, because there is another primary to follow, or an operator has been at work.
func (r *Rejoin) Forget() { *r = Rejoin{runs: r.runs} }

// StepRejoin reports whether the command is to be run now, or returns when to ask again.
func (g *Group) StepRejoin(now time.Time) (run bool, again time.Time) {
	switch r := &g.Rejoin; {
	case r.runs, g.Held.MayRun(), g.Always.busy():
	case g.Paused(now):
		again = g.PausedUntil
	case now.Before(r.next):
		again = r.next
	default:
		r.runs, run = true, true
	}
	return run, again
}

// Rejoined takes the result of the command.
func (g *Group) Rejoined(now time.Time, err error) {
	r := &g.Rejoin
	r.runs, r.why, g.Always.recheck = false, "", true // the command may have left the server stopped
	if err != nil {
		r.pause = min(max(2*r.pause, retryAtLeast), retryAtMost)
		r.next, r.why = now.Add(r.pause), err.Error()
	} else if g.Always.state == Failed {
		g.Always.retry = now // it may have removed the cause
	}
}
