package daemon

import (
	"errors"
	"maps"
	"os"
	"path/filepath"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/internal/durable"
	"github.com/solovip/solovip/internal/format"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/node/settings"
	"github.com/solovip/solovip/status"
)

// toldFile is the file in the run directory in which a program leaves a told for the one that takes over. It is not a part of the
// run state, because nothing is unsafe without it.
const toldFile = "told.json"

// told is what the notify scripts know at a take-over.
type told struct {
	States     map[string]string        `json:"states"`     // by the lane of the scripts: their last state, unless it is MASTER
	Priorities map[string]uint8         `json:"priorities"` // by instance: the last one that was told
	Removed    map[string]config.Notify `json:"removed"`    // the scripts of the instances that are no longer in the configuration
}

// leaveTold writes the file for a successor that will run with the next settings.
func (d *daemon) leaveTold(claims []status.Claim, next *settings.Settings) {
	t := told{States: map[string]string{}, Priorities: d.notified, Removed: map[string]config.Notify{}}
	for _, c := range claims {
		for _, a := range lastStates(c) {
			if a.State != "MASTER" { // a successor that has to take the claim anew says so
				t.States[notifyLane(a)] = a.State
			}
		}
	}
	for name, in := range d.settings.Instances {
		if _, stays := next.Instances[name]; !stays {
			t.Removed[name] = in.Scripts.Notify()
		}
	}
	if err := durable.ReplaceJSON(filepath.Join(d.opt.RunDir, toldFile), t, 0o600); err != nil {
		d.log.Warn("the next program may tell notify scripts a state again", "err", err)
	}
}

// takeTold continues with what the previous program has told, and reports the instances that are no longer in the configuration.
func (d *daemon) takeTold() {
	var t told
	path := filepath.Join(d.opt.RunDir, toldFile)
	err := durable.ReadJSON(path, &t)
	if format.Refused(err) {
		d.log.Warn(unreadFormat, "err", err)
		return
	}
	if errors.Join(err, os.Remove(path)) != nil || d.left == nil {
		return // every state is told, as at a start
	}
	d.told = t.States
	maps.Copy(d.notified, t.Priorities)
	for _, name := range sortedKeys(t.Removed) {
		if _, back := d.settings.Instances[name]; !back {
			d.deleted(name, t.Removed[name])
		}
	}
}

// toldBefore reports whether this is the first state of an instance or a group in this run, and the previous program has told it.
func (d *daemon) toldBefore(a node.Notify) bool {
	state := d.told[notifyLane(a)]
	delete(d.told, notifyLane(a))
	return state == a.State
}
