package hostcheck

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/solovip/solovip/config/syntax"
	"github.com/solovip/solovip/daemon/services/guarding"
	"github.com/solovip/solovip/internal/async/wait"
	"github.com/solovip/solovip/internal/host/script"
	"github.com/solovip/solovip/node/diagnose"
)

// Notify scripts and the commands of guards run only now and then, so a program that was deleted would go unnoticed until a failover needs
// it. This file checks those programs regularly, without running them. A "target" is a program together with the user who runs it, and a
// "flaw" is a reason why a target cannot be started. A flaw counts only when it has lasted for a while (see [script.Watch]), because a
// package upgrade can remove a file for a moment.

// suspectEvery is how often a program is checked again when it has just become unusable, which may be only for a moment.
const suspectEvery = time.Second

// programWatch notices when the program of a notify script or of a guard can no longer be started.
type programWatch struct {
	targets []script.Target // in the order of the configuration
	uses    map[script.Target][]programUse
	phaseOf func(claim string) guarding.Phase

	mu       sync.Mutex // guards the fields below, and is not held during a look
	watches  map[script.Target]script.Watch
	flaws    map[programUse]string         // the flaws that count, with the reason for each
	seenIn   map[programUse]guarding.Phase // for a use with afterStart: the phase in which its program last worked
	lookedAt script.Target                 // the target that is being checked
	since    time.Time                     // when that check began; zero if none is under way
}

// newProgramWatch returns a watch that starts with what the previous watch knows about the same uses. former may be nil.
func newProgramWatch(uses []programUse, phaseOf func(string) guarding.Phase, former *programWatch) *programWatch {
	w := &programWatch{
		uses: map[script.Target][]programUse{}, phaseOf: phaseOf,
		watches: map[script.Target]script.Watch{}, flaws: map[programUse]string{}, seenIn: map[programUse]guarding.Phase{},
	}
	for _, use := range uses {
		if w.uses[use.target] == nil {
			w.targets = append(w.targets, use.target)
		}
		w.uses[use.target] = append(w.uses[use.target], use)
	}
	if former == nil {
		return w
	}
	former.mu.Lock()
	defer former.mu.Unlock()
	for _, use := range uses {
		w.watches[use.target] = former.watches[use.target]
		if phase, seen := former.seenIn[use]; seen {
			w.seenIn[use] = phase
		}
		if why, flawed := former.flaws[use]; flawed {
			w.flaws[use] = why
		}
	}
	return w
}

// run checks all programs at intervals. In between, it checks those that have just become unusable more often.
func (w *programWatch) run(ctx context.Context) {
	for len(w.targets) > 0 {
		suspects := w.look(w.targets)
		next := time.Now().Add(pauseAfter(len(w.targets), foreseeEvery))
		for len(suspects) > 0 && time.Until(next) > pauseAfter(len(suspects), suspectEvery) {
			if !wait.Pause(ctx, pauseAfter(len(suspects), suspectEvery)) {
				return
			}
			suspects = w.look(suspects)
		}
		if !wait.Pause(ctx, time.Until(next)) {
			return
		}
	}
}

// look checks the targets, and returns those with a flaw that does not count yet.
func (w *programWatch) look(targets []script.Target) (suspects []script.Target) {
	round := script.NewRound()
	for _, target := range targets {
		before := w.phases(target)
		w.mu.Lock()
		watch := w.watches[target]
		w.lookedAt, w.since = target, time.Now()
		w.mu.Unlock()

		watch.Look(round, target)

		after := w.phases(target)
		w.mu.Lock()
		w.watches[target], w.since = watch, time.Time{}
		for _, use := range w.uses[target] {
			if before[use.claim] == after[use.claim] {
				w.judge(use, &watch, after[use.claim])
			} else {
				w.judge(use, &watch, guarding.Phase{})
			}
		}
		w.mu.Unlock()
		if watch.Suspicious() {
			suspects = append(suspects, target)
		}
	}
	return suspects
}

// phases returns the current phase of each claim in which the target may be on a disk that a guard mounts. A phase says whether the claim's
// guarded services are stopped or running, and changes with each start or stop.
func (w *programWatch) phases(target script.Target) (byClaim map[string]guarding.Phase) {
	for _, use := range w.uses[target] {
		if !use.afterStart {
			continue
		}
		if byClaim == nil {
			byClaim = map[string]guarding.Phase{}
		}
		byClaim[use.claim] = w.phaseOf(use.claim)
	}
	return byClaim
}

// judge decides whether a flaw counts. A program on a disk that a guard mounts is missing on every healthy backup. So if the program may be
// on such a disk, its absence counts in only two cases: all guards are running, or the guards are stopped and the program has been there
// since they stopped.
func (w *programWatch) judge(use programUse, watch *script.Watch, phase guarding.Phase) {
	if use.afterStart && watch.Works() {
		w.seenIn[use] = phase
	}
	flaw := watch.Flaw()
	hasDisappeared := phase.Stopped && w.seenIn[use] == phase
	mayAppear := use.afterStart && flaw.Mountable && !phase.Running && !hasDisappeared
	if flaw.Why == "" || mayAppear {
		delete(w.flaws, use)
		return
	}
	w.flaws[use] = flaw.Why
}

// report adds the flaws that count to c. If a check hangs on the program's file system, that counts as a flaw too.
func (w *programWatch) report(c *diagnose.Causes) {
	w.mu.Lock()
	flaws := maps.Clone(w.flaws)
	if !w.since.IsZero() && time.Since(w.since) >= script.Patience {
		for _, use := range w.uses[w.lookedAt] {
			flaws[use] = script.ErrNoAnswer.Error()
		}
	}
	w.mu.Unlock()
	if len(flaws) == 0 {
		return
	}
	for _, target := range w.targets {
		for _, use := range w.uses[target] {
			neededToo := func(other programUse) bool { return other.guard == "" && other.onTakeover && flaws[other] != "" }
			why, program := flaws[use], syntax.Brief(target.Program)
			switch {
			case why == "":
			case use.guard != "":
				c.GuardPrograms = append(c.GuardPrograms, diagnose.GuardProgram{
					Claim: use.claim, Guard: use.guard, Keyword: use.keyword, Program: program, Why: why, OnTakeover: use.onTakeover,
				})
			case use.onTakeover:
				c.UnrunnableOnTakeover = append(c.UnrunnableOnTakeover, diagnose.ClaimScript{Claim: use.claim, Program: program, Why: why})
			case !slices.ContainsFunc(w.uses[target], neededToo):
				c.UnrunnableScripts = append(c.UnrunnableScripts, diagnose.ClaimScript{Program: program, Why: why})
			}
		}
	}
}
