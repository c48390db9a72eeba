package daemon

import (
	"context"
	"fmt"
	"net"
	"time"

	sd "github.com/coreos/go-systemd/v22/daemon"

	"github.com/solovip/solovip/internal/boottime"
	"github.com/solovip/solovip/internal/daemon/background"
	"github.com/solovip/solovip/internal/executor/restart"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/vrrp/vip"
)

// releaseWithin is how long firstState waits if the previous run held something: its claims have no holder until
// this node has released them.
const releaseWithin = 100 * time.Millisecond

// firstState waits for what the first decision depends on: one state of each tracked interface and one result of
// each tracked script. Without them, a node that cannot serve would start as one that can. It does not wait long:
// a script that hangs must only delay the instances that need it. It also waits for opt.Pause and the configured
// start delay. It returns the addresses that were reported while what is left in place had no holder yet: they would have been removed.
// succeeds says that another worker has run since the service was started.
func (d *daemon) firstState(ctx context.Context, succeeds bool) (early []vip.Event) {
	beat := time.Tick(background.BeatEvery)
	d.bg.Heart.Now()
	d.step(node.Tick{}) // opens the watchdog: if a required one is missing, nothing that was left in place is kept
	waiting, limit := map[node.Event]bool{}, time.Second
	for _, t := range d.claims.Settings().Trackers {
		waiting[node.Tracked{Tracker: t.Tracker}] = true
	}
	links := d.trackedLinks()
	if len(d.recovery.Former) > 0 || len(d.recovery.Adopted) > 0 {
		limit = releaseWithin // nobody holds the claims of the previous run, and others wait for their release
	}
	if d.recovery.Left != nil {
		d.sockets.Resume(d.recovery.Left.Sequences)
		for _, t := range d.trackers.Resume(d.recovery.Left) {
			d.step(t)
			delete(waiting, node.Tracked{Tracker: t.Tracker})
		}
	}
	d.trackers.Configure(succeeds || d.recovery.Left != nil)
	enough, rested := time.After(limit), time.After(max(d.opt.Pause, d.startDelay()))
	linksLate := time.After(linksWithin)
	for len(waiting)+len(links) > 0 || rested != nil {
		select {
		case ev := <-d.bg.Urgent:
			d.step(ev)
		case ev := <-d.bg.Events:
			d.step(ev)
			switch ev := ev.(type) {
			case node.Tracked:
				delete(waiting, node.Tracked{Tracker: ev.Tracker})
			case node.Link:
				delete(links, ev.Interface)
			default: // no first state
			}
		case answer := <-d.monitor.Questions:
			answer()
		case ev := <-d.host.Changes:
			if _, is := ev.(vip.AddressEvent); is && len(d.recovery.Adopted) > 0 {
				early = append(early, ev)
			} else {
				d.changed(ev)
			}
		case <-beat:
			d.bg.Heart.Now()
			d.step(node.Tick{}) // the watchdog has to be petted during the start, too
		case <-ctx.Done():
			return early // the claims of the previous run are released all the same
		case <-enough:
			for ev := range waiting {
				d.bg.Log.Info("a tracked script or other tracker has not returned its first result yet: "+
					"only the instances that track it keep waiting",
					"waited", limit, "missing", fmt.Sprintf("%+v", ev))
			}
			clear(waiting)
		case <-linksLate:
			for name := range links {
				d.bg.Log.Info("the kernel has not reported the link state yet: the interface counts as down until it does", "waited", linksWithin, "interface", name)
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
	for _, c := range d.claims.Settings().Node.Claims {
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
	g := d.claims.Settings().Config.Global
	wait := max(g.StartupDelay, g.DelayAfterBoot-restart.SinceBoot(boottime.Now()))
	if wait <= 0 || len(d.recovery.Former) > 0 || d.recovery.Left != nil {
		return 0
	}
	d.bg.Log.Info("delaying the start of the instances", "after", wait)
	d.opt.Notify(sd.SdNotifyReady)
	return wait
}

// takePart starts the node, and then handles the changes of the host that had to wait for that.
func (d *daemon) takePart(early []vip.Event) {
	d.step(node.Start{})
	d.survey(boottime.Now())
	for _, ev := range early {
		d.changed(ev)
	}
	for _, claim := range d.recovery.Strays {
		d.step(node.GuardsDone{Claim: claim, Stray: true})
	}
	d.recovery.Released()
	d.cluster.KeepBlock()
	d.opt.Notify(sd.SdNotifyReady)
}
