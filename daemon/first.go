package daemon

import (
	"context"
	"fmt"
	"net"
	"time"

	sd "github.com/coreos/go-systemd/v22/daemon"

	"github.com/solovip/solovip/daemon/background"
	"github.com/solovip/solovip/daemon/executor/restart"
	"github.com/solovip/solovip/internal/host/boottime"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/vrrp/vip"
)

// This file has the last phase of the daemon's start: it waits for the first results of the trackers, and then lets the node take part in
// the elections. A tracker is a script, file, interface or the like whose state decides whether the node can serve.
//
// d.recovery says what the previous process has left of its claims. After a crash, Former has the claims that were cleaned up, and that
// this node still has to release. After a live upgrade, Left is the state that the old process has handed over, and Adopted has the claims
// that this process goes on holding.

// releaseWithin is how long firstState waits for trackers if the previous process held a claim. It is short, because no process looks after
// that claim until the node has started.
const releaseWithin = 100 * time.Millisecond

// firstState handles events until each tracked interface and each other tracker has reported once. Without those results, a node that
// cannot serve would start as one that can. The wait is limited, so that a script that hangs delays only the instances that track it.
// firstState also waits for opt.Pause and the configured start delay.
//
// succeeds says that this process replaces another one within the same start of the service. early has the address events that must not be
// handled until the node has started: the adopted VIPs have no holder before that, and would be removed as strays.
func (d *daemon) firstState(ctx context.Context, succeeds bool) (early []vip.Event) {
	// The supervising process kills a daemon whose heartbeats (Heart.Now) stop, so they are sent during this wait, too.
	beat := time.Tick(background.BeatEvery)
	d.bg.Heart.Now()
	d.step(node.Tick{}) // opens the hardware watchdog now, because no claim is adopted if a required one is missing
	waiting, limit := map[node.Event]bool{}, time.Second
	for _, t := range d.claims.Settings().Trackers {
		waiting[node.Tracked{Tracker: t.Tracker}] = true
	}
	links := d.trackedLinks()
	if len(d.recovery.Former) > 0 || len(d.recovery.Adopted) > 0 {
		limit = releaseWithin // the other nodes may be waiting for a release
	}
	// After a live upgrade, the adverts' sequence numbers and the trackers' results carry over from the old process.
	if d.recovery.Left != nil {
		d.sockets.Resume(d.recovery.Left.Sequences)
		for _, t := range d.trackers.Resume(d.recovery.Left) {
			d.step(t)
			delete(waiting, node.Tracked{Tracker: t.Tracker})
		}
	}
	// This starts the trackers. A process that replaces another one does not overwrite the tracked files, because an operator may have used
	// one to take this node out of service.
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
			default: // other events are not waited for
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
			return early // the node is started even so, to release the claims of the previous process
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

// linksWithin is how long firstState waits for the state of the interfaces. Unlike the wait for other trackers, it is never shortened: an
// interface without a state counts as down, so the node would release its adopted claims. The kernel always answers, unless the interface
// has just been deleted.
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

// startDelay returns how long the configuration delays the start of the instances. There is no delay after a live upgrade, or if other
// nodes are waiting for the release of the previous process's claims. If there is one, startDelay tells systemd that the daemon is ready,
// so that the boot is not held up.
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

// tellStopTimes tells the node and the guards what systemd has said about the guarded units while the configuration was loaded.
func (d *daemon) tellStopTimes() {
	d.guards.AssumeEndingByKill(d.endingByKill)
	for _, c := range d.claims.Settings().Node.Claims {
		if len(c.UnitWaits) > 0 {
			d.step(node.UnitsSurveyed{Claim: c.Name, EndingByKill: d.endingByKill})
		}
	}
}

// takePart starts the node, and then handles the address events that firstState has held back.
func (d *daemon) takePart(early []vip.Event) {
	d.step(node.Start{})
	d.survey(boottime.Now()) // tells the node what this host lacks of its claims
	for _, ev := range early {
		d.changed(ev)
	}
	// The services of these claims were running before the start, and may still be. The node is told, so that it stops them.
	for _, claim := range d.recovery.Strays {
		d.step(node.GuardsDone{Claim: claim, Stray: true})
	}
	d.recovery.Released() // the node has released the old claims, so their record is dropped
	d.cluster.KeepBlock() // writes the agreed members into the configuration, if solovip maintains its cluster block
	d.opt.Notify(sd.SdNotifyReady)
}
