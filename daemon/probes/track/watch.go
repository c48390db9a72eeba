package track

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	bfdspeaker "github.com/solovip/solovip/checks/bfd/speaker"
	"github.com/solovip/solovip/daemon/settings"
	"github.com/solovip/solovip/internal/host/boottime"
	"github.com/solovip/solovip/internal/host/script"
	"github.com/solovip/solovip/internal/log/repeats"
	"github.com/solovip/solovip/node"
)

// This file has the function that runs in the background for each kind of tracker: a file, a BFD session, a process, a script, and the
// static items of a track_group.

// watchFile posts the number in a tracked file whenever it changes. The tracker has no value until the file has contained a number.
func (tr *Trackers) watchFile(ctx context.Context, t settings.Tracker) {
	tr.files.Watch(ctx, t.File, tr.bg.Log, func(number int, err error) {
		if err != nil {
			return
		}
		tr.bg.Log.Info("a track_file has a new value", "file", t.Name, "number", number)
		tr.bg.Post(node.Tracked{Tracker: t.Tracker, Value: number})
	})
}

// tellBFD returns a function that posts each change of a BFD session's state. up says whether the session was up before a live upgrade, or
// before a reload changed it. Such a session still counts as up while the new session is being established.
func (tr *Trackers) tellBFD(ctx context.Context, t settings.Tracker, up bool) func(bfdspeaker.State) {
	told := up
	return func(is bfdspeaker.State) {
		if up && is.New || told && is.Up == up {
			return
		}
		told, up = true, is.Up
		attrs := []slog.Attr{slog.String("bfd_instance", t.Name), slog.Bool("up", up)}
		if !up {
			attrs = append(attrs, slog.String("why", is.Why))
		}
		tr.bg.Log.LogAttrs(ctx, slog.LevelInfo, "BFD session", attrs...)
		tr.bg.Post(node.Tracked{Tracker: t.Tracker, Value: node.Up(up)})
	}
}

// countEvery is how often processes are counted. Counting takes about 50 us for each process on the host.
const countEvery = 500 * time.Millisecond

// watchProcesses counts the matching processes regularly, and posts whether their number is within the configured limits. A change is
// posted only after it has lasted for the configured delay. If known is true, up is the tracker's state from before a live upgrade or a
// reload.
func (tr *Trackers) watchProcesses(ctx context.Context, t settings.Tracker, up, known bool) {
	p := t.Process
	ticker := time.NewTicker(countEvery)
	defer ticker.Stop()
	// Repeat the known state, because a last event from the tracker that the reload has replaced may still be in the queue.
	if known {
		tr.bg.Post(node.Tracked{Tracker: t.Tracker, Value: node.Up(up)})
	}
	var since time.Time // when the count began to disagree with up; zero: it agrees
	for {
		n, err := p.Pattern.Count()
		is := n >= p.Least && n <= p.Most
		delay := p.DownDelay
		if is {
			delay = p.UpDelay
		}
		switch {
		case err != nil:
			tr.bg.Limited.Warn("a tracked process cannot be checked, because the running processes cannot be counted: "+
				"its last result stays valid", "process", t.Name, "err", err)
		case known && is == up:
			since = time.Time{}
		case known && since.IsZero() && delay > 0:
			since = time.Now()
		case !known || time.Since(since) >= delay:
			up, known, since = is, true, time.Time{}
			tr.bg.Log.Info("a tracked process has a new state", "process", t.Name, "up", up, "running", n)
			tr.bg.Post(node.Tracked{Tracker: t.Tracker, Value: node.Up(up)})
		}
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
	}
}

// watchScript runs a script at its interval until ctx ends. If a run takes longer than the interval, the runs that
// were due in the meantime are skipped, as in keepalived.
func (tr *Trackers) watchScript(ctx context.Context, t settings.Tracker, state hysteresis, starts *failedStarts) {
	s := t.Script
	ticker := time.NewTicker(s.Interval)
	defer ticker.Stop()
	log := repeats.New(tr.bg.Log, "err") // a new cause is logged at once
	for {
		env := []string{"SOLOVIP_CLAIM=" + t.Claim, fmt.Sprintf("SOLOVIP_TOKEN=%d", tr.Tokens.token(t.Claim))}
		began := boottime.Now()
		err := script.Script{Args: s.Command.Args, User: s.User, Env: env, Bound: true}.Run(ctx, s.Timeout)
		if ctx.Err() != nil {
			return
		}
		unstarted := script.Unstarted(err)
		starts.note(!unstarted)
		if !unstarted {
			tr.failures.note(t.Tracker, began, err)
		}
		// If the script cannot be started, somebody may be replacing it, so its last result stays. keepalived would count such a run as a
		// success.
		if unstarted && state.known {
			log.Warn("a tracked script cannot be run: its last result stays valid", "script", s.Name, "err", err)
		} else if unstarted {
			log.Warn("a tracked script cannot be run: it has no result yet", "script", s.Name, "err", err)
		} else if up, changed := state.result(err == nil); changed {
			attrs := []slog.Attr{slog.String("script", s.Name), slog.Bool("up", up)}
			if err != nil {
				attrs = append(attrs, slog.String("why", err.Error()))
			}
			tr.bg.Log.LogAttrs(ctx, slog.LevelInfo, "track script", attrs...)
			tr.bg.Post(node.Tracked{Tracker: t.Tracker, Value: node.Up(up)})
		}
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
	}
}

// hysteresis turns results into a state: rise successes in a row change it to up, fall failures in a row to down.
// The very first result counts at once.
type hysteresis struct {
	rise, fall int
	known, up  bool
	row        int // consecutive results that contradict the state
}

// result adds a result and returns the state and whether it has changed.
func (h *hysteresis) result(ok bool) (up, changed bool) {
	if !h.known {
		h.known, h.up = true, ok
		return ok, true
	}
	if ok == h.up {
		h.row = 0
		return h.up, false
	}
	h.row++
	if ok && h.row >= h.rise || !ok && h.row >= h.fall {
		h.up, h.row = ok, 0
		return ok, true
	}
	return h.up, false
}

// watchStatic reports whether everything that a track_group tracks is present.
func (tr *Trackers) watchStatic(ctx context.Context, t settings.Tracker) {
	tr.host.Routing.Follow(ctx, t.Name, func(whole bool) {
		tr.bg.Log.Info("a track_group has a new state (whole=true means that all its static addresses, "+
			"routes and rules are present)", "group", t.Name, "whole", whole)
		tr.bg.Post(node.Tracked{Tracker: t.Tracker, Value: node.Up(whole)})
	})
}
