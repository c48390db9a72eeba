package daemon

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"reflect"
	"sync"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/bfd/speaker"
	"github.com/solovip/solovip/config/syntax"
	"github.com/solovip/solovip/internal/script"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/node/settings"
)

// runningTracker is a tracker that is being followed.
type runningTracker struct {
	settings.Tracker
	cancel context.CancelFunc
}

// startTrackers starts the given trackers and stops all others. One that is already running with the same settings
// continues undisturbed.
func (d *daemon) startTrackers(trackers []settings.Tracker) {
	user := d.settings.Config.Global.ScriptUser
	wanted := map[node.Tracker]settings.Tracker{}
	for _, t := range trackers {
		s := &t.Script
		s.User = cmp.Or(s.User, user)
		t.Process.Pos, t.Process.Weight, t.Process.Reverse = syntax.Pos{}, 0, false
		s.Pos, s.Command.Pos, s.Weight, s.Reverse = syntax.Pos{}, syntax.Pos{}, 0, false // no difference to the running script
		wanted[t.Tracker] = t
	}
	for name, r := range d.trackers {
		t, stays := wanted[name]
		if stays && reflect.DeepEqual(t, r.Tracker) {
			delete(wanted, name)
			continue
		}
		r.cancel()
		delete(d.trackers, name)
		if !stays {
			delete(d.up[name.Kind], name.Name)
			delete(d.values, name)
		}
	}
	for _, t := range trackers {
		t, starts := wanted[t.Tracker]
		if !starts {
			continue
		}
		ctx, cancel := context.WithCancel(d.workCtx)
		d.trackers[t.Tracker] = runningTracker{t, cancel}
		switch t.Kind {
		case node.File:
			if d.reloads.done == 0 && (d.succeeds || d.left != nil) {
				t.File.Overwrite = false // an operator may have taken this node out by that file
			}
			go d.watchFile(ctx, t) // not in d.work: its disk may never answer
			continue
		case node.Process:
			up, known := d.up[node.Process][t.Name]
			d.work.Go(func() error { d.watchProcesses(ctx, t, up, known); return nil })
			continue
		case node.Static:
			d.work.Go(func() error { d.watchStatic(ctx, t); return nil })
			continue
		case node.BFD:
			up := d.up[node.BFD][t.Name]
			d.work.Go(func() error { d.watchBFD(ctx, t, up); return nil })
			continue
		case node.Script, node.Interface:
		}
		state := hysteresis{rise: t.Script.Rise, fall: t.Script.Fall}
		state.up, state.known = d.up[node.Script][t.Name] // from the previous run, or from before a reload that changed the script
		d.work.Go(func() error {
			d.watchScript(ctx, t, state)
			return nil
		})
	}
}

// keepValue notes the value of a tracker before the node learns it.
func (d *daemon) keepValue(t node.Tracked) {
	d.values[t.Tracker] = t.Value
	if up := d.up[t.Tracker.Kind]; up != nil {
		d.logScript(t)
		up[t.Tracker.Name] = t.Value != 0
	}
}

// watchFile reports the number in a file whenever it changes. Until the file has had one, the tracker has no value.
func (d *daemon) watchFile(ctx context.Context, t settings.Tracker) {
	d.files.Watch(ctx, t.File, d.log, func(number int, err error) {
		if err != nil {
			return
		}
		d.log.Info("track file", "file", t.Name, "number", number)
		d.post(node.Tracked{Tracker: t.Tracker, Value: number})
	})
}

// watchBFD runs a BFD session and reports whether it is up. One that was up before this run, or before a reload
// changed it, counts as up while the new session is being established.
func (d *daemon) watchBFD(ctx context.Context, t settings.Tracker, up bool) {
	told := up
	d.bfd.Run(ctx, t.BFD, func(is speaker.State) {
		if up && is.New || told && is.Up == up {
			return
		}
		told, up = true, is.Up
		attrs := []slog.Attr{slog.String("bfd_instance", t.Name), slog.Bool("up", up)}
		if !up {
			attrs = append(attrs, slog.String("why", is.Why))
		}
		d.log.LogAttrs(ctx, slog.LevelInfo, "BFD session", attrs...)
		d.post(node.Tracked{Tracker: t.Tracker, Value: node.Up(up)})
	})
}

// countEvery is how often processes are counted. Counting takes about 50 us for each process on the host.
const countEvery = 500 * time.Millisecond

// watchProcesses counts processes and reports whether the configured number is running, once that has been so for
// the configured delay. up is the state before this run, or before a reload changed the tracker, if that is known.
func (d *daemon) watchProcesses(ctx context.Context, t settings.Tracker, up, known bool) {
	p := t.Process
	ticker := time.NewTicker(countEvery)
	defer ticker.Stop()
	if known { // the last word of the tracker before a reload may still be on its way
		d.post(node.Tracked{Tracker: t.Tracker, Value: node.Up(up)})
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
			d.often.Warn("the processes cannot be counted: the last count stays valid", "process", t.Name, "err", err)
		case known && is == up:
			since = time.Time{}
		case known && since.IsZero() && delay > 0:
			since = time.Now()
		case !known || time.Since(since) >= delay:
			up, known, since = is, true, time.Time{}
			d.log.Info("track process", "process", t.Name, "up", up, "running", n)
			d.post(node.Tracked{Tracker: t.Tracker, Value: node.Up(up)})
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
func (d *daemon) watchScript(ctx context.Context, t settings.Tracker, state hysteresis) {
	s := t.Script
	ticker := time.NewTicker(s.Interval)
	defer ticker.Stop()
	for {
		env := []string{"SOLOVIP_CLAIM=" + t.Claim, fmt.Sprintf("SOLOVIP_TOKEN=%d", d.holdings.token(t.Claim))}
		err := script.Script{Args: s.Command.Args, User: s.User, Env: env, Bound: true}.Run(ctx, s.Timeout)
		if ctx.Err() != nil {
			return
		}
		if unstarted := script.Unstarted(err); unstarted && state.known { // somebody may be replacing it; keepalived takes that for a success
			d.often.Warn("a tracked script cannot be run: its last result stays valid", "script", s.Name, "err", err)
		} else if unstarted {
			d.often.Warn("a tracked script cannot be run: it has no result yet", "script", s.Name, "err", err)
		} else if up, changed := state.result(err == nil); changed {
			attrs := []slog.Attr{slog.String("script", s.Name), slog.Bool("up", up)}
			if err != nil {
				attrs = append(attrs, slog.String("why", err.Error()))
			}
			d.log.LogAttrs(ctx, slog.LevelInfo, "track script", attrs...)
			d.post(node.Tracked{Tracker: t.Tracker, Value: node.Up(up)})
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

// holdings has the token of this node's last holding of each claim since the start. The store cannot tell it: a promise stores
// the token of the node that it is for. The zero value is ready to use, by several goroutines.
type holdings struct {
	tokens sync.Map
	noted  []arbiter.ClaimReport // only for note
}

// note takes in what this node reports about its claims. Only one goroutine may call it.
func (h *holdings) note(r arbiter.Report) {
	if arbiter.SameClaims(h.noted, r.Claims) {
		return
	}
	h.noted = r.Claims
	for _, c := range r.Claims {
		if c.Holds && h.token(c.Claim) != c.Token {
			h.tokens.Store(c.Claim, c.Token)
		}
	}
}

// token returns the token; 0: this node has not held the claim.
func (h *holdings) token(claim string) arbiter.Token {
	token, _ := h.tokens.Load(claim)
	t, _ := token.(arbiter.Token)
	return t
}
