package sim

import (
	"cmp"
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/daemon/executor"
	"github.com/solovip/solovip/fencing"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/node/permission"
	"github.com/solovip/solovip/vrrp/holding/placer"
)

// daemon is the process around a node and its executor, like the loop of package daemon. It does one thing after the other, so it
// can be stopped between any two of them.
type daemon struct {
	host   *Host
	file   file // as the daemon has read it
	node   *node.Node
	began  time.Time // on the host's boot clock
	frozen bool
	thaws  int // numbers the thaws, so that an early thaw cancels a later one

	exec    *executor.Executor
	waiting []func() // until the executor has nothing to do
	busy    bool
	cpu     cpu
	inbox   []message // what arrived while the process was frozen
	wake    time.Duration
	ticks   int // numbers the timers, so that a later one cancels an earlier one

	// stall counts down the effects until the process stops; 0: it does not stop. It stops for stallFor, or for good if
	// that is 0.
	stall    int
	stallFor time.Duration
	// reloads counts down the effects until the configuration changes; 0: it does not change.
	reloads int
	// promoting says that the node has ordered the start of the database, even if the executor has not carried that out.
	promoting bool

	// watchedUntil is how long checkStrays goes on after the last reload.
	watchedUntil time.Duration

	placer *placer.Placer
	tests  hostTests

	holds    []bool           // by claim: the addresses were added
	fenced   []fencing.Result // by claim: how far an uncleared fencing has come; empty: there is none
	trusts   uint64           // the etcd cluster that the node trusts as its witness; 0: any
	strange  bool             // another etcd cluster answers than the trusted one
	parted   bool             // it says that a node uses another etcd cluster
	handing  []bool           // by claim: a handover was agreed to, or the operator asked for one
	changing []bool           // by claim: the configuration has changed
	running  []running        // by claim: the settings that it uses now
	ailing   []bool           // by claim: its guard has ended by itself since the start, so others are preferred
	token    []arbiter.Token  // by claim: the token last stored or being stored
	told     []arbiter.Token  // by claim: the highest token of another node's holding that this node was told of
	mesh     membership
	watch    watch

	takes   []take        // sent to the witness; the outcome may be unknown
	smooth  time.Duration // until then a healthy network delays no other swap
	stalled time.Duration // when the last timer went off that was too late for the fastest timing
	stored  time.Time     // when the last pending write to the disk will be complete
	version int64         // of this node's record at the witness, as last seen
}

// traffic is the kind of a message in an inbox: a Kind, or internal for the daemon's own.
type traffic uint8

const internal = traffic(kinds)

type message struct {
	kind traffic
	fn   func()
}

const (
	// inboxLimit is how many messages of a kind a socket holds. Further ones are lost.
	inboxLimit = 100
	// respawn is the longest time until a killed daemon is replaced.
	respawn = 3 * time.Second
	// tryAgain is the longest time until the daemon retries what the kernel refused.
	tryAgain = time.Second
	// pollEvery is how often a host looks for members that fell silent, and how often the checker looks for what should
	// be gone.
	pollEvery = 250 * time.Millisecond
)

// end ends the process, whatever the cause. A guardian or the service manager starts a new one, unless the operator
// stopped it.
func (h *Host) end() {
	h.daemon, h.able = nil, notAble
	h.lives++
	if h.downed {
		return
	}
	life := h.lives
	h.after(h.world.upTo(respawn), func() { h.beginAgain(life) })
}

// runs reports whether the process can act.
func (d *daemon) runs() bool { return d.host.daemon == d && !d.frozen && !d.host.asleep }

// after runs fn in this process after the wait. If the process is frozen by then, fn runs once it is thawed.
func (d *daemon) after(wait time.Duration, fn func()) {
	d.host.after(wait, func() { d.receive(internal, fn) })
}

