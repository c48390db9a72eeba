package daemon

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"slices"
	"time"

	sd "github.com/coreos/go-systemd/v22/daemon"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/holding/placer"
	"github.com/solovip/solovip/internal/boottime"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/vrrp"
	"github.com/solovip/solovip/vrrp/vip"
)

// loop owns the node. It handles one event at a time and carries out its actions in order, until ctx has ended and
// everything is released.
func (d *daemon) loop(ctx context.Context) error {
	timer, err := boottime.NewTimer()
	if err != nil {
		return err
	}
	defer timer.Close()
	beat := time.NewTicker(beatEvery)
	defer beat.Stop()
	d.takePart(d.firstState(ctx, beat.C))
	beat.Stop() // the timer takes its place
	d.opt.Notify(sd.SdNotifyReady)
	stop := ctx.Done()
	var leaving shutdown
	times := wakings{looked: boottime.Now()}
	for {
		if err := timer.Set(times.next(d.node.Deadline(), d.settings.Turn)); err != nil {
			return err
		}
		var done bool
		select {
		case ev := <-d.events:
			done = d.step(ev) || d.together(atOnce)
		case <-timer.C:
			done = d.woken(&times)
		case ev := <-d.appeared:
			done = d.changed(ev)
		case agreed := <-d.kept:
			done = d.follow(agreed)
		case answer := <-d.questions:
			answer()
		case what := <-d.opt.Dump:
			d.dump(what)
		case <-d.opt.Reload:
			done = d.step(node.Busy{})
			d.askReload()
		case err := <-d.heirs:
			if err != nil {
				d.stay(err)
			} else {
				d.reloads.leaving = true
				d.reloads.reader.Ask()
			}
		case r := <-d.reloads.reader.Results():
			var left bool
			if done, left = d.loaded(r); left {
				d.observers.end()
				close(d.leaves)
				select {} // nothing that is held may be changed any more
			}
		case <-stop:
			stop = nil
			d.opt.Notify(sd.SdNotifyStopping)
			leaving.begin()
			d.awaited.stopping = true
			done = d.step(node.Stop{})
		case <-leaving.look:
			if err := leaving.goOn(takingTheirTime(d.guards), d.opt.Notify); err != nil {
				return err
			}
		}
		if done {
			beat.Reset(beatEvery)
			return d.finish(beat.C)
		}
		d.afterReport(&times)
	}
}

// wakings says when the loop's timer fires: for the node, and to look around. To be woken costs an idle process more than what it
// does then, so the loop looks around a little earlier or later if the node needs the timer anyway.
type wakings struct {
	ticked time.Time // when the node last got a Tick
	looked time.Time // when the loop last looked around
}

// lookWithin is how much earlier or later than at beatEvery the loop may look around.
const lookWithin = 25 * time.Millisecond

// next returns when the timer has to fire. deadline is the node's, and turn the shortest time between two of its Ticks.
func (w *wakings) next(deadline time.Time, turn time.Duration) time.Time {
	look := w.looked.Add(beatEvery)
	if soonest := w.ticked.Add(turn); !deadline.IsZero() && deadline.Before(soonest) {
		deadline = soonest
	}
	if deadline.IsZero() || deadline.After(look.Add(lookWithin)) {
		return look
	}
	return deadline
}

// woken does what is due when the timer has fired.
func (d *daemon) woken(w *wakings) (stopped bool) {
	now := boottime.Now()
	look := now.Sub(w.looked) >= beatEvery-lookWithin
	if look {
		w.looked = now
		d.beatNow()
	}
	if deadline := d.node.Deadline(); !deadline.IsZero() && !now.Before(deadline) {
		stopped = d.tick()
		w.ticked = boottime.Now()
	}
	if look && !stopped {
		d.lookAround()
	}
	return stopped
}

// afterReport does the periodic work that is due soon, if the node has just published a report. Reports are the most frequent
// work, so the rest needs no wake-up of its own then.
func (d *daemon) afterReport(w *wakings) {
	if !d.reported {
		return
	}
	if d.reported = false; d.gate != nil {
		d.gate.Nudge()
	}
	if now := boottime.Now(); now.Sub(w.looked) > beatEvery/2+lookWithin {
		w.looked = now
		d.beatNow()
		d.lookAround()
	}
}

