package pacing

import (
	"slices"
	"time"
)

// This file limits how many claims a node moves at a time. One event loop both moves claims and renews the permission for those that are
// held, so too many moves at once would let permissions expire. A claim therefore needs a slot in the Window before it moves, and queues if
// none is free.

// Move is the kind of move for which a claim needs a slot. Each kind has its own queue.
type Move uint8

// The kinds of move, in the order in which they get slots.
const (
	Release  Move = iota // giving a claim up for standby mode; it never waits for takes or failbacks
	Take                 // taking a claim that has no holder
	Failback             // taking a claim from a working holder, from the request until the take
	moves
)

// SlotTimeout is how long a claim may keep its slot. After that the slot is free again, so that a stuck move cannot block the queue.
const SlotTimeout = 5 * time.Second

// Slot is one claim's state in a [Window]: moving, queued, or neither. The caller keeps one Slot per claim, and passes a pointer to it.
// The zero Slot is neither moving nor queued.
type Slot struct {
	claim  string
	move   Move
	until  time.Time // the claim occupies a slot until then
	queued [moves]bool
	waits  bool
}

// Waits reports whether the claim is ready to move, and is only waiting for a free slot.
func (p *Slot) Waits() bool { return p.waits }

// Reconsider withdraws the claim's request. Call it before deciding again whether the claim should move. If the claim then calls
// [Window.Enter] again, it keeps its position in the queue. Otherwise [Window.Advance] skips it.
func (p *Slot) Reconsider() { p.waits = false }

// EndBy frees the slot at the given time at the latest, provided that it was given for a move of kind m.
func (p *Slot) EndBy(m Move, at time.Time) {
	if p.move == m && at.Before(p.until) {
		p.until = at
	}
}

// Window tracks the claims that are moving and those that are queued. The zero Window is empty and ready to use.
type Window struct {
	size            size
	moving          []*Slot
	queues          [moves][]*Slot // oldest first
	usedAt          time.Time      // when a slot was last given out
	overloadedUntil time.Time      // see Overloaded
}

// Enter asks for a slot, and reports whether the claim may move now. If not, the claim is queued until [Window.Advance] returns its
// name.
func (w *Window) Enter(now time.Time, claim string, p *Slot, m Move) bool {
	if now.Before(p.until) {
		return true
	}
	p.claim = claim
	p.move = m
	if w.isIdle(now) { // after a long pause the learnt size is out of date: the host may have become slower
		w.size = size{slots: First}
	}
	if len(w.queues[m]) == 0 && w.free(now, m) > 0 { // a new claim must not overtake those that are queued
		w.prune(now)
		w.admit(now, p)
		return true
	}
	p.waits = true
	if !p.queued[m] {
		p.queued[m] = true
		w.queues[m] = append(w.queues[m], p)
	}
	return false
}

// Leave frees the claim's slot. Call it once the move needs no more work from the event loop.
func (w *Window) Leave(now time.Time, p *Slot) {
	if now.Before(p.until) {
		w.size.finished++
	}
	p.until = time.Time{}
}

// Late records that the event loop is running lag behind its timer. renew is the time between two renewals. Only a lag while claims move
// affects the size of the window. But any lag of more than half a renewal period marks the loop as overloaded, for two periods in which it
// can catch up.
func (w *Window) Late(now time.Time, lag, renew time.Duration) {
	if len(w.moving) > 0 {
		w.size.lag = max(w.size.lag, lag)
	}
	if lag > renew/2 {
		w.overloadedUntil = now.Add(2 * renew)
	}
}

// Overloaded reports whether the event loop was recently late enough to delay a renewal, and has not had time to catch up.
func (w *Window) Overloaded(now time.Time) bool { return now.Before(w.overloadedUntil) }

// Ready reports whether enough slots are free for [Window.Advance] to admit queued claims.
func (w *Window) Ready(now time.Time) bool {
	return w.hasRoom(now, Release) || w.hasRoom(now, Take) || w.hasRoom(now, Failback)
}

// Advance gives free slots to queued claims, and returns their names. The caller then has to start their moves. renew is the time
// between two renewals.
func (w *Window) Advance(now time.Time, renew time.Duration) (admitted []string) {
	w.prune(now)
	if !w.Ready(now) {
		return nil
	}
	w.size.adjust(renew)
	for m := range moves {
		for free := w.free(now, m); free > 0 && len(w.queues[m]) > 0; {
			p := w.queues[m][0]
			w.queues[m] = w.queues[m][1:]
			p.queued[m] = false
			if p.waits && p.move == m { // otherwise the claim has withdrawn its request, or now wants another kind of move
				w.admit(now, p)
				admitted = append(admitted, p.claim)
				free--
			}
		}
	}
	return admitted
}

// isIdle reports whether no move has begun for so long that even the last slot has timed out a while ago.
func (w *Window) isIdle(now time.Time) bool {
	return w.usedAt.IsZero() || now.Sub(w.usedAt) > 2*SlotTimeout
}

// hasRoom reports whether a batch of queued moves of kind m may begin. It waits until half of the slots are free, and at least Smallest,
// because claims that move together share their writes to the disk and the witness.
//
// Failbacks also wait for an overloaded loop to catch up, because their current holder serves the clients in the meantime. That wait ends
// SlotTimeout after the last slot was given out, so that a loop which is always late cannot block them forever.
func (w *Window) hasRoom(now time.Time, m Move) bool {
	catchesUp := m == Failback && w.Overloaded(now) && now.Sub(w.usedAt) < SlotTimeout
	return len(w.queues[m]) > 0 && !catchesUp && w.free(now, m) >= max(w.limit(m)/2, Smallest)
}

func (w *Window) limit(m Move) int {
	// A claim without a holder is offline, so takes may use all slots. The other kinds of move can wait, and have their own limit.
	if m == Take {
		return w.size.slots
	}
	return w.size.voluntary()
}

// free returns how many more moves of kind m may begin. Failbacks are the least urgent, so all other moves count against their limit,
// while a failback never uses up a slot of another kind.
func (w *Window) free(now time.Time, m Move) int {
	if m == Failback && len(w.queues[Take]) > 0 { // claims without a holder are offline, so they go first
		return 0
	}
	free := w.limit(m)
	for _, p := range w.moving {
		competes := p.move == m || m == Failback
		if competes && now.Before(p.until) {
			free--
		}
	}
	return free
}

func (w *Window) admit(now time.Time, p *Slot) {
	p.until = now.Add(SlotTimeout)
	p.waits = false
	w.moving = append(w.moving, p)
	w.usedAt = now
}

func (w *Window) prune(now time.Time) {
	w.moving = slices.DeleteFunc(w.moving, func(p *Slot) bool { return !now.Before(p.until) })
}
