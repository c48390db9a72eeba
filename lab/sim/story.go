package sim

import (
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/node/damping"
	"github.com/solovip/solovip/node/permission"
)

// Story is a random sequence of acts. Each act has some faults, and then either a calm or one fault that stays. In
// either case one healthy node has to hold each claim within Bound.
type Story struct{ Length time.Duration }

// Tell schedules the story: first the hosts start, then one act follows the other.
func (s Story) Tell(w *World) {
	w.drawFaults()
	if w.Shape.Database {
		beginData(w)
	} else {
		for _, h := range w.Hosts[:w.Shape.Nodes] {
			w.during(w.upTo(3*time.Second), h.Start)
		}
	}
	w.After(w.upTo(20*time.Second), w.act)
}

// act plays some faults, ends them, judges the result, and starts the next act.
func (w *World) act() {
	if w.outages > 0 { // new faults would hide how long an excused outage lasts
		w.After(time.Second, w.act)
		return
	}
	for _, h := range w.Hosts {
		h.foundedAnew = false
	}
	w.tended = false
	length := w.spread(40*time.Second) + time.Second
	for range 1 + w.Rand.IntN(10) {
		w.After(w.upTo(length), w.fault)
	}
	if w.Shape.Renames || w.Shape.Regroups {
		for range 4 {
			w.After(w.upTo(length), func() { w.faultReload(w.Hosts[w.Rand.IntN(w.Shape.Nodes)]) })
		}
	}
	w.After(length, func() {
		w.Calm()
		w.tend(w.Now, w.rest)
	})
}

// rest is the quiet part of an act. The cluster is as it should be, or has one fault.
func (w *World) rest() {
	lasting := !w.Shape.Database // the host that is lost may have the only data
	if lasting && w.Shape.permits() && w.chance(16) && !w.anyLeft() {
		w.lastOne()
		return
	}
	if lasting && w.chance(2) {
		w.oneFault()
	}
	bound := w.Shape.Bound()
	if !w.chance(3) {
		w.untilHeld(w.Now, bound)
		return
	}
	w.After(bound, func() { w.judge("", bound) })
	// This is long enough for a holder to become secure, so that nothing should move any more.
	end := bound + w.between(time.Second, 15*time.Second)
	w.After(end, func() {
		w.judge("", end)
		w.act()
	})
}

// untilHeld starts the next act as soon as each claim has a holder: waiting longer would find nothing. If a claim has
// no holder in time, the checker judges that first.
func (w *World) untilHeld(since, bound time.Duration) {
	held := true
	for i := range w.Shape.Claims {
		held = held && len(w.Holders(i)) == 1
	}
	switch {
	case w.Now-since >= bound:
		w.judge("", bound)
		w.act()
	case held:
		w.After(w.spread(8*time.Second), w.act)
	default:
		w.After(time.Second, func() { w.untilHeld(since, bound) })
	}
}

// Bound is the time limit after the last fault within which one healthy node has to hold each claim. It is the sum of
// what can follow each other:
//   - a swap that was under way
//   - a daemon that restarts
//   - a witness or a promise that a node waits for
//   - VRRP's own timer
//   - a holder whose guard has to stop before it hands over
//   - a node whose kernel or disk has refused something, and which then leaves the claim to others for a while
func (s Shape) Bound() time.Duration {
	slow := s.most()
	sum := longDelay + respawn + 2*slow.Timing.Wait + node.FreeLifetime(slow.Advert, downAdverts) + slow.GuardLimit + slow.Grace +
		damping.AfterTake + time.Second
	if s.Database {
		sum += 10*time.Second + 2*slow.Timing.Wait // the node that last ran it goes first
	}
	if s.Mode == arbiter.ModeQuorum {
		return permission.LostBind + sum // a voter with a new disk waits that long while a node is off, and all else follows
	}
	return sum
}

// judge has the checker look whether one node holds each claim, and whether it is the right one.
func (w *World) judge(want string, after time.Duration) {
	for i, c := range w.Shape.Claims {
		holders := w.Holders(i)
		if e := w.vacancyExcuse(i); len(holders) == 0 && e != "" {
			w.excuseOutage(e, i, w.Shape.Bound())
			continue
		}
		w.Check.Held(w.Now, c.Name, holders, want, after)
	}
	w.report()
}

// handoverLimit is how long a handover may take after the guard has stopped. Even without faults a swap can be delayed:
// one of the holder, behind which its release waits, and one of the successor. It is shorter than Bound, so it does not
// excuse a claim that has been vacant since the last fault.
const handoverLimit = 2 * longDelay

// newDisk reports whether a member refuses its promise because its disk is new.
func (w *World) newDisk() bool {
	return w.voter != nil && w.voter.newDisk() || slices.ContainsFunc(w.Hosts, func(h *Host) bool { return h.newDisk() })
}

// newDisk reports whether this host may refuse its promise in mode quorum because its disk is new.
func (h *Host) newDisk() bool {
	return h.world.Shape.Mode == arbiter.ModeQuorum && h.daemon != nil && h.disk.Lost
}

// newDisk reports the same for the mesh witness.
func (v *voter) newDisk() bool {
	return v.world.Shape.Mode == arbiter.ModeQuorum && v.up && v.disk.Lost
}