// receive delivers a message to the process. While the process is frozen, messages wait as long as there is room.
// Messages for a process that has ended are lost.
func (d *daemon) receive(kind traffic, fn func()) {
	switch {
	case d.host.daemon != d || d.host.asleep && kind != internal: // nobody is there to receive it
	case d.runs() && d.behind():
		d.enqueue(message{kind, fn})
	case d.runs():
		fn()
	default:
		waiting := 0
		for i := range d.inbox {
			if d.inbox[i].kind == kind {
				waiting++
			}
		}
		if kind == internal || waiting < inboxLimit {
			d.inbox = append(d.inbox, message{kind, fn})
		}
	}
}

// step passes an event to the node and carries out the actions that follow. A process that is stopped on the way
// continues from there when it is thawed.
func (d *daemon) step(ev node.Event) {
	d.detail("<-", ev)
	d.learn(ev)
	d.exec.Post(ev)
	d.run()
}

// detail notes an event that goes into the node or an action that comes out, if the timeline or the digest wants it.
func (d *daemon) detail(way string, what any) {
	w := d.host.world
	if w.Trace && w.Detail > 0 && w.Now >= w.Detail {
		w.note("    %s %s %T%+v", d.host.Name, way, what, what)
	}
	if w.Digest != nil {
		w.Digest.add(w.Now, d.host.Name, way, what)
	}
}

func (d *daemon) run() {
	if d.busy {
		return
	}
	d.busy = true
	for turns := 0; d.runs() && (d.exec.Busy() || len(d.waiting) > 0); turns++ {
		if turns > spinLimit {
			d.host.world.problem(NoSpin, "the daemon of %s spins: %d steps without a pause", d.host.Name, spinLimit)
			d.host.Kill()
			break
		}
		if !d.exec.Busy() {
			fn := d.waiting[0]
			d.waiting = d.waiting[1:]
			fn()
			continue
		}
		next := d.exec.Next()
		if len(next) > 0 && d.stalls(next[0]) {
			break
		}
		for _, a := range next {
			d.rereads(a)
			d.detail("->", a)
			d.foresee(a)
		}
		d.exec.Advance()
	}
	d.busy = false
	if d.runs() {
		d.checkStrays()
		d.schedule(d.node.Deadline())
	}
}

// whenIdle runs fn as soon as the executor has nothing to do. The real loop looks at nothing else before that.
func (d *daemon) whenIdle(fn func()) {
	d.waiting = append(d.waiting, fn)
	d.run()
}

// stalls stops the process before an effect, if it is time for that.
func (d *daemon) stalls(a node.Action) bool {
	if d.stall == 0 || d.host.exposed || !isEffect(a) {
		return false
	}
	if d.stall--; d.stall > 0 {
		return false
	}
	d.host.world.note("%s: stopped before %T", d.host.Name, a)
	if d.stallFor == 0 {
		d.host.Kill()
	} else {
		d.host.Freeze(d.stallFor)
	}
	return true
}

// rereads changes the configuration before an effect, if it is time for that.
func (d *daemon) rereads(a node.Action) {
	if d.reloads > 0 && isEffect(a) {
		if d.reloads--; d.reloads == 0 {
			d.host.edit()
		}
	}
}

// isEffect reports whether an action matters enough to stop the process before it.
func isEffect(a node.Action) bool {
	switch a.(type) {
	case node.StoreToken, node.ArmGate, node.ShutGate, node.AddAddresses, node.RemoveAddresses, node.StartGuards,
		node.StopGuards, node.HurryGuards, node.AskWitness, node.AskBucket, node.SendAdvert, node.Reply, node.StoreLeft, node.StoreRuns:
		return true
	default:
		return false
	}
}

// schedule sets the timer for the next tick. It goes off at the deadline or a little later.
func (d *daemon) schedule(at time.Time) {
	if at.IsZero() {
		return
	}
	w := d.host.world
	due := max(d.host.clock.at(at), w.Now)
	if d.wake == due && due > w.Now {
		return
	}
	d.wake = due
	d.ticks++
	tick := d.ticks
	late := d.lateness()
	if t := d.file.Timing; t.Quickens() && late > t.Fastest(0).Hold/2 {
		d.stalled = due + late
	}
	w.After(due-w.Now+late, func() {
		if d.ticks == tick && d.host.daemon == d {
			d.wake = 0
			d.tick()
		}
	})
}

