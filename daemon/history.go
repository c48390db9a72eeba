package daemon

import (
	"context"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/solovip/solovip/daemon/settings"
	"github.com/solovip/solovip/internal/host/own"
	"github.com/solovip/solovip/internal/host/processes"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/status"
	"github.com/solovip/solovip/status/timeline"
)

// record stores what has happened in the node. now is as for node.Node.Events.
func (d *daemon) record(now time.Time) {
	d.records.Note(d.node.Events(now)...)
	d.share(node.Entries(d.node))
}

// recordProblems stores the beginnings and ends of problems. Finding them takes a look at all claims.
func (d *daemon) recordProblems(now time.Time) {
	s := d.claims.Settings()
	every := max(750*time.Millisecond, time.Duration(len(s.Claims))*10*time.Millisecond)
	if now.Sub(d.timers.diagnosed) >= every {
		d.timers.diagnosed = now
		d.share(d.problems.Look(now, s.Node.Name, d.monitor.OwnProblems(now)))
	}
}

// share adds entries to the cluster's history, with the exit status of a script that has failed.
func (d *daemon) share(entries []timeline.Entry) {
	for i := range entries {
		e := &entries[i]
		failure, fails := d.trackers.Failure(e.About)
		if fails && e.What != status.ProblemEnded {
			e.Why += " (" + failure.How + ")"
			e.EarlierMS = e.At.Sub(failure.Since).Milliseconds()
		}
	}
	d.records.Shared.Note(entries...)
}

// recordCrash waits beside the loop for the death of the supervisor. Without its entry in the history, the shutdown that follows would look
// like an operator's. stop ends when this process is told to shut down.
func (d *daemon) recordCrash(stop context.Context) {
	select {
	case <-stop.Done():
	case <-d.bg.Ctx.Done():
	}
	if !supervisorDied() {
		select { // the supervisor may still die during the shutdown
		case <-own.Orphaned():
		case <-d.bg.Ctx.Done():
		}
	}
	if supervisorDied() {
		history := d.records.Shared
		history.Note(timeline.New(status.Stopping, history.Self(), "solovip's supervisor process has died, or was killed"))
	}
}

// supervisorDied reports whether the supervisor of this process has died, or is dying.
//
// own.Orphaned alone would be too late. The kernel sends a worker SIGTERM when the supervisor's thread that started it has ended. But the
// worker's socket to the supervisor is closed only after the supervisor's last thread has ended, and the shutdown may be over by then.
func supervisorDied() bool {
	select {
	case <-own.Orphaned():
		return true
	default:
		pid := own.SupervisorPID()
		return pid != 0 && (processes.Ending(pid) || os.Getppid() != pid)
	}
}

func (d *daemon) recordRefusedReload() {
	e := timeline.New(status.NoReload, d.claims.Settings().Node.Name, d.loader.Why)
	e.At = d.loader.At
	d.records.Note(e.Event)
	d.records.Shared.Note(e)
}

// recordReload stores that the next settings are about to be applied.
func (d *daemon) recordReload(next *settings.Settings) {
	before := d.claims.Settings()
	var changes []string
	for _, vip := range vipsOnlyIn(before, next) {
		changes = append(changes, "it removes "+vip)
	}
	for _, vip := range vipsOnlyIn(next, before) {
		changes = append(changes, "it adds "+vip)
	}
	d.records.Shared.Note(timeline.New(status.Reloaded, before.Node.Name, strings.Join(changes, ", ")))
}

// vipsOnlyIn returns the VIPs that s has, and other lacks.
func vipsOnlyIn(s, other *settings.Settings) []string {
	only := map[string]bool{}
	for _, in := range s.Instances {
		for _, a := range in.Addresses {
			only[a.Prefix.Addr().String()] = true
		}
	}
	for _, in := range other.Instances {
		for _, a := range in.Addresses {
			delete(only, a.Prefix.Addr().String())
		}
	}
	return slices.Sorted(maps.Keys(only))
}
