package pacing

import (
	"slices"
	"time"
)

// Move is what a claim needs a place for.
type Move uint8

// The moves, in the order in which they get places.
const (
	Release  Move = iota // for standby mode. It never waits for the two below
	Take                 // of a claim without a holder
	Failback             // from the request for a handover to the take
	moves
)

// PlaceLasts is how long a claim that does not arrive keeps others waiting.
const PlaceLasts = 5 * time.Second

// Place is a claim's place in a Window, or in one of its lines. The zero Place has neither.
type Place struct {
	claim  string
	move   Move
	until  time.Time // until when it may move
	listed [moves]bool
	waits  bool
}

// Waits reports whether only the window keeps the claim from moving.
func (p *Place) Waits() bool { return p.waits }

// Reconsider notes that the claim is judged anew. It keeps its place in the line if it calls Enter again.
func (p *Place) Reconsider() { p.waits = false }

// EndBy makes the place for a move end no later than at an instant.
func (p *Place) EndBy(m Move, at time.Time) {
	if p.move == m && at.Before(p.until) {
		p.until = at
	}
}

// Window has the claims that move, and those that wait for that. The zero Window has none.
type Window struct {
	size   size
	moving []*Place
	lines  [moves][]*Place // oldest first
	usedAt time.Time       // when it last gave a place
	calmAt time.Time       // see Pressed
}

// Enter reports whether the claim may move now. Otherwise it waits until Advance returns it.
func (w *Window) Enter(now time.Time, claim string, p *Place, m Move) bool {
	if now.Before(p.until) {
		return true
	}
	p.claim = claim
	p.move = m
	if w.isIdle(now) { // the host may have become slower
		w.size = size{places: First}
	}
	if len(w.lines[m]) == 0 && w.free(now, m) > 0 {
		w.prune(now)
		w.admit(now, p)
		return true
	}
	p.waits = true
	if !p.listed[m] {
		p.listed[m] = true
		w.lines[m] = append(w.lines[m], p)
	}
	return false
}

// Leave notes that the claim's move has cost the loop all that it will.
func (w *Window) Leave(now time.Time, p *Place) {
	if now.Before(p.until) {
		w.size.arrived++
	}
	p.until = time.Time{}
}

// Late notes by how much the loop is behind its timer. renew is the period of renewals.
func (w *Window) Late(now time.Time, lag, renew time.Duration) {
	if len(w.moving) > 0 {
		w.size.lag = max(w.size.lag, lag)
	}
	if lag > renew/2 {
		w.calmAt = now.Add(2 * renew)
	}
}

// Pressed reports whether the loop was late enough to delay a renewal, and has had no time to catch up.
func (w *Window) Pressed(now time.Time) bool { return now.Before(w.calmAt) }

// Ready reports whether Advance has something to do.
func (w *Window) Ready(now time.Time) bool {
	return w.hasRoom(now, Release) || w.hasRoom(now, Take) || w.hasRoom(now, Failback)
}

// Advance gives the free places to claims in the lines, and returns these. renew is the period of renewals.
func (w *Window) Advance(now time.Time, renew time.Duration) (admitted []string) {
	w.prune(now)
	if !w.Ready(now) {
		return nil
	}
	w.size.adjust(renew)
	for m := range moves {
		for free := w.free(now, m); free > 0 && len(w.lines[m]) > 0; {
			p := w.lines[m][0]
			w.lines[m] = w.lines[m][1:]
			p.listed[m] = false
			if p.waits && p.move == m {
				w.admit(now, p)
				admitted = append(admitted, p.claim)
				free--
			}
		}
	}
	return admitted
}

func (w *Window) isIdle(now time.Time) bool {
	return w.usedAt.IsZero() || now.Sub(w.usedAt) > 2*PlaceLasts
}

// hasRoom waits until half of the places are free, because claims that move together share their writes to the disk and the witness.
// The next failbacks also let a late loop catch up: their holder serves them meanwhile.
func (w *Window) hasRoom(now time.Time, m Move) bool {
	catchesUp := m == Failback && w.Pressed(now) && now.Sub(w.usedAt) < PlaceLasts
	return len(w.lines[m]) > 0 && !catchesUp && w.free(now, m) >= max(w.limit(m)/2, Smallest)
}

func (w *Window) limit(m Move) int {
	if m == Take {
		return w.size.places
	}
	return w.size.voluntary()
}

// free returns how many more claims may begin a move. A failback makes way for all others, and none makes way for it.
func (w *Window) free(now time.Time, m Move) int {
	if m == Failback && len(w.lines[Take]) > 0 {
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

func (w *Window) admit(now time.Time, p *Place) {
	p.until = now.Add(PlaceLasts)
	p.waits = false
	w.moving = append(w.moving, p)
	w.usedAt = now
}

func (w *Window) prune(now time.Time) {
	w.moving = slices.DeleteFunc(w.moving, func(p *Place) bool { return !now.Before(p.until) })
}
