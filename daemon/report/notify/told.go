package notify

import (
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/daemon/peers/member"
	"github.com/solovip/solovip/daemon/settings"
	"github.com/solovip/solovip/internal/disk/durable"
	"github.com/solovip/solovip/internal/disk/format"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/status"
)

// After a live upgrade, the notify scripts must not run again for a state that has not changed. So the old process writes down what it has
// told the scripts, and the new process reads that.

// toldFile is the file in the run directory that holds that record. The record is kept out of the run state, from which a successor cleans
// up after a crash, because losing the record only makes scripts run twice.
const toldFile = "told.json"

// told records what the notify scripts had last been told before a live upgrade.
type told struct {
	States     map[string]string        `json:"states"`     // by the lane of the scripts: their last state, unless it is MASTER
	Priorities map[string]uint8         `json:"priorities"` // by instance: the last priority that was reported
	Removed    map[string]config.Notify `json:"removed"`    // the scripts of the instances that are no longer in the configuration
}

// Leave writes toldFile before a live upgrade. next holds the settings with which the new process will run.
func (n *Notifier) Leave(claims []status.Claim, next *settings.Settings) {
	t := told{States: map[string]string{}, Priorities: n.notified, Removed: map[string]config.Notify{}}
	for _, c := range claims {
		for _, a := range lastStates(c) {
			if a.State != "MASTER" { // if the new process has to take the claim again, the scripts must run again
				t.States[notifyLane(a)] = a.State
			}
		}
	}
	for name, in := range n.claims.Settings().Instances {
		if _, stays := next.Instances[name]; !stays {
			t.Removed[name] = in.Scripts.Notify()
		}
	}
	if err := durable.ReplaceJSON(filepath.Join(n.runDir, toldFile), t, 0o600); err != nil {
		n.bg.Log.Warn("cannot record which states the notify scripts were last run for: "+
			"the next solovip process may run notify scripts again for the same state", "err", err)
	}
}

// Resume reads what the previous process has told the notify scripts, and reports the instances that are no longer in the configuration as
// deleted. adopts says that the previous process has left its claims in place.
func (n *Notifier) Resume(adopts bool) {
	var t told
	path := filepath.Join(n.runDir, toldFile)
	err := durable.ReadJSON(path, &t)
	if format.Refused(err) {
		member.LogUnread(n.bg.Log, err)
		return
	}
	if errors.Join(err, os.Remove(path)) != nil || !adopts {
		return // the scripts then run for every state, as at a normal start
	}
	n.told = t.States
	maps.Copy(n.notified, t.Priorities)
	for _, name := range slices.Sorted(maps.Keys(t.Removed)) {
		if _, back := n.claims.Settings().Instances[name]; !back {
			n.deleted(n.claims.Claim(name), name, t.Removed[name])
		}
	}
}

// toldBefore reports whether this is the first state of an instance or group since the live upgrade, and the previous process has already
// run the scripts for it.
func (n *Notifier) toldBefore(a node.Notify) bool {
	state := n.told[notifyLane(a)]
	delete(n.told, notifyLane(a))
	return state == a.State
}
