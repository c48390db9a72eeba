package sim

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/daemon/executor/restart"
	"github.com/solovip/solovip/fencing"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/node/damping"
)

// Host is a load balancer: its clock, disk and kernel, its guarded services, and the daemon around the node under test.
// Everything but the daemon survives when the daemon is frozen or killed.
type Host struct {
	Name string
	// Lags makes the host say that it runs a release of format 2.
	Lags bool
	// Rash lets the host start although it is misled.
	Rash bool

	world  *World
	number int
	addr   netip.Addr
	file   file
	clock  clock
	disk   disk

	on      bool // powered
	boots   int  // numbers the power-ons; what belongs to an earlier one no longer counts
	asleep  bool // suspended
	later   []func()
	exposed bool          // resumed, but the daemon has not run yet; to stop it now is not covered
	paused  bool          // asleep, and the clocks stand still
	since   time.Duration // asleep: since when
	risk    time.Duration // until then the host's actions may rest on clocks that stood still
	able    time.Duration // since when the daemon can act; notAble: it cannot
	refused time.Duration // when the kernel last refused something; the daemon tries it again

	kernel  []kernel // by claim
	guards  []guard
	replica replica
	daemon  *daemon       // nil: none runs
	lives   int           // numbers the starts of the daemon
	run     restart.Found // the run state, and what a start has found of it
	downed  bool          // stopped by the operator; nobody restarts it

	linkDown, scriptDown bool
	unplumbed            bool   // its interface is gone, with all addresses
	renamed              bool   // its file has the other names for the claims
	slim                 bool   // its file has only the first instance of each sync group
	standby              bool   // set by the operator
	outlawed             bool   // the operator has fenced a claim and not cleared it yet
	revision             []int  // of each claim's configuration
	without              []bool // by claim: a reload has removed it
	trouble              trouble

	security []security // by claim

	impaired    impairments
	web         webServer
	trials      map[string]damping.Trial // in its run directory
	foundedAnew bool                     // see excuseFounder
}

// disk is what survives a power cut.
type disk struct {
	restart.Disk
	fenced   []fencing.Record // by claim; no ID: there is none
	boots    int              // the boot in which the last of them was written
	replaced bool             // the previous disk was lost
}

func newDisk(claims int) disk { return disk{fenced: make([]fencing.Record, claims)} }

// token returns the highest token of a claim on the host's disk.
func (h *Host) token(claim int) arbiter.Token { return h.disk.Tokens[h.claimName(claim)] }

// Backup copies the host's disk. The returned function restores the copy; the daemon has to be off then.
func (h *Host) Backup() func() {
	old := h.disk
	old.Tokens, old.fenced = maps.Clone(old.Tokens), slices.Clone(old.fenced)
	return func() {
		h.world.note("%s: its disk is put back to an older state", h.Name)
		h.disk, h.world.data.doubted = old, true
	}
}

// LoseDisk replaces the disk of the host, which is off, by a new one.
func (h *Host) LoseDisk() {
	h.world.note("%s has lost its disk", h.Name)
	h.disk = newDisk(len(h.kernel))
	h.disk.replaced, h.world.data.doubted = true, true
	h.world.Check.Forgot()
}

// FillDisk makes each write to the host's disk fail.
func (h *Host) FillDisk() { h.trouble.storeFails = true }

// trouble is what goes wrong on a host, apart from the network.
type trouble struct {
	slowStore      time.Duration // the longest time that a write to the disk takes
	storeFails     bool
	kernelFails    bool // netlink refuses
	addFails       bool // it refuses every address, which no test shows beforehand
	guardFails     bool // nobody can verify that a guard has stopped
	guardDied      bool // a service has ended by itself
	guardSlow      bool // stopping a guard takes as long as it may
	promotionFails bool
	lateTimers     bool          // timers are often late, within the limit
	skew           time.Duration // how far the wall clock is off
}

// notAble is the value of Host.able while the daemon cannot act.
const notAble = time.Duration(1<<63 - 1)

// wallStart is the wall clock's time when a run begins.
const wallStart = 1_700_000_000 * time.Second

