package service

import (
	"time"

	"github.com/solovip/solovip/node/backoff"
)

// Rejoin is the state of the rejoin command, which turns a database's former primary into a replica of the current holder. The command
// may stop and start the server, so no other start or restart happens while it runs. In a Group, the machine Always runs the server on
// every node, and the machine Held promotes it to primary on the holder.
type Rejoin struct {
	runs    bool
	pause   time.Duration // after the last failure; it doubles with each
	retryAt time.Time
	why     string // of the last failure
}

// Runs reports whether the command runs.
func (r *Rejoin) Runs() bool { return r.runs }

// Why returns why the command has failed the last time; empty if it has not.
func (r *Rejoin) Why() string { return r.why }

// Forget clears the failures and the pause. Call it when there is a new primary to follow, or an operator may have fixed the cause.
func (r *Rejoin) Forget() { *r = Rejoin{runs: r.runs} }

// StepRejoin reports whether the caller should run the rejoin command now, and pass its result to Rejoined. If not, again says when to
// ask again, and is zero if that depends on an event. Call it only while a rejoin is needed.
func (g *Group) StepRejoin(now time.Time) (run bool, again time.Time) {
	r := &g.Rejoin
	serverBusy := r.runs || g.Always.busy()
	switch {
	case g.Held.MayRun(): // the command may replace the data of a server that is still the primary
		return false, time.Time{}
	case serverBusy:
		return false, time.Time{}
	case g.Paused(now):
		return false, g.PausedUntil
	case now.Before(r.retryAt):
		return false, r.retryAt
	}
	r.runs = true
	return true, time.Time{}
}

// Rejoined takes the result of the command.
func (g *Group) Rejoined(now time.Time, err error) {
	r := &g.Rejoin
	r.runs = false
	g.Always.recheck = true // the command may have left the server stopped
	if err != nil {
		r.pause = backoff.NextPause(r.pause)
		r.retryAt = now.Add(r.pause)
		r.why = err.Error()
		return
	}
	r.why = ""
	if g.Always.state == Failed {
		g.Always.retryAt = now // it may have removed the cause
	}
}