// lateness returns how late a timer goes off: usually hardly at all, but sometimes by nearly as much as the timing
// allows (X).
func (d *daemon) lateness() time.Duration {
	w := d.host.world
	if n := w.Rand.IntN(64); n == 0 && !w.Shape.Steady || d.host.trouble.lateTimers && n < 16 {
		return w.upTo(d.file.Timing.Late * 9 / 10)
	}
	return w.upTo(time.Millisecond)
}

func (d *daemon) freeze(length time.Duration) {
	d.frozen, d.host.able = true, notAble
	d.host.world.look()
	d.thawIn(length)
}

func (d *daemon) thawIn(length time.Duration) {
	d.thaws++
	thaw := d.thaws
	d.host.world.After(length, func() {
		if d.thaws == thaw {
			d.thaw()
		}
	})
}

// thaw lets the process continue. It first finishes what it was about to do. Then it handles the timers that are due
// and the messages that have arrived, in an order that nobody can rely on.
func (d *daemon) thaw() {
	h := d.host
	if h.daemon != d || !d.frozen || h.asleep {
		return
	}
	h.world.note("%s: the daemon goes on", h.Name)
	h.excuse()
	d.frozen, h.able = false, h.world.Now
	h.world.look()
	inbox := d.inbox
	d.inbox = nil
	d.run()
	if h.world.chance(2) {
		d.receive(internal, func() { d.step(node.Tick{}) })
	}
	for _, m := range inbox {
		d.receive(m.kind, m.fn)
	}
	d.receive(internal, func() { d.step(node.Tick{}) })
}

// owesTheGone reports whether this node waits to hear from a node that is no longer a member and holds nothing.
func (h *Host) owesTheGone() bool {
	return h.disk.Left && slices.ContainsFunc(h.disk.Owed, func(m permission.Debt) bool {
		holds := slices.ContainsFunc(h.world.Hosts, func(o *Host) bool {
			return o.addr == m.Address && slices.ContainsFunc(h.world.Shape.Claims, func(c ClaimShape) bool { return o.answers(h.world.Shape.claim(c.Name)) })
		})
		return !holds && !slices.Contains(h.disk.Enrolled.Members.List, m.Member)
	})
}

// poll does, four times a second, what needs no exact time.
func (d *daemon) poll() {
	if d.runs() {
		if w := d.host.world; w.Digest != nil {
			w.Digest.status(w.Now, d.node.Snapshot(d.host.boot()))
		}
		d.mesh.miss(d)
	}
	if d.runs() { // each step may stop the process
		if !d.host.trouble.storeFails {
			d.host.disk.Pass(d.host.boot().Sub(d.began))
		}
		d.host.overstays()
		d.testHost()
		seeRole(d)
		tendData(d)
		if d.runs() && d.host.world.tended && (d.strange || d.parted || d.host.owesTheGone()) {
			d.host.TrustWitness()
		}
	}
	if d.host.daemon == d {
		d.host.after(pollEvery, func() {
			if d.host.daemon == d {
				d.poll()
			}
		})
	}
}

// overstays has the checker look for anything that is still there although its permission has ended and the daemon
// could act.
func (h *Host) overstays() {
	t := h.file.Timing
	if !h.world.Shape.permits() {
		return
	}
	for i := range h.kernel {
		k, g := &h.kernel[i], &h.guards[i]
		if !h.overdue(i) || !k.there(h.mono()) && !g.runs {
			continue
		}
		over := h.world.Now - max(h.able, h.clock.at(cmp.Or(g.until, k.until)), h.refused+tryAgain)
		name := h.world.Shape.Claims[i].Name
		if k.there(h.mono()) {
			h.world.Check.Kept(h.world.Now, name, h.Name, "address", over, t.Late)
		}
		if g.runs && !g.failed && !g.stop.patient { // the gate does not show how long the permission lasts for a patient stop
			h.world.Check.Kept(h.world.Now, name, h.Name, "guard", over, t.Late+max(g.stop.limit, h.daemon.running[i].GuardLimit))
		}
	}
	h.world.report()
}
