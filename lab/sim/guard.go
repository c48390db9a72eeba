package sim

import (
	"errors"
	"slices"
	"time"

	"github.com/solovip/solovip/node"
)

// guard is a guarded service of one claim on one host.
type guard struct {
	runs      bool
	excused   bool          // see Host.excuse
	failed    bool          // stopping it has failed, so its time limit no longer applies
	life      int           // numbers the starts
	hidden    bool          // its main process has ended, and others live on where only a stop finds them
	unwatched bool          // since its start it was paused, or the program was replaced: its end may have led to no stop
	ready     bool          // the guards that come before the address have started
	began     time.Duration // the last start
	halved    bool          // only those are left, so a stop takes half the time
	until     time.Time     // the end of the permission while no gate shows it, because the address waits for these guards
	stop      stop          // the one that is under way
}

// running is the settings of a claim. One that a reload replaces keeps its old ones until it is released.
type running struct {
	Setting
	config node.ClaimConfig
}

// stop is an orderly stop of a service.
type stop struct {
	limit   time.Duration // GuardLimit when it began; 0: there is none
	patient bool          // it may take longer than that, until it is hurried
}

const (
	// guardStart is how long a service takes to start.
	guardStart = 300 * time.Millisecond
	// guardKill is how long a killed service takes to end.
	guardKill = 500 * time.Millisecond
)

var (
	errGuardEnded = errors.New("it has ended by itself")
	errGuardStuck = errors.New("solovip cannot verify that the service has stopped")
)

// driver is the [executor.Services] of a daemon.
type driver struct{ *daemon }

func (d driver) Start(a node.StartGuards) { d.startGuards(a) }
func (d driver) Stop(a node.StopGuards)   { d.stopGuards(a) }
func (d driver) Hurry(a node.HurryGuards) { d.hurryGuards(a) }
func (d driver) Rejoin(a node.Rejoin)     { rejoin(d.daemon, a) }

// startGuards starts a claim's services. They count as running from the beginning.
func (d *daemon) startGuards(a node.StartGuards) {
	h, claim := d.host, d.host.world.Shape.claim(a.Claim)
	if a.Always {
		h.world.Check.Served(h.world.Now, a.Claim, h.Name, d.fenced[claim] != "")
		h.world.report()
		d.after(h.world.upTo(guardStart), func() { d.step(node.GuardsDone{Claim: a.Claim, Always: true, On: true}) })
		return
	}
	g := &h.guards[claim]
	if g.hidden && !g.unwatched {
		h.world.Check.Problem(h.world.Now, OneGuard, "%s starts the guard of %s beside the processes that are left of it", h.Name, a.Claim)
	}
	*g = guard{runs: true, life: g.life + 1, unwatched: g.unwatched, ready: g.ready, began: h.world.Now}
	if h.world.Shape.hasData(claim) {
		promotes(h)
	}
	if a.Before {
		g.until = a.Until
	}
	life := g.life
	if claim == 0 {
		h.impaired.Wedged = false
	}
	h.world.note("%s starts the guard of %s with token %d", h.Name, a.Claim, a.Token)
	h.world.changed(claim)
	d.after(h.world.upTo(guardStart)+h.impaired.Activation, func() {
		switch {
		case g.life != life:
		case claim == 0 && h.impaired.startFails():
			g.ready = false
			d.ailing[claim] = true
			d.step(node.GuardsDone{Claim: a.Claim, On: true, Err: errNotStarted})
		case a.Before && h.trouble.promotionFails:
			d.step(node.GuardsDone{Claim: a.Claim, On: true, Err: errNotPromoted, Before: true})
		case claim == 0 && (h.impaired.Sick || h.impaired.WarmUp > 0):
			g.ready = false
			d.ailing[claim] = true
			d.step(node.GuardsDone{Claim: a.Claim, Doubt: true, Err: errUnhealthy})
			d.awaitHealth(life, h.world.Now, h.beginWarmUp())
		default:
			g.ready = true
			d.step(node.GuardsDone{Claim: a.Claim, On: true})
		}
	})
}