// ratePPM limits how far a clock's rate is off, in either direction. So the rates of two clocks differ by up to 1 %.
const ratePPM = 5000

func hostAddr(i int) netip.Addr { return netip.AddrFrom4([4]byte{10, 0, 0, byte(11 + i)}) }

func newHost(w *World, i int) *Host {
	claims := len(w.Shape.Claims)
	h := &Host{
		Name: fmt.Sprintf("n%d", i+1), world: w, number: i, able: notAble,
		addr: hostAddr(i), clock: clock{ppm: w.rate()}, trials: map[string]damping.Trial{},
		kernel: make([]kernel, claims), guards: make([]guard, claims), disk: newDisk(claims),
		run: restart.Found{Listed: map[string]restart.Claim{}}, revision: make([]int, claims), without: make([]bool, claims), security: make([]security, claims),
	}
	for claim := range h.security {
		h.security[claim] = security{witness: never, voters: never}
	}
	return h
}

// rate returns a random clock rate, sometimes an extreme one.
func (w *World) rate() int64 {
	switch w.Rand.IntN(4) {
	case 0:
		return ratePPM
	case 1:
		return -ratePPM
	}
	return w.Rand.Int64N(2*ratePPM+1) - ratePPM
}

// Start powers the host on if it is off, and starts the daemon if none runs.
func (h *Host) Start() {
	if !h.on {
		h.world.note("%s is powered on", h.Name)
		h.on = true
		h.boots++
		clear(h.trials)
		h.clock.start, h.clock.first = h.world.Now, h.world.between(5*time.Second, 500*time.Second)
		h.clock.slept, h.clock.since = 0, 0
	}
	h.downed = false
	if h.daemon == nil && !h.asleep {
		h.begin()
	}
}

// Crash cuts the host's power. Everything stops without a message to the others.
func (h *Host) Crash() {
	if !h.on {
		return
	}
	h.world.note("%s loses power", h.Name)
	h.end()
	h.on, h.asleep, h.paused, h.exposed, h.later = false, false, false, false, nil
	h.boots++
	h.run = restart.Found{Listed: map[string]restart.Claim{}}
	h.replica.found = false // a database starts as a standby
	for i := range h.kernel {
		h.kernel[i] = kernel{}
		h.guards[i] = guard{life: h.guards[i].life + 1}
	}
	h.changed()
	h.world.look()
}

// Kill ends the daemon without a message to the others. Kernel and services continue until the next daemon cleans up.
func (h *Host) Kill() {
	if h.daemon == nil || h.asleep || h.exposed {
		return
	}
	h.world.note("%s: the daemon is killed", h.Name)
	h.end()
	h.world.look()
}

// Stop stops the daemon in order. Nobody restarts it.
func (h *Host) Stop() {
	if d := h.daemon; d != nil && d.runs() && !h.downed {
		h.world.note("%s is stopped in order", h.Name)
		h.downed = true
		h.world.look()
		d.step(node.Stop{})
	}
}

// Freeze stops the daemon's process for a time. Kernel and services continue.
func (h *Host) Freeze(length time.Duration) {
	if h.daemon == nil || h.asleep || h.exposed {
		return
	}
	h.world.note("%s: the daemon is frozen for %v", h.Name, length)
	h.daemon.freeze(length)
}

// Stall freezes the daemon for a time, just before it carries out the effect with this number, counted from now. If
// length is 0, Stall kills the daemon instead.
func (h *Host) Stall(effects int, length time.Duration) {
	if d := h.daemon; d != nil {
		d.stall, d.stallFor = effects, length
	}
}

// Suspend stops the whole host for a time. Its boot clock continues.
func (h *Host) Suspend(length time.Duration) { h.sleep(length, false) }

// Pause stops the whole host, including its clocks, as a hypervisor does.
func (h *Host) Pause(length time.Duration) { h.sleep(length, true) }

