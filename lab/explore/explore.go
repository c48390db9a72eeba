package explore

import (
	"slices"
	"strings"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/lab/sim"
)

// Limits say which stories an exploration plays.
type Limits struct {
	Mode   arbiter.Mode // lease or quorum
	Bucket bool         // in mode quorum: the third voter is a bucket
	Faults int          // the most in one story
	Length time.Duration
	Only   string   // the kinds of faults, separated by commas; empty: all
	Rule   sim.Rule // the rule to judge by; 0: all rules
}

// Result is what an exploration has found.
type Result struct {
	States  int // different ones, seen at beats
	Turns   int // how often a story took a turn
	Failing Story
	Problem string // what goes wrong in the failing story; empty: there is none
}

// Explore plays all stories within the limits until one breaks a rule. Those with fewer faults come first.
func Explore(l Limits) Result {
	w := newWorld(l, false)
	e := explorer{Limits: l, end: w.now.Add(l.Length), seen: map[uint64]future{}}
	for faults := 0; faults <= l.Faults && e.result.Problem == ""; faults++ {
		e.goOn(copyOf(w), faults)
	}
	e.result.States = len(e.seen)
	return e.result
}

type explorer struct {
	Limits
	end    time.Time
	seen   map[uint64]future // by digest
	story  Story             // the present one
	result Result
}

// branch is an instant at which a story can take a turn.
type branch struct {
	world *World
	steps int // since the turn before
	turns []turn
}

// goOn plays all stories that go on from this state with up to so many more faults.
func (e *explorer) goOn(w *World, faults int) {
	branches := e.play(w, faults)
	if !w.check.Fine() {
		e.result.Problem, e.result.Failing = w.check.Problems[0].String(), slices.Clone(e.story)
	}
	for i, b := range branches {
		branches[i] = branch{} // frees the memory
		for _, t := range b.turns {
			if e.result.Problem != "" {
				return
			}
			next := copyOf(b.world)
			next.take(next.next(), t)
			e.result.Turns++
			e.story = append(e.story, chapter{b.steps, t})
			e.goOn(next, faults-t.faults())
			e.story = e.story[:len(e.story)-1]
		}
	}
}

// play plays a story without further turns, until it is over or gets to a known state. It returns where the story could
// have taken another turn.
func (e *explorer) play(w *World, faults int) []branch {
	var all []branch
	for steps := 0; w.now.Before(e.end) && w.check.Fine(); steps++ {
		n := w.next()
		if n.kind == beat && e.knows(w, faults) {
			break
		}
		turns := slices.DeleteFunc(w.turns(n), func(t turn) bool { return t.faults() > faults || !e.plays(t) })
		if len(turns) > 0 {
			all = append(all, branch{copyOf(w), steps, turns})
		}
		w.step(n)
	}
	return all
}

func (e *explorer) plays(t turn) bool {
	return e.Only == "" || t.faults() == 0 || slices.Contains(strings.Split(e.Only, ","), t.kind.String())
}

// future is how far stories have gone on from a state.
type future struct {
	faults int // how many more they could have
	length time.Duration
}

// knows reports whether earlier stories have gone on from this state as far as this one can.
func (e *explorer) knows(w *World, faults int) bool {
	d, ahead := digestOf(w), future{faults, e.end.Sub(w.now)}
	if known, ok := e.seen[d]; ok && known.faults >= ahead.faults && known.length >= ahead.length {
		return true
	}
	e.seen[d] = ahead
	return false
}

// Replay plays a story again and returns its timeline.
func Replay(l Limits, s Story) string {
	w := newWorld(l, true)
	if w.check.Fine() {
		w.lines = nil // how it began is no news
	}
	for end, steps := w.now.Add(l.Length), 0; w.now.Before(end) && w.check.Fine(); steps++ {
		n := w.next()
		if len(s) == 0 || s[0].steps != steps {
			w.step(n)
			continue
		}
		w.take(n, s[0].turn)
		s, steps = s[1:], -1
	}
	for _, p := range w.check.Problems {
		w.note("PROBLEM %s", p)
	}
	return strings.Join(w.lines, "\n")
}