// Calm ends all faults and starts everything that is off.
func (w *World) Calm() {
	w.note("calm")
	w.calms++
	w.tended = true // the operator looks after the cluster until the next faults
	w.net = quiet()
	w.stranger.forges++
	w.Store.Up, w.Store.ReadOnly, w.Store.Slow, w.Store.Loses = true, false, 0, 0
	if w.voter != nil {
		w.voter.start()
	}
	for _, h := range w.Hosts {
		h.calm()
	}
	w.tidyFiles()
	w.look()
}

func (h *Host) calm() {
	h.trouble = trouble{skew: h.trouble.skew}
	h.disk.Standby = false
	h.Wake()
	if w := h.world; w.planned(h) || !w.Shape.permits() {
		h.Start()
	}
	if d := h.daemon; d != nil {
		d.stall, d.reloads = 0, 0
		d.thaw()
	}
	h.setLink(true)
	h.plumb(true)
	h.setScript(true)
	h.setStandby(false)
	h.clearFences()
}

// oneFault causes a fault that stays. A cluster has to live with it: one healthy node still has to hold each claim.
func (w *World) oneFault() {
	h, permits := w.anyHost(), w.Shape.permits()
	if !w.planned(h) && permits {
		return
	}
	votersLeft := w.Shape.Mode != arbiter.ModeQuorum || w.votes() > 2
	if w.Shape.Mode == arbiter.ModeVeto && w.Shape.Isolation == arbiter.IsolationHold || w.anyLeft() {
		return // a node may have to hear the others first
	}
	switch w.Rand.IntN(8) {
	case 0:
		if votersLeft && !w.deceived() {
			h.downed = true // nobody restarts it
			h.Crash()
		}
	case 1:
		if permits && votersLeft && !w.deceived() {
			w.note("%s is cut off", h.Name)
			w.isolate(h.number)
		}
	case 2:
		if permits && votersLeft && !w.deceived() {
			h.Freeze(time.Hour)
		}
	case 3:
		if permits && (w.Shape.Mode == arbiter.ModeLease || w.nodes() == 2 && w.votes() == 3) {
			w.note("the nodes are cut off from each other")
			w.cutPeers(nil)
		}
	case 4:
		if w.Shape.Mode == arbiter.ModeLease || w.Shape.Bucket {
			// Only when each claim has a holder: while the witness is silent, nobody takes a claim that nobody holds.
			w.during(w.Shape.Bound(), func() { w.Store.Switch(false) })
		}
	case 5:
		if w.voter != nil && votersLeft {
			w.voter.stop()
		}
	case 6:
		if permits {
			w.forge()
		}
	default:
		o := w.anyHost()
		if w.Shape.Mode != arbiter.ModeVRRP {
			w.cut(h.number, o.number, VRRP)
		}
	}
	w.look()
}

// anyLeft reports whether a node has left a promise for good and not taken it back. Such a node takes nothing until the
// others have heard of its return (node/permission/leave.go).
func (w *World) anyLeft() bool {
	return slices.ContainsFunc(w.Hosts, func(h *Host) bool { return h.disk.Left })
}

// founding reports whether every node that could take a claim still has to hear all members of its first list. Until
// then it takes nothing. A node that is cut off takes nothing either.
func (w *World) founding() bool {
	return w.Shape.Mode == arbiter.ModeQuorum && !slices.ContainsFunc(w.Hosts, func(h *Host) bool {
		return w.planned(h) && h.daemon != nil && h.daemon.runs() && !h.disk.Enrolled.Founding && w.reachesAny(h)
	})
}

// reachesAny reports whether a host reaches any other voter.
func (w *World) reachesAny(h *Host) bool {
	for i := range w.Hosts {
		if i != h.number && w.reaches(h.number, i, Mesh) {
			return true
		}
	}
	return w.voter != nil && w.reaches(h.number, len(w.Hosts), Mesh)
}

// votes returns how many votes there are in mode quorum.
func (w *World) votes() int {
	if w.paired() {
		return 3
	}
	return len(w.plan.List)
}

// nodes returns how many members can hold a claim.
func (w *World) nodes() int {
	nodes, _ := w.plan.Others("")
	return len(nodes)
}

// cutPeers cuts the nodes off from each other, but not from the witness. If bridge is not nil, that node still reaches
// all others.
func (w *World) cutPeers(bridge *Host) {
	for i, a := range w.Hosts {
		for o, b := range w.Hosts {
			if i != o && a != bridge && b != bridge {
				w.cut(i, o, All()...)
			}
		}
	}
}

// anyHost returns a random host. Half of the time it prefers one that holds something.
func (w *World) anyHost() *Host {
	if w.chance(2) {
		claim := w.Rand.IntN(len(w.Shape.Claims))
		if i := slices.IndexFunc(w.Hosts, func(h *Host) bool { return h.answers(claim) }); i >= 0 {
			return w.Hosts[i]
		}
	}
	if h := w.Hosts[w.Rand.IntN(len(w.Hosts))]; h.on {
		return h
	}
	return w.Hosts[w.Rand.IntN(len(w.Hosts))]
}