// stopGuards stops a claim's services. A start that is under way is completed first.
func (d *daemon) stopGuards(a node.StopGuards) {
	h, claim := d.host, d.host.world.Shape.claim(a.Claim)
	if a.Always { // only a fence stops these
		d.after(h.world.upTo(guardKill), func() { d.step(node.GuardsDone{Claim: a.Claim, Always: true}) })
		return
	}
	g := &h.guards[claim]
	g.life++ // cancels the result of a start
	g.stop = stop{limit: d.running[claim].GuardLimit, patient: a.Permitted && d.running[claim].Grace > 0}
	longest := g.stop.limit
	if g.stop.patient {
		longest = d.running[claim].Grace
	} else if a.After || g.halved {
		longest /= 2
	}
	if h.world.Shape.hasData(claim) && !a.After {
		demotes(d)
	}
	if at := h.world.site; at != nil && at.StopTakes > 0 {
		longest = min(longest, at.StopTakes)
	}
	took := h.world.upTo(longest)
	switch {
	case a.Kill:
		took = h.world.upTo(guardKill)
	case h.trouble.guardSlow:
		took = longest - 1
	}
	if !a.Kill && h.trouble.guardFails && h.world.chance(2) {
		life := g.life
		d.after(took, func() {
			if g.life == life {
				g.failed, g.stop = g.runs, stop{}
				d.step(node.GuardsDone{Claim: a.Claim, Err: errGuardStuck})
			}
		})
		return
	}
	if life := g.life; a.After {
		d.after(took, func() {
			if g.life == life {
				g.stop, g.halved, g.hidden = stop{}, true, false
				d.step(node.GuardsDone{Claim: a.Claim})
			}
		})
		return
	}
	h.endGuard(claim, took, func() { d.step(node.GuardsDone{Claim: a.Claim}) })
}

// hurryGuards kills a service in the middle of its stop. A healthy holder that can get permission must not do that.
func (d *daemon) hurryGuards(a node.HurryGuards) {
	h, claim := d.host, d.host.world.Shape.claim(a.Claim)
	g := &h.guards[claim]
	if a.Always || g.stop.limit == 0 || !g.stop.patient && !a.All {
		return
	}
	if g.stop.patient && g.runs && d.fenced[claim] == "" && !g.excused {
		h.world.lost(h, claim, "")
	}
	g.life++
	g.stop = stop{patient: true} // the kill is on its way
	h.endGuard(claim, h.world.upTo(guardKill), func() { d.step(node.GuardsDone{Claim: a.Claim}) })
}

// agentTakes is the longest time that a fence agent takes to answer.
const agentTakes = time.Second

// askPower has a fence agent say whether a host is switched off. After a replacement, two machines have the same name. The agent tells the
// truth (assumption A7), so the old machine does not answer for the new one.
func (d *daemon) askPower(peer string) {
	w := d.host.world
	runs := slices.ContainsFunc(w.Hosts, func(h *Host) bool { return h.Name == peer && h.on })
	off := w.Host(peer) != nil && !runs
	d.after(w.upTo(agentTakes), func() { d.step(node.PeerPower{Peer: peer, Off: off}) })
}

// endGuard ends a service after a time and tells the daemon, if it is still the same one. If the daemon is frozen by
// then, the service may continue until the daemon can kill it.
func (h *Host) endGuard(claim int, took time.Duration, tell func()) {
	g, d := &h.guards[claim], h.daemon
	life := g.life
	h.after(took, func() {
		switch {
		case g.life != life || h.daemon != d:
			return // the service was started again, or another daemon takes care of it
		case d != nil && !d.runs() && h.world.chance(2):
			d.receive(internal, func() { h.endGuard(claim, h.world.upTo(guardKill), tell) })
			return
		}
		h.guardGone(claim)
		if d == nil {
			tell()
			return
		}
		d.receive(internal, tell)
	})
}

func (h *Host) guardGone(claim int) {
	g := &h.guards[claim]
	*g = guard{life: g.life}
	h.world.note("%s: the guard of %s is off", h.Name, h.world.Shape.Claims[claim].Name)
	h.world.changed(claim)
}

// guardDies makes a service end by itself. Every other one leaves processes behind.
func (h *Host) guardDies(claim int) {
	if !h.runsGuard(claim) {
		return
	}
	h.world.note("%s: the guard of %s ends by itself", h.Name, h.world.Shape.Claims[claim].Name)
	data := h.world.Shape.hasData(claim) // it has two guards, of which one ends
	early := data && h.world.chance(2)
	if g := &h.guards[claim]; g.life%2 == 0 || g.stop != (stop{}) || data {
		g.hidden = true
	} else {
		h.guardGone(claim)
	}
	if d := h.daemon; d != nil {
		d.receive(internal, func() {
			d.ailing[claim] = true
			d.step(node.GuardsDone{Claim: h.claimName(claim), On: true, Err: errGuardEnded, Before: early})
		})
	}
}