// takePart starts the node, and then handles the changes of the host that had to wait for that.
func (d *daemon) takePart(early []vip.Event) {
	d.step(node.Start{})
	for _, ev := range early {
		d.changed(ev)
	}
	for _, claim := range d.strays {
		d.step(node.GuardsDone{Claim: claim, Stray: true})
	}
	d.run.forget(d.cleaned...) // the other nodes have been told of their release
	d.tidy()
	d.keepBlock()
}

// lookAround does what has to be done also when there is no event for a long time.
func (d *daemon) lookAround() {
	now := d.wakeUp()
	if now.Sub(d.reviewed) >= time.Duration(len(d.settings.Claims))*time.Millisecond { // a review looks at all claims
		d.reviewed = now
		d.note(d.node.Events(now)...)
	}
	d.patrolNow(now)
	d.tidy()
	d.run.restore()
	d.restoreRouted()
}

// atOnce is how many waiting events the loop handles before it looks at anything else.
const atOnce = 64

// together handles the events that are waiting, up to the limit. A thousand adverts a second need the clock and the timer less
// often that way: all of them have arrived before the clock is read.
func (d *daemon) together(limit int) (stopped bool) {
	var now time.Time
	for range min(len(d.events), limit) {
		if now, stopped = d.stepAt(now, <-d.events); stopped { // only the loop takes events
			return true
		}
	}
	return false
}

const (
	drained  = 500 * time.Millisecond // how long drain may take at most: holders have to extend their addresses
	patience = 6                      // how many times in a row a backup may wait for drain: somebody may be flooding the link
)

// tick tells the node that time has passed. After a freeze, adverts may be waiting. They are handled first: otherwise this node would
// take over from a holder that is alive.
func (d *daemon) tick() (stopped bool) {
	stopped, behind := d.drain()
	if stopped {
		return true
	}
	if d.late++; !behind || d.late > patience {
		d.late = 0
	}
	return d.step(node.Tick{Behind: d.late > 0})
}

// drain handles the adverts that have arrived when the timer fires, and the events that are waiting. behind says that there were too
// many.
func (d *daemon) drain() (stopped, behind bool) {
	if d.ears.Idle() { // as nearly always on a holder
		return d.together(eventQueue), false
	}
	read, limit := make(chan struct{}), time.After(drained)
	go func() {
		d.ears.Read()
		close(read)
	}()
	for {
		select {
		case ev := <-d.events:
			if d.step(ev) || d.together(atOnce) {
				return true, false
			}
		case <-read:
			return d.together(eventQueue), false
		case <-limit:
			return false, true
		}
	}
}

// step hands the node an event, and then the results of actions that are done at once, until there are none left.
// It reports whether the node has stopped.
func (d *daemon) step(ev node.Event) (stopped bool) {
	_, stopped = d.stepAt(time.Time{}, ev)
	return stopped
}

// stepAt is step with a reading of the clock that was taken after the event had arrived; zero: there is none. It returns a
// reading after which nothing was done; zero: there is none.
func (d *daemon) stepAt(now time.Time, ev node.Event) (still time.Time, stopped bool) {
	if t, ok := ev.(node.Tracked); ok {
		d.keepValue(t)
	}
	if done, ok := ev.(node.AddressesDone); ok && !done.On {
		delete(d.awaited.waiting, done.Claim)
	}
	if seen, ok := ev.(node.AddressSeen); ok {
		if _, held := d.added[seen.Claim]; held {
			d.patrol.meet(boottime.Now(), seen)
		}
	}
	defer func() { d.note(d.node.Events(time.Time{})...) }()
	defer d.tidySoon()
	defer d.observe()
	queue := append(d.spare.events[:0], ev)
	for i := 0; i < len(queue); i++ {
		if now.IsZero() {
			d.beat() // neither many events in a row nor many slow effects mean that the loop hangs
			now = d.wakeUp()
		}
		actions := d.node.Step(now, d.complete(queue[i]))
		if len(actions) > 0 { // otherwise now is still right: a thousand results need one reading of the clock
			now = time.Time{}
			queue = d.doAll(queue, actions)
			stopped = stopped || slices.ContainsFunc(actions, is[node.Stopped])
		}
		node.Recycle(d.node, actions)
	}
	clear(queue)
	d.spare.events = queue
	return now, stopped
}

// spare is memory that each step uses again. A thousand claims would otherwise keep the garbage collector busy.
type spare struct {
	events     []node.Event
	gates      []node.ArmGate
	gated      []netip.Addr
	on         []node.AddAddresses
	extensions []placer.Extension
}