func (h *Host) sleep(length time.Duration, pause bool) {
	d := h.daemon
	// If the daemon is frozen or dead when the host resumes, it cannot shut the gate, whose timeouts stood still. These
	// are two faults at once, and the promises do not cover them.
	if d == nil || !d.runs() || h.asleep {
		return
	}
	h.asleep, h.able, h.paused, h.since = true, notAble, pause, h.world.Now
	if pause {
		h.world.note("%s is paused for %v", h.Name, length)
	} else {
		h.world.note("%s is suspended for %v", h.Name, length)
		h.clock.suspend(h.world.Now)
	}
	h.changed()
	h.world.look()
	boots := h.boots
	h.world.After(length, func() {
		if h.boots == boots && h.asleep {
			h.Wake()
		}
	})
}

// wakeLimit is the longest time until the daemon runs again after its host was suspended.
const wakeLimit = 50 * time.Millisecond

// Wake ends a suspension or pause. The kernel answers at once, the daemon runs a little later.
func (h *Host) Wake() {
	if !h.asleep {
		return
	}
	h.world.note("%s wakes", h.Name)
	if h.paused {
		h.clock.lost(h.world.Now - h.since)
		h.refused += h.world.Now - h.since // the second until the next attempt stood still, too
		h.risk = h.world.Now + h.world.Shape.exposure()
	} else {
		h.clock.resume(h.world.Now)
	}
	h.asleep, h.paused, h.exposed = false, false, true
	h.excuse()
	h.changed()
	for _, fn := range h.later {
		h.after(0, fn)
	}
	h.later = nil
	h.daemon.frozen = true
	h.daemon.thawIn(h.world.upTo(wakeLimit))
}

// after runs fn on this machine after the wait, unless the machine has lost power by then. While the machine is
// suspended, fn waits.
func (h *Host) after(wait time.Duration, fn func()) {
	boots := h.boots
	h.world.After(h.clock.length(wait), func() {
		switch {
		case h.boots != boots:
		case h.asleep:
			h.later = append(h.later, fn)
		default:
			fn()
		}
	})
}

func (h *Host) boot() time.Time { return h.clock.boot(h.world.Now) }

// mono returns the time that the kernel's timers use.
func (h *Host) mono() time.Duration { return h.clock.mono(h.world.Now) }

// answers reports whether the host answers clients for the claim.
func (h *Host) answers(claim int) bool {
	return h.on && !h.asleep && h.kernel[claim].answers(h.mono())
}

// answersFor is answers for one of the claim's addresses.
func (h *Host) answersFor(claim, number int) bool {
	return h.on && !h.asleep && h.kernel[claim].addrs[number].answers(h.mono())
}

func (h *Host) runsGuard(claim int) bool { return h.on && !h.asleep && h.guards[claim].runs }

// overdue reports whether the last permission for the claim has ended, or the node has given it up.
func (h *Host) overdue(claim int) bool {
	if until := h.guards[claim].until; !until.IsZero() {
		return !h.boot().Before(until)
	}
	k := &h.kernel[claim]
	return !k.until.IsZero() && (k.shut() || !h.boot().Before(k.until))
}

func (h *Host) sighting(claim int) Sighting {
	now := h.world.Now
	s := Sighting{Host: h.Name, Fenced: h.daemon != nil && h.daemon.fenced[claim] == fencing.Done, Answers: h.answers(claim), Exposed: h.exposed || now < h.risk, Guard: h.runsGuard(claim)}
	if s.Guard {
		g := &h.guards[claim]
		s.Excused = g.excused || (h.able == notAble || g.failed) && h.overdue(claim) || h.risk > 0 && now < h.risk+h.world.most.GuardLimit
	}
	if h.foundedAnew {
		s.Exposed = true
		s.Excused = true
	}
	return s
}

// excuse marks the guards that should have stopped while nobody on this host could stop them. A frozen or dead daemon
// stops nothing, and the kernel has no gate for a process. This exposure is documented, and the watchdog limits it. So
// such a guard does not count from the end of the permission until it is stopped. Checker.Kept checks that the daemon
// stops it in time.
func (h *Host) excuse() {
	for i := range h.guards {
		if g := &h.guards[i]; g.runs && h.overdue(i) {
			g.excused = true
		}
	}
}

func (h *Host) changed() {
	for i := range h.kernel {
		h.world.changed(i)
	}
}
