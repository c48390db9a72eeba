package track

import (
	"cmp"
	"context"
	"maps"
	"reflect"
	"slices"
	"time"

	bfdspeaker "github.com/solovip/solovip/checks/bfd/speaker"
	"github.com/solovip/solovip/checks/numberfile"
	"github.com/solovip/solovip/config/syntax"
	"github.com/solovip/solovip/daemon/background"
	"github.com/solovip/solovip/daemon/executor"
	"github.com/solovip/solovip/daemon/network/hostnet"
	"github.com/solovip/solovip/daemon/settings"
	"github.com/solovip/solovip/daemon/state/runstate"
	"github.com/solovip/solovip/health/healthcheck"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/status"
)

// Trackers manages the running trackers and the health checks. Only the daemon's loop may use it.
type Trackers struct {
	Tokens Tokens

	bg       *background.Group
	claims   *executor.Claims
	host     *hostnet.Host
	running  map[node.Tracker]runningTracker
	up       map[node.TrackerKind]map[string]bool // last states of scripts, processes and BFD sessions
	bfd      *bfdspeaker.Speaker
	files    numberfile.Files
	failures lastFailures

	translations translations
	detours      detours
	overloads    map[healthcheck.Check]*overloadWatch
}

// New returns a Trackers with no tracker running.
func New(bg *background.Group, claims *executor.Claims, host *hostnet.Host) *Trackers {
	return &Trackers{
		bg: bg, claims: claims, host: host, running: map[node.Tracker]runningTracker{}, bfd: bfdspeaker.New(bg.Log),
		up: map[node.TrackerKind]map[string]bool{node.Script: {}, node.BFD: {}, node.Process: {}},

		overloads: map[healthcheck.Check]*overloadWatch{},
	}
}

// runningTracker is a tracker whose goroutine is running.
type runningTracker struct {
	settings.Tracker
	cancel context.CancelFunc
	starts *failedStarts
}

// Configure starts the trackers of the current settings, and stops all others. A tracker that is already running with the same settings
// continues undisturbed.
//
// If keepFiles is true, no tracked file is overwritten with its initial value. An operator may have written a value into such a file to
// take this node out of service, and that value must survive when the daemon's process is merely replaced by a new one.
func (tr *Trackers) Configure(keepFiles bool) {
	trackers, user := tr.claims.Settings().Trackers, tr.claims.Settings().Config.Global.ScriptUser
	wanted := map[node.Tracker]settings.Tracker{}
	for _, t := range trackers {
		s := &t.Script
		s.User = cmp.Or(s.User, user)
		// The position in the file and the weight do not affect how a tracker runs. They are cleared, so that a change of them does not
		// restart the tracker.
		t.Process.Pos, t.Process.Weight, t.Process.Reverse = syntax.Pos{}, 0, false
		s.Pos, s.Command.Pos, s.Weight, s.Reverse = syntax.Pos{}, syntax.Pos{}, 0, false
		wanted[t.Tracker] = t
	}
	for name, r := range tr.running {
		t, stays := wanted[name]
		if stays && reflect.DeepEqual(t, r.Tracker) {
			delete(wanted, name)
			continue
		}
		if name.Kind == node.BFD {
			// The old tracker ends only after the new ones have started, so that a new one for the same neighbour can take over the
			// session.
			defer r.cancel()
		} else {
			r.cancel()
		}
		delete(tr.running, name)
		if !stays {
			delete(tr.up[name.Kind], name.Name)
		}
	}
	for _, t := range trackers {
		t, starts := wanted[t.Tracker]
		if !starts {
			continue
		}
		ctx, cancel := context.WithCancel(tr.bg.Ctx)
		failed := new(failedStarts)
		tr.running[t.Tracker] = runningTracker{t, cancel, failed}
		switch t.Kind {
		case node.File:
			t.File.Overwrite = t.File.Overwrite && !keepFiles
			// The daemon waits for all goroutines of tr.bg before it exits. This one is not among them, because its disk may never answer.
			go tr.watchFile(ctx, t)
			continue
		case node.Process:
			up, known := tr.up[node.Process][t.Name]
			tr.bg.Go(func() { tr.watchProcesses(ctx, t, up, known) })
			continue
		case node.Static:
			tr.bg.Go(func() { tr.watchStatic(ctx, t) })
			continue
		case node.BFD:
			run, tell := tr.bfd.Add(t.BFD), tr.tellBFD(ctx, t, tr.up[node.BFD][t.Name])
			tr.bg.Go(func() { run(ctx, tell) })
			continue
		case node.Script, node.Interface:
		}
		state := hysteresis{rise: t.Script.Rise, fall: t.Script.Fall}
		// The state may be known from the previous process, or from before a reload that has changed the script.
		state.up, state.known = tr.up[node.Script][t.Name]
		tr.bg.Go(func() {
			tr.watchScript(ctx, t, state, failed)
		})
	}
	// Drop the BFD sessions of the previous process that no tracker has taken over. They would be stale at the next reload.
	tr.bfd.Resume(nil)
}

