package daemon

import (
	"context"
	"time"

	sd "github.com/coreos/go-systemd/v22/daemon"

	"github.com/solovip/solovip/daemon/executor"
	"github.com/solovip/solovip/internal/host/boottime"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/vrrp/vip"
)

// loop owns the node. It handles one event at a time and carries out its actions in order, until ctx has ended and everything is released.
func (d *daemon) loop(ctx context.Context, succeeds bool) error {
	timer, err := boottime.NewTimer()
	if err != nil {
		return err
	}
	defer timer.Close()
	d.tellStopTimes()
	d.takePart(d.firstState(ctx, succeeds))
	d.guards.AssumeEndingByKill(nil) // what systemd said at the start would be out of date for a claim that a reload begins
	stop := ctx.Done()
	var leaving shutdown
	var stall stalls
	for d.timers.looked = boottime.Now(); !d.exec.Stopped(); d.afterReport() {
		stall.follow(d.claims.Settings(), d.claims.Reloading, d.opt.Notify)
		if err := timer.Set(d.timers.next(d.node.Deadline(), d.claims.Settings().Turn)); err != nil {
			return err
		}
		select {
		case ev := <-d.bg.Urgent:
			d.stepUrgent(ev)
			d.readUrgent()
		case ev := <-d.bg.Events:
			d.step(ev)
			d.together(atOnce)
		case <-timer.C:
			d.woken()
		case ev := <-d.host.Changes:
			d.changed(ev)
		case agreed := <-d.cluster.Written:
			d.cluster.Follow(agreed, d.step)
		case answer := <-d.monitor.Questions:
			answer()
		case what := <-d.opt.Dump:
			d.dump(what)
		case <-d.opt.Reload:
			d.step(node.Busy{})
			d.loader.Ask()
		case err := <-d.loader.Successors:
			d.loader.Tried(err)
		case r := <-d.loader.Reader.Results():
			d.loaded(r)
		case <-stop:
			stop = nil
			d.opt.Notify(sd.SdNotifyStopping)
			leaving.begin()
			d.notifier.Scripts.Stopping = true
			d.step(node.Stop{})
		case <-leaving.look:
			if err := leaving.goOn(d.guards.Stopping(), d.opt.Notify); err != nil {
				return err
			}
		}
	}
	d.finish()
	return nil
}

// step passes an event to the node, and carries out all that follows from it at once.
func (d *daemon) step(ev node.Event) {
	switch ev := executor.Unmarked(ev).(type) { //nolint:gochecksumtype // only those that a part has to know, too
	case node.Tracked:
		d.trackers.Note(ev)
	case node.PeerReport:
		d.rehearser.NoteReport(&ev.Report)
	case node.Advert:
		d.rehearser.NoteAdvert(ev)
	case node.AddressSeen:
		d.prober.Seen(ev)
	case node.AddressesDone:
		if !ev.On {
			d.notifier.Scripts.Ended(ev.Claim)
		}
	}
	d.exec.Post(ev)
	d.settle()
}

// settle lets the executor carry out all that waits.
func (d *daemon) settle() {
	d.exec.Run()
	d.notifier.AwaitScripts(d.node)
	d.prober.Observe()
	if d.host.Run.Due() { // otherwise housekeep does it
		d.host.Tidy()
	}
	d.record(time.Time{})
}

// atOnce is how many waiting events the loop handles before it looks at anything else.
const atOnce = 64

// together handles the events that are waiting, up to the limit. A thousand adverts a second need the timer less often that way.
func (d *daemon) together(limit int) {
	defer d.readUrgent()
	for left := min(len(d.bg.Events), limit); left > 0 && !d.exec.Stopped(); left-- {
		d.step(<-d.bg.Events) // only the loop takes events
		if d.isUrgentDue() {
			d.readUrgent()
		}
	}
}

// isUrgentDue lets a short queue go first. Each answer of the witness is followed by the next request, and moves are cheaper if
// many share one.
func (d *daemon) isUrgentDue() bool {
	return len(d.bg.Urgent) > 0 && boottime.Now().Sub(d.timers.answered) >= d.claims.Settings().Node.Timing.Renew/4
}

// readUrgent handles the answers to renewals that have arrived.
func (d *daemon) readUrgent() {
	for left := len(d.bg.Urgent); left > 0 && !d.exec.Stopped(); left-- {
		d.stepUrgent(<-d.bg.Urgent)
	}
}

func (d *daemon) stepUrgent(ev node.Event) {
	d.timers.answered = boottime.Now()
	d.step(ev)
}

// changed handles a change on this host, whoever made it, and restores what belongs to this process.
func (d *daemon) changed(ev vip.Event) {
	if link, is := ev.(vip.LinkEvent); is {
		d.sockets.Relink(link, d.step)
	}
	d.monitor.Lacks.Changed()
	sources := d.host.Changed(ev, d.exec.Repair)
	if d.exec.Busy() {
		d.settle()
	}
	if sources != "" {
		d.sockets.Recheck(sources)
	}
}

// survey tells the node what this host lacks of the claims.
func (d *daemon) survey(now time.Time) {
	for _, ev := range d.monitor.Lacks.Look(now, d.node) {
		d.step(ev)
	}
}

func (d *daemon) dump(what Dump) {
	switch what {
	case DumpState:
		d.monitor.DumpState()
	case DumpStats:
		d.monitor.DumpStats()
	case DumpJSON:
		d.monitor.DumpJSON()
	case DumpStatsAndClear:
		d.monitor.DumpStats()
		d.monitor.ClearStats()
	}
}
