package daemon

import (
	"time"

	"github.com/solovip/solovip/daemon/background"
	"github.com/solovip/solovip/internal/host/boottime"
	"github.com/solovip/solovip/node"
)

// The daemon's event loop has one timer for two purposes. The node, which makes all decisions, needs a Tick event at its next deadline. And
// every 400 ms (background.BeatEvery) the loop does its housekeeping, and sends a heartbeat to the guardian. That is the parent process,
// which kills and replaces the daemon if the heartbeats stop.
//
// Waking an idle process costs more than this work does. So the housekeeping is moved a little if the loop is awake at about that time
// anyway.

// timers records when the loop last did each of its recurring jobs.
type timers struct {
	ticked    time.Time // when the node last got a Tick
	looked    time.Time // when the loop last did its housekeeping
	reviewed  time.Time // when the node last looked for history events that only time reveals, such as a member's silence
	diagnosed time.Time // when the node's current problems were last passed to the history
	answered  time.Time // when the node last got an answer to a renewal of its permission
	reported  bool      // the node has published a report to its peers in this turn of the loop
	late      int       // how many times in a row not all adverts could be read when the timer fired
}

// next returns when the timer has to fire. deadline is when the node wants its next Tick, or zero if it wants none. Ticks are kept at least
// turn apart, so that a thousand VRRP instances do not wake the loop a thousand times a second. The housekeeping waits for a Tick that is
// due at most BeatSlack after it.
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

// shortOfTime is how long after its deadline a Tick has to end to show that this host has no CPU time to spare.
const shortOfTime = 100 * time.Millisecond

// woken runs when the timer has fired. It does whichever is due: the heartbeat, the node's Tick and the housekeeping.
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
		// A busy node with many claims needs the CPU for its renewals, so Yield postpones sharing the history with the other members.
		if d.movesMany() && d.timers.ticked.Sub(deadline) > shortOfTime {
			d.records.Shared.Yield()
		}
	}
	if look && !d.exec.Stopped() {
		d.housekeep()
	}
}

// afterReport does periodic work early if the node has just published a report. Reports are the most frequent reason to wake up, so work
// that is done along with them needs no wake-up of its own.
func (d *daemon) afterReport() {
	if !d.timers.reported || d.exec.Stopped() {
		return
	}
	// The gate is the set of nftables rules that block a VIP when its permission ends. A goroutine regularly checks that nobody has changed
	// them, and Nudge makes it check now.
	if d.timers.reported = false; d.host.Gate != nil {
		d.host.Gate.Nudge()
	}
	// The heartbeat and the housekeeping are brought forward only in the second half of their interval, so that they do not run for every
	// report.
	if now := boottime.Now(); now.Sub(d.timers.looked) > background.BeatEvery/2+background.BeatSlack {
		d.timers.looked = now
		d.bg.Heart.Now()
		d.housekeep()
	}
}

// housekeep runs the periodic tasks.
func (d *daemon) housekeep() {
	// Wake returns the time. If the machine was suspended, it first corrects the deadlines at which the kernel blocks the VIPs.
	now := d.exec.Clock.Wake()
	// record looks at every claim for new history events. Its interval is at least 1 ms per claim, so that its share of the CPU does not
	// grow with their number.
	if now.Sub(d.timers.reviewed) >= time.Duration(len(d.claims.Settings().Claims))*time.Millisecond {
		d.timers.reviewed = now
		d.record(now)
	}
	d.recordProblems(now)
	d.prober.LookForConflicts(now) // asks whether another host uses a VIP that this node holds
	d.host.Tidy()                  // drops released claims from the run state, the file from which a successor cleans up
	d.host.Run.Restore()           // rewrites that file if somebody has removed it
	d.host.NoAccept.Restore()      // does the same for the nftables rules of no_accept
	d.host.GreetAgain(now)         // repeats the announcement of the VIPs on interfaces that have come up
	d.host.KeepReturns()           // adapts the return routes of virtual MACs to the host's firewall and routes
	d.survey(now)                  // tells the node what this host lacks of its claims
	// The periodic test of a takeover gets the current settings, which a reload may have changed.
	d.rehearser.Follow(d.claims.Settings(), d.cluster.Mesh)
}

const (
	drained  = 500 * time.Millisecond // the longest time for drain, because a holder needs its Tick to keep its VIPs
	patience = 6                      // how many Ticks in a row may be marked Behind
)

// tick tells the node that time has passed. It first handles the adverts that are waiting, as after a freeze of this process. Otherwise a
// backup would think that the holder is silent, and take over from a node that is alive.
//
// If not all adverts could be read, the Tick is marked Behind, which tells the node that a silent holder may be alive. After patience such
// Ticks the next one is not marked, because a flood of adverts could otherwise prevent a failover for ever.
func (d *daemon) tick() {
	behind := d.drain()
	if d.timers.late++; !behind || d.timers.late > patience {
		d.timers.late = 0
	}
	if !d.exec.Stopped() {
		d.step(node.Tick{Behind: d.timers.late > 0})
	}
}

// drain handles the adverts that have arrived and the events that are queued. It returns true if it has run out of time first.
//
// d.together(n) handles up to n queued events without waiting for more. background.Queue is the size of the whole queue, and atOnce is a
// small batch, after which the time limit is checked again.
func (d *daemon) drain() (behind bool) {
	if d.sockets.Receiver.Idle() { // no advert is unread, as nearly always on a holder
		d.together(background.Queue)
		return false
	}
	read, limit := make(chan struct{}), time.After(drained)
	go func() {
		// Read posts the adverts to the event queue, and blocks if that is full. So the loop below has to empty the queue meanwhile.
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