// Note records a tracker's new value. The loop calls it before it passes the event to the node.
func (tr *Trackers) Note(t node.Tracked) {
	if up := tr.up[t.Tracker.Kind]; up != nil {
		tr.logScript(t)
		up[t.Tracker.Name] = t.Value != 0
	}
}

// logScript logs the result of a tracked script in keepalived's words if it differs from the last one.
func (tr *Trackers) logScript(t node.Tracked) {
	good, known := tr.up[node.Script][t.Tracker.Name]
	if t.Tracker.Kind != node.Script || known && good == (t.Value != 0) {
		return
	}
	is := "failed"
	if t.Value != 0 {
		is = "succeeded"
	}
	tr.bg.Log.Info("VRRP_Script(" + t.Tracker.Name + ") " + is) //nolint:sloglint // keepalived's words
}

// Sessions returns the states of the BFD sessions.
func (tr *Trackers) Sessions() (all []status.BFD) {
	for _, b := range tr.bfd.Sessions() {
		all = append(all, status.BFD{
			Name: b.Name, Neighbor: b.Neighbor.String(), Up: b.State.Up, New: b.State.New, SinceMS: time.Since(b.Since).Milliseconds(), Why: b.State.Why,
		})
	}
	return all
}

// Scripts returns the results of the tracked scripts.
func (tr *Trackers) Scripts() []status.Script {
	var all []status.Script
	for _, name := range slices.Sorted(maps.Keys(tr.up[node.Script])) {
		all = append(all, status.Script{Name: name, Up: tr.up[node.Script][name]})
	}
	return all
}

// Leave returns the trackers' states, for the next process in a live upgrade.
func (tr *Trackers) Leave() *runstate.Left {
	return &runstate.Left{
		Scripts: tr.up[node.Script], BFD: tr.up[node.BFD], Processes: tr.up[node.Process], Files: tr.files.Numbers(), Sessions: tr.bfd.Keep(),
	}
}

// Linger asks the BFD neighbours to wait longer for the next packet, so that the sessions survive a live upgrade. Call it only when it is
// certain that this process will end.
func (tr *Trackers) Linger() { tr.bfd.Linger() }

// Resume restores the trackers' states that the previous process has left in a live upgrade. It returns the states of scripts, BFD sessions
// and processes as events for the node.
func (tr *Trackers) Resume(left *runstate.Left) (all []node.Tracked) {
	tr.bfd.Resume(left.Sessions)
	for path, number := range left.Files {
		tr.files.Remember(path, number)
	}
	for kind, up := range map[node.TrackerKind]map[string]bool{node.Script: left.Scripts, node.BFD: left.BFD, node.Process: left.Processes} {
		for _, name := range slices.Sorted(maps.Keys(up)) {
			all = append(all, node.Tracked{Tracker: node.Tracker{Kind: kind, Name: name}, Value: node.Up(up[name])})
		}
	}
	return all
}

// Script returns the last result of a tracked script.
func (tr *Trackers) Script(name string) (up, known bool) {
	up, known = tr.up[node.Script][name]
	return up, known
}