// doAll carries out actions in order, and appends the results of those that are done at once. Gates, addresses, probes and
// announcements are collected until an action comes that has to wait for them: hundreds of claims need few system calls that way.
func (d *daemon) doAll(results []node.Event, actions []node.Action) []node.Event {
	d.rememberAll(actions)
	gates, on := d.spare.gates[:0], d.spare.on[:0]
	var announcements []node.Announce
	var probes []node.ProbeAddresses
	place := func() { // each address is added after its gate
		results = d.putOn(append(results, d.armAll(gates)...), on)
		gates, on = gates[:0], on[:0]
	}
	finish := func() {
		place()
		for _, a := range announcements {
			d.announce(a)
		}
		announcements = announcements[:0]
	}
	for _, action := range actions {
		d.beat()
		switch a := action.(type) {
		case node.ArmGate:
			gates = append(gates, a)
		case node.AddAddresses:
			on = append(on, a)
		case node.Announce:
			announcements = append(announcements, a)
		case node.ProbeAddresses:
			probes = append(probes, a)
		case node.SendAdvert:
			if a.Packet.Priority == vrrp.PriorityLeaving { // a reload may be taking its addresses off
				place()
			}
		case node.Tell, node.Stopped:
		case node.Question:
			if a.Request.Kind != arbiter.RequestHolds { // that one says nothing about this node
				finish()
			}
		case node.AskWitness: // a renewal does not wait for a thousand announcements
			place()
		default:
			finish()
		}
		if result := d.do(action); result != nil {
			results = append(results, result)
		}
	}
	d.probe(probes) // the node waits only a little longer for them than they take
	finish()
	d.spare.gates, d.spare.on = gates, on
	if d.reloads.waiting && slices.ContainsFunc(actions, is[node.End]) || len(d.retired) > 0 && slices.ContainsFunc(actions, is[node.Moved]) {
		results = append(results, d.reconfigureAgain()...)
	}
	d.awaitScripts()
	return results
}

// is reports whether the action has the type A.
func is[A node.Action](a node.Action) bool { _, is := a.(A); return is }

// beat tells the guardian that the loop is running, if the loop is too busy to do that at its usual time.
func (d *daemon) beat() {
	if time.Since(d.lastBeat) > beatEvery+lookWithin {
		d.beatNow()
	}
}

// beatNow tells the guardian that the loop is running.
func (d *daemon) beatNow() {
	d.lastBeat = time.Now()
	d.opt.Beat()
}

// beatEvery is how often the loop tells the guardian that it is running.
const beatEvery = 400 * time.Millisecond

// releaseWithin is how long firstState waits if the previous run held something: its claims have no holder until
// this node has released them.
const releaseWithin = 100 * time.Millisecond

// firstState waits for what the first decision depends on: one state of each tracked interface and one result of
// each tracked script. Without them, a node that cannot serve would start as one that can. It does not wait long:
// a script that hangs must only delay the instances that need it. It also waits for opt.Pause and the configured
// start delay. It returns the addresses that were reported while what is left in place had no holder yet: they would have been removed.
func (d *daemon) firstState(ctx context.Context, beat <-chan time.Time) (early []vip.Event) {
	d.beatNow()
	d.step(node.Tick{}) // opens the watchdog: if a required one is missing, nothing that was left in place is kept
	waiting, limit := map[node.Event]bool{}, time.Second
	for _, t := range d.settings.Trackers {
		waiting[node.Tracked{Tracker: t.Tracker}] = true
	}
	links := d.trackedLinks()
	if len(d.restored.Former) > 0 || len(d.restored.Kept) > 0 {
		limit = releaseWithin // nobody holds the claims of the previous run, and others wait for their release
	}
	if d.left != nil {
		for path, number := range d.left.Files {
			d.files.Remember(path, number)
		}
		for kind, up := range map[node.TrackerKind]map[string]bool{node.Script: d.left.Scripts, node.BFD: d.left.BFD, node.Process: d.left.Processes} {
			for _, name := range sortedKeys(up) {
				t := node.Tracker{Kind: kind, Name: name}
				d.step(node.Tracked{Tracker: t, Value: node.Up(up[name])})
				delete(waiting, node.Tracked{Tracker: t})
			}
		}
	}
	d.startTrackers(d.settings.Trackers)
	enough, rested := time.After(limit), time.After(max(d.opt.Pause, d.startDelay()))
	linksLate := time.After(linksWithin)
	for len(waiting)+len(links) > 0 || rested != nil {
		select {
		case ev := <-d.events:
			d.step(ev)
			switch ev := ev.(type) {
			case node.Tracked:
				delete(waiting, node.Tracked{Tracker: ev.Tracker})
			case node.Link:
				delete(links, ev.Interface)
			default: // no first state
			}
		case answer := <-d.questions:
			answer()
		case ev := <-d.appeared:
			if _, is := ev.(vip.AddressEvent); is && len(d.restored.Kept) > 0 {
				early = append(early, ev)
			} else {
				d.changed(ev)
			}
		case <-beat:
			d.beatNow()
			d.step(node.Tick{}) // the watchdog has to be petted during the start, too
		case <-ctx.Done():
			return early // the claims of the previous run are released all the same
		case <-enough:
			for ev := range waiting {
				d.log.Info("no state yet: only the instances that need it wait longer", "waited", limit, "missing", fmt.Sprintf("%+v", ev))
			}
			clear(waiting)
		case <-linksLate:
			for name := range links {
				d.log.Info("no state yet: the interface counts as down until there is one", "waited", linksWithin, "interface", name)
			}
			clear(links)
		case <-rested:
			rested = nil
		}
	}
	return early
}

