package daemon

import (
	"time"

	"github.com/solovip/solovip/internal/boottime"
	"github.com/solovip/solovip/internal/daemon/background"
	"github.com/solovip/solovip/node"
)

// timers merges the node's deadline with the housekeeping tick. To be woken costs an idle process more than what it does then, so the
// loop keeps house a little earlier or later if the node needs the timer anyway.
type timers struct {
	ticked    time.Time // when the node last got a Tick
	looked    time.Time // when the loop last kept house
	reviewed  time.Time // when the node last looked for events that no step shows
	diagnosed time.Time // when the history last got the problems
	answered  time.Time // when the node last got an answer to a renewal
	reported  bool      // the node has published a report in this turn of the loop
	late      int       // how many times in a row not all adverts could be read when the timer fired
}

// next returns when the timer has to fire. deadline is the node's, and turn the shortest time between two of its Ticks.
func (w *timers) next(deadline time.Time, turn time.Duration) time.Time {
	look := w.looked.Add(background.BeatEvery)
	if soonest := w.ticked.Add(turn); !deadline.IsZero() && deadline.Before(soonest) {
		deadline = soonest
	}
	if deadline.IsZero() || deadline.After(look.Add(background.BeatSlack)) {
		return look
	}
	return deadline
}

// shortOfTime is how late a Tick has to end to show that this host has no CPU time to spare.
const shortOfTime = 100 * time.Millisecond

// woken does what is due when the timer has fired.
func (d *daemon) woken() {
	now := boottime.Now()
	look := now.Sub(d.timers.looked) >= background.BeatEvery-background.BeatSlack
	if look {
		d.timers.looked = now
		d.bg.Heart.Now()
	}
	if deadline := d.node.Deadline(); !deadline.IsZero() && !now.Before(deadline) {
		d.tick()
		d.timers.ticked = boottime.Now()
		if d.movesMany() && d.timers.ticked.Sub(deadline) > shortOfTime {
			d.records.Shared.Yield()
		}
	}
	if look && !d.exec.Stopped() {
		d.housekeep()
	}
}

// afterReport does the periodic work that is due soon, if the node has just published a report. Reports are the most frequent
// work, so the rest needs no wake-up of its own then.
func (d *daemon) afterReport() {
	if !d.timers.reported || d.exec.Stopped() {
		return
	}
	if d.timers.reported = false; d.host.Gate != nil {
		d.host.Gate.Nudge()
	}
	if now := boottime.Now(); now.Sub(d.timers.looked) > background.BeatEvery/2+background.BeatSlack {
		d.timers.looked = now
		d.bg.Heart.Now()
		d.housekeep()
	}
}

// housekeep runs the periodic tasks.
func (d *daemon) housekeep() {
	now := d.exec.Clock.Wake()
	if now.Sub(d.timers.reviewed) >= time.Duration(len(d.claims.Settings().Claims))*time.Millisecond { // a review looks at all claims
		d.timers.reviewed = now
		d.record(now)
	}
	d.recordProblems(now)
	d.prober.LookForConflicts(now)
	d.host.Tidy()
	d.host.Run.Restore()
	d.host.NoAccept.Restore()
	d.host.GreetAgain(now)
	d.host.KeepReturns()
	d.survey(now)
	d.rehearser.Follow(d.claims.Settings(), d.cluster.Mesh)
}

const (
	drained  = 500 * time.Millisecond // how long drain may take at most: holders have to extend their addresses
	patience = 6                      // how many times in a row a backup may wait for drain: somebody may be flooding the link
)

// tick tells the node that time has passed. After a freeze, adverts may be waiting. They are handled first: otherwise this node would
// take over from a holder that is alive.
func (d *daemon) tick() {
	behind := d.drain()
	if d.timers.late++; !behind || d.timers.late > patience {
		d.timers.late = 0
	}
	if !d.exec.Stopped() {
		d.step(node.Tick{Behind: d.timers.late > 0})
	}
}

// drain handles the adverts that have arrived when the timer fires, and the events that are waiting. It reports whether there were too many.
func (d *daemon) drain() (behind bool) {
	if d.sockets.Receiver.Idle() { // as nearly always on a holder
		d.together(background.Queue)
		return false
	}
	read, limit := make(chan struct{}), time.After(drained)
	go func() {
		d.sockets.Receiver.Read()
		close(read)
	}()
	for !d.exec.Stopped() {
		select {
		case ev := <-d.bg.Urgent:
			d.stepUrgent(ev)
		case ev := <-d.bg.Events:
			d.step(ev)
			d.together(atOnce)
		case <-read:
			d.together(background.Queue)
			return false
		case <-limit:
			return true
		}
	}
	return false
}