// linksWithin is how long firstState waits for the state of interfaces, also if the previous run held something. The kernel
// always answers, unless an interface was deleted just now. Without its answer, what was left in place would be let go.
const linksWithin = time.Second

// trackedLinks returns the tracked interfaces that exist. The others may be created later.
func (d *daemon) trackedLinks() map[string]bool {
	exists, tracked := map[string]bool{}, map[string]bool{}
	all, _ := net.Interfaces() // after an error there is nothing to wait for
	for _, i := range all {
		exists[i.Name] = true
	}
	for _, c := range d.settings.Node.Claims {
		for _, in := range c.Instances {
			for _, t := range in.Tracks {
				if t.Kind == node.Interface && exists[t.Name] {
					tracked[t.Name] = true
				}
			}
		}
	}
	return tracked
}

// startDelay returns how long the configuration delays the start of the instances. There is no delay if the
// previous run held something, because other nodes wait for its release, nor after a take-over. The service manager does not have
// to wait: startDelay reports that the daemon is ready.
func (d *daemon) startDelay() time.Duration {
	g := d.settings.Config.Global
	wait := max(g.StartupDelay, g.DelayAfterBoot-sinceBoot(boottime.Now()))
	if wait <= 0 || len(d.restored.Former) > 0 || d.left != nil {
		return 0
	}
	d.log.Info("delaying the start of the instances", "after", wait)
	d.opt.Notify(sd.SdNotifyReady)
	return wait
}

// finish lets the last scripts and messages complete after the node has stopped.
func (d *daemon) finish(beat <-chan time.Time) error {
	d.tidy()
	d.closeWatchdog()
	d.observers.end()
	for _, g := range d.guards {
		if g.stopLooking != nil {
			g.stopLooking() // nobody is left to stop what it would find
		}
	}
	d.lanes.Run(copyLane, func(context.Context) {
		if err := os.RemoveAll(configCopy(d.opt.RunDir)); err != nil {
			d.log.Warn("removing the copy of the configuration", "err", err)
		}
	})
	drained := make(chan struct{})
	go func() {
		d.dropStanding()
		d.lanes.Drain(lastWords)
		d.fifos.Close()
		d.shutDown(d.workCtx)
		close(drained)
	}()
	for {
		select {
		case <-beat:
			d.beatNow()
		case <-drained:
			d.log.Info("stopped")
			return nil
		}
	}
}

// lastWords is how long a stopping daemon waits for its STOP scripts.
const lastWords = 10 * time.Second

// tell logs a message of the node.
func (d *daemon) tell(t node.Tell) {
	level := [...]slog.Level{node.Debug: slog.LevelDebug, node.Info: slog.LevelInfo, node.Warning: slog.LevelWarn}[t.Level]
	var attrs []slog.Attr
	if t.Claim != "" {
		attrs = append(attrs, slog.String("claim", t.Claim))
	}
	if t.Why != "" {
		attrs = append(attrs, slog.String("why", t.Why))
	}
	log := d.log
	if t.Often {
		log = d.often
	}
	log.LogAttrs(context.Background(), level, t.Text, attrs...) //nolint:sloglint // the text is the node's
}
